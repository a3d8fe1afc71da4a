// An MCP server that accepts the tokens of ISSUER, and an https host with an agent's metadata document.
// A token is good for one call of the tool, so a second call needs a refresh.
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import http from 'node:http'
import https from 'node:https'
import { json } from 'node:stream/consumers'
import { McpServer } from '@modelcontextprotocol/sdk/server/mcp.js'
import { StreamableHTTPServerTransport } from '@modelcontextprotocol/sdk/server/streamableHttp.js'
import { CallToolRequestSchema } from '@modelcontextprotocol/sdk/types.js'
import { createRemoteJWKSet, jwtVerify } from 'jose'

const SCOPE = 'wiki:read'
const METADATA_PATH = '/.well-known/oauth-protected-resource/mcp'
const issuer = process.env.ISSUER
const discovery = await (await fetch(`${issuer}/.well-known/openid-configuration`)).json()
const keys = createRemoteJWKSet(new URL(discovery.jwks_uri), { timeoutDuration: 30_000 })
const usedTokens = new Set()

/** @param {import('node:net').Server} server */
async function listen(server) {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return `127.0.0.1:${/** @type {import('node:net').AddressInfo} */ (server.address()).port}`
}

/** @type {(response: http.ServerResponse, body: object) => void} */
function sendJson(response, body) {
  response.setHeader('content-type', 'application/json').end(JSON.stringify(body))
}

/** @type {(request: http.IncomingMessage, response: http.ServerResponse) => Promise<unknown>} */
async function serveMcp(request, response) {
  if (request.url === METADATA_PATH) {
    return sendJson(response, { resource, authorization_servers: [issuer], scopes_supported: [SCOPE] })
  }
  if (request.method !== 'POST') return response.writeHead(405).end()
  const body = await json(request)
  const token = request.headers.authorization?.replace('Bearer ', '') ?? ''
  const verified = await jwtVerify(token, keys, { issuer, audience: resource, typ: 'at+jwt' }).catch(() => null)
  const isCall = CallToolRequestSchema.safeParse(body).success
  if (!verified || !String(verified.payload.scope).split(' ').includes(SCOPE) || (isCall && usedTokens.has(token))) {
    const challenge = `Bearer error="invalid_token", resource_metadata="${new URL(METADATA_PATH, resource)}"`
    return response.writeHead(401, { 'www-authenticate': challenge }).end()
  }
  if (isCall) usedTokens.add(token)
  const server = new McpServer({ name: 'wiki', version: '1' })
  server.registerTool('which_client', {}, () => ({
    content: [{ type: 'text', text: String(verified.payload.client_id) }],
  }))
  const transport = new StreamableHTTPServerTransport({ enableJsonResponse: true })
  await server.connect(transport)
  await transport.handleRequest(request, response, body)
}

/** @type {http.RequestListener} */
function serveDocument(_, response) {
  sendJson(response, { client_id: documentUrl, client_name: 'Agent', redirect_uris: ['http://127.0.0.1/callback'] })
}

const tls = { cert: readFileSync('cert.pem'), key: readFileSync('key.pem') }
// An idle connection stays open, so that no client sends a request while it closes.
const resource = `http://${await listen(http.createServer({ keepAliveTimeout: 0 }, serveMcp))}/mcp`
const documentUrl = `https://${await listen(https.createServer(tls, serveDocument))}/client.json`
console.log(resource, documentUrl)
