// openid-client, as its documentation shows it: https://github.com/panva/openid-client
import assert from 'node:assert/strict'
import { importJWK } from 'jose'
import * as oidc from 'openid-client'
import { visit } from './person.mjs'

const { ISSUER, CLIENT_ID, CLIENT_SECRET, PRIVATE_JWK, REDIRECT_URI, AFTER_LOGOUT, SCOPE } = process.env

async function authentication() {
  if (!PRIVATE_JWK) return CLIENT_SECRET ? oidc.ClientSecretBasic(CLIENT_SECRET) : oidc.None()
  const jwk = JSON.parse(PRIVATE_JWK)
  return oidc.PrivateKeyJwt({ key: await importJWK(jwk), kid: jwk.kid })
}
const config = await oidc.discovery(new URL(ISSUER), CLIENT_ID, {}, await authentication(), {
  // Plain http is for tests; the ID token's signature is checked although it comes from the issuer itself.
  execute: [oidc.allowInsecureRequests, oidc.enableNonRepudiationChecks],
})

async function authorize(parameters) {
  const verifier = oidc.randomPKCECodeVerifier()
  const [state, nonce] = [oidc.randomState(), oidc.randomNonce()]
  const url = oidc.buildAuthorizationUrl(config, {
    redirect_uri: REDIRECT_URI,
    scope: SCOPE,
    code_challenge: await oidc.calculatePKCECodeChallenge(verifier),
    code_challenge_method: 'S256',
    state,
    nonce,
    ...parameters,
  })
  const checks = { pkceCodeVerifier: verifier, expectedState: state, expectedNonce: nonce, idTokenExpected: true }
  return oidc.authorizationCodeGrant(config, await visit(url), checks)
}

const tokens = await authorize({ max_age: '600' })
const { sub, email } = tokens.claims()
assert.equal(email, process.env.EMAIL)

const person = await oidc.fetchUserInfo(config, tokens.access_token, sub)
assert.equal(person.email, email)

const refreshed = await oidc.refreshTokenGrant(config, tokens.refresh_token)
assert.notEqual(refreshed.access_token, tokens.access_token)
assert.notEqual(refreshed.refresh_token, tokens.refresh_token)
assert.equal(refreshed.claims().sub, sub)
await oidc.fetchUserInfo(config, refreshed.access_token, sub)

// The browser's session lets the same person in without a word.
const silent = await authorize({ prompt: 'none' })
assert.equal(silent.claims().sub, sub)

if (CLIENT_SECRET || PRIVATE_JWK) {
  assert.equal((await oidc.tokenIntrospection(config, silent.access_token)).active, true)
}
await oidc.tokenRevocation(config, silent.refresh_token)
await assert.rejects(oidc.refreshTokenGrant(config, silent.refresh_token), { error: 'invalid_grant' })

const leave = { id_token_hint: silent.id_token, post_logout_redirect_uri: AFTER_LOGOUT, state: 'bye' }
assert.equal((await visit(oidc.buildEndSessionUrl(config, leave))).href, `${AFTER_LOGOUT}?state=bye`)
await assert.rejects(authorize({ prompt: 'none' }), { error: 'login_required' })

console.log('done')
