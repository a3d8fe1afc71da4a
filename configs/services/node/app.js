import { createServer } from 'node:http'
import { createVerifier, Refusal } from './auth.js'

/** @param {import('./auth.js').Settings} settings */
export async function createApp(settings) {
  const verifier = await createVerifier(settings)
  return createServer(async (request, response) => {
    if (request.url?.split('?')[0] !== '/hello') return response.writeHead(404).end()
    try {
      const claims = await verifier.requireRole('reader', request.headers.authorization)
      response.writeHead(200, { 'content-type': 'text/plain' }).end(`Hello ${claims.sub}\n`)
    } catch (error) {
      if (error instanceof Refusal) return response.writeHead(error.status, error.headers).end()
      console.error(error)
      response.writeHead(500).end()
    }
  })
}
