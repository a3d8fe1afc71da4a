// The official client for TypeScript logs in, calls a tool, refreshes and calls it again.
// It registers unless METADATA_URL is set.
import assert from 'node:assert/strict'
import { Client, StreamableHTTPClientTransport, UnauthorizedError } from '@modelcontextprotocol/client'
import { visit } from './user.mjs'

const { CLIENT_ID, METADATA_URL, REDIRECT_URI = '', RESOURCE = '' } = process.env
const stored = new Map()
/** @type {URL[]} */
const callbacks = []

/** @type {import('@modelcontextprotocol/client').OAuthClientProvider} */
const authProvider = {
  redirectUrl: REDIRECT_URI,
  clientMetadataUrl: METADATA_URL || undefined,
  clientMetadata: { client_name: 'Agent', redirect_uris: [REDIRECT_URI] },
  clientInformation: () => stored.get('client'),
  saveClientInformation: (client) => void stored.set('client', client),
  discoveryState: () => stored.get('discovery'),
  saveDiscoveryState: (state) => void stored.set('discovery', state),
  tokens: () => stored.get('tokens'),
  saveTokens: (tokens) => void stored.set('tokens', tokens),
  codeVerifier: () => stored.get('verifier'),
  saveCodeVerifier: (verifier) => void stored.set('verifier', verifier),
  redirectToAuthorization: async (url) => void callbacks.push(await visit(url)),
}

const newTransport = () => new StreamableHTTPClientTransport(new URL(RESOURCE), { authProvider })
const client = new Client({ name: 'agent', version: '1' })
const first = newTransport()
await assert.rejects(client.connect(first), UnauthorizedError)
await first.finishAuth(callbacks[0].searchParams)
await client.connect(newTransport())
for (const call of ['after the login', 'after a refresh']) {
  const { content } = await client.callTool({ name: 'which_client' })
  assert.deepEqual(content, [{ type: 'text', text: CLIENT_ID }], call)
}
assert.equal(callbacks.length, 1)
await client.close()
console.log('done')
