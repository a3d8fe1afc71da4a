import { createApp } from './app.js'

/** @param {string} name */
function required(name) {
  const value = process.env[name]
  if (!value) throw new Error(`${name} is not set; see README.md`)
  return value
}

const { LISTEN_HOST = '127.0.0.1', PORT = '3000' } = process.env
const app = await createApp({ issuer: required('ISSUER'), audience: required('AUDIENCE'), tenant: required('TENANT') })
app.listen(Number(PORT), LISTEN_HOST, () => console.log(`listening on http://${LISTEN_HOST}:${PORT}`))
