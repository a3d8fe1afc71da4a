// An application with node-saml. The test passes SITE, its address, and FILES, a directory with key.pem, cert.pem and
// hellojohn's metadata.
import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { text } from 'node:stream/consumers'
import { SAML } from '@node-saml/node-saml'

const { SITE, FILES } = process.env
const file = (name) => readFileSync(`${FILES}/${name}`, 'utf8')
// The library reads no metadata: people copy these values from it.
const found = (pattern) => [...file('hellojohn.xml').matchAll(pattern)].map((match) => match[1])

const saml = new SAML({
  issuer: `${SITE}/saml/metadata`,
  callbackUrl: `${SITE}/saml/acs`,
  logoutCallbackUrl: `${SITE}/saml/slo`,
  idpIssuer: found(/entityID="(.*?)"/g)[0],
  entryPoint: found(/SingleSignOnService .*?Location="(.*?)"/g)[0],
  logoutUrl: found(/SingleLogoutService .*?Location="(.*?)"/g)[0],
  idpCert: found(/X509Certificate>([^<]+)<\//g),
  privateKey: file('key.pem'),
  // Without these it signs with SHA-1.
  signatureAlgorithm: 'sha256',
  digestAlgorithm: 'sha256',
  validateInResponseTo: 'always',
  // The other applications take the redirect.
  authnRequestBinding: 'HTTP-POST',
})

const routes = {
  '/saml/metadata': () => ({ body: saml.generateServiceProviderMetadata(null, file('cert.pem')) }),

  // The test says which signatures the application insists on.
  async '/saml/login'({ sign, ReturnTo }) {
    saml.options.wantAssertionsSigned = sign !== 'response'
    saml.options.wantAuthnResponseSigned = sign !== 'assertion'
    return { body: await saml.getAuthorizeFormAsync(ReturnTo, {}) }
  },

  async '/saml/acs'(params, session) {
    session.profile = (await saml.validatePostResponseAsync(params)).profile
    return { to: params.RelayState }
  },

  async '/saml/logout'({ ReturnTo }, session) {
    return { to: await saml.getLogoutUrlAsync(session.profile, ReturnTo, {}) }
  },

  async '/saml/slo'(params, session, query) {
    // The library verifies a signature only if there is one.
    assert.ok(params.Signature)
    const { profile: request, loggedOut, relayState } = await saml.validateRedirectAsync(query)
    const { nameID, sessionIndex } = session.profile
    assert.ok(loggedOut)
    delete session.profile
    if (params.SAMLResponse) return { to: relayState }
    assert.deepEqual([request.nameID, request.sessionIndex], [nameID, sessionIndex])
    return { to: await saml.getLogoutResponseUrlAsync(request, relayState, {}, true) }
  },

  '/me'(_, { profile }) {
    const known = (name) => [name, [profile?.[name] ?? []].flat().join(';')]
    return { body: JSON.stringify(Object.fromEntries(['email', 'firstName', 'lastName', 'roles'].map(known))) }
  },
}

const sessions = new Map()
const { port } = new URL(SITE)
// All ports of a host share their cookies.
const cookie = `session${port}`

createServer(async (request, response) => {
  const [path, query] = request.url.split('?')
  if (!routes[path]) return response.writeHead(404).end()
  const params = Object.fromEntries(new URLSearchParams(request.method === 'POST' ? await text(request) : query))
  const key = request.headers.cookie?.match(`${cookie}=([^;]+)`)?.[1] ?? randomUUID()
  if (!sessions.has(key)) sessions.set(key, {})
  const { to, body } = await routes[path](params, sessions.get(key), query)
  response.writeHead(to ? 303 : 200, { 'Set-Cookie': `${cookie}=${key}; Path=/`, ...(to && { Location: to }) })
  response.end(body)
}).listen(port, '127.0.0.1')
