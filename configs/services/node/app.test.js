import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { test } from 'node:test'
import { exportJWK, generateKeyPair, SignJWT } from 'jose'
import { createApp } from './app.js'
import { TIMING } from './keys.js'

const now = Math.floor(Date.now() / 1000)

/** @param {string} kid */
async function newKey(kid, alg = 'EdDSA') {
  const { publicKey, privateKey } = await generateKeyPair(alg)
  return { alg, privateKey, jwk: { ...(await exportJWK(publicKey)), kid } }
}

/** @param {import('node:test').TestContext} t @param {import('node:http').Server} server */
async function listen(t, server) {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  t.after(() => server.close().closeAllConnections())
  return `http://127.0.0.1:${/** @type {import('node:net').AddressInfo} */ (server.address()).port}`
}

/** Starts the service with a stand-in for hellojohn. @param {import('node:test').TestContext} t */
async function start(t) {
  const issuer = { key: await newKey('one'), status: 200 }
  const iss = await listen(t, createServer((request, response) => {
    // One document serves as discovery and as key set.
    const document = { jwks_uri: `http://${request.headers.host}`, keys: [issuer.key.jwk] }
    response.writeHead(issuer.status).end(JSON.stringify(document))
  }))
  const timing = { ...TIMING, cooldownMs: 0 }
  const service = await listen(t, await createApp({ issuer: iss, audience: 'api', tenant: 'acme', timing }))

  async function status(changes = {}, key = issuer.key, typ = 'at+jwt') {
    const claims = { iss, aud: 'api', tid: 'acme', sub: 'ann', exp: now + 900, roles: ['reader'], ...changes }
    const token = await new SignJWT(claims).setProtectedHeader({ alg: key.alg, typ, kid: key.jwk.kid }).sign(key.privateKey)
    return (await fetch(`${service}/hello`, { headers: { authorization: `Bearer ${token}` } })).status
  }
  return { issuer, timing, status }
}

test('only a valid token with the role gets in', async (t) => {
  const { issuer, status } = await start(t)
  assert.equal(await status(), 200)
  assert.equal(await status({ aud: ['other', 'api'] }), 200)
  assert.equal(await status({ roles: ['proofreader'] }), 403)
  assert.equal(await status({ iss: 'other' }), 401)
  assert.equal(await status({ aud: 'other' }), 401)
  assert.equal(await status({ tid: 'other' }), 401)
  assert.equal(await status({ exp: now - 60 }), 401)
  assert.equal(await status({ exp: undefined }), 401)
  assert.equal(await status({ nbf: now + 900 }), 401)
  assert.equal(await status({}, issuer.key, 'JWT'), 401)
  assert.equal(await status({}, await newKey('one')), 401)
})

test('keys follow a rotation and outlast an outage', async (t) => {
  const { issuer, status } = await start(t)
  const old = issuer.key
  assert.equal(await status(), 200)
  issuer.key = await newKey('two')
  assert.equal(await status(), 200)
  assert.equal(await status({}, old), 401)
  issuer.status = 503
  assert.equal(await status({}, old), 503)
  assert.equal(await status(), 200)
})

test('each key verifies the algorithm of its type', async (t) => {
  const { issuer, status } = await start(t)
  for (const [alg, other] of [['EdDSA', 'ES256'], ['ES256', 'EdDSA'], ['RS256', 'ES256']]) {
    issuer.key = await newKey(alg, alg)
    assert.equal(await status(), 200)
    assert.equal(await status({}, await newKey(alg, other)), 401)
  }
  assert.equal(await status({}, await newKey('RS256', 'PS256')), 401)
})

test('old keys count only during an outage, and not forever', async (t) => {
  const { issuer, timing, status } = await start(t)
  const old = issuer.key
  timing.refreshAfterMs = 0
  assert.equal(await status(), 200)
  issuer.status = 503
  assert.equal(await status(), 200)
  Object.assign(issuer, { key: await newKey('two'), status: 200 })
  assert.equal(await status({}, old), 401)
  issuer.status = 503
  timing.keepForMs = 0
  assert.equal(await status(), 503)
})
