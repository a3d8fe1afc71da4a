// oauth4webapi, step by step: every answer is checked by its rules. https://github.com/panva/oauth4webapi
import assert from 'node:assert/strict'
import * as oauth from 'oauth4webapi'
import { visit } from './person.mjs'

const { ISSUER, CLIENT_ID, CLIENT_SECRET, REDIRECT_URI, AFTER_LOGOUT, SCOPE, RESOURCE, ALG } = process.env

const issuer = new URL(ISSUER)
// Plain http is for tests.
const options = { [oauth.allowInsecureRequests]: true }
const as = await oauth.processDiscoveryResponse(issuer, await oauth.discoveryRequest(issuer, options))
assert.equal(as.authorization_response_iss_parameter_supported, true)
const client = { client_id: CLIENT_ID, id_token_signed_response_alg: ALG }
const authentication = CLIENT_SECRET ? oauth.ClientSecretPost(CLIENT_SECRET) : oauth.None()

async function authorize(parameters) {
  const verifier = oauth.generateRandomCodeVerifier()
  const [state, nonce] = [oauth.generateRandomState(), oauth.generateRandomNonce()]
  const url = new URL(as.authorization_endpoint)
  url.search = new URLSearchParams({
    client_id: CLIENT_ID,
    redirect_uri: REDIRECT_URI,
    response_type: 'code',
    scope: SCOPE,
    code_challenge: await oauth.calculatePKCECodeChallenge(verifier),
    code_challenge_method: 'S256',
    state,
    nonce,
    ...parameters,
  })
  const answer = oauth.validateAuthResponse(as, client, await visit(url), state)
  const response = await oauth.authorizationCodeGrantRequest(
    as, client, authentication, answer, REDIRECT_URI, verifier, options)
  const tokens = await oauth.processAuthorizationCodeResponse(as, client, response, {
    expectedNonce: nonce,
    requireIdToken: true,
  })
  await oauth.validateApplicationLevelSignature(as, response, options)
  return tokens
}

async function knows(accessToken, sub) {
  const response = await oauth.userInfoRequest(as, client, accessToken, options)
  return oauth.processUserInfoResponse(as, client, sub, response)
}

const tokens = await authorize({})
const { sub } = oauth.getValidatedIdTokenClaims(tokens)
assert.equal((await knows(tokens.access_token, sub)).email, process.env.EMAIL)

const response = await oauth.refreshTokenGrantRequest(as, client, authentication, tokens.refresh_token, options)
const refreshed = await oauth.processRefreshTokenResponse(as, client, response)
assert.equal((await knows(refreshed.access_token, sub)).sub, sub)

// A resource server of the same library takes an access token that is for it (RFC 8707, RFC 9068).
const { access_token, id_token } = await authorize({ prompt: 'none', resource: RESOURCE })
const request = new Request(RESOURCE, { headers: { authorization: `Bearer ${access_token}` } })
const claims = await oauth.validateJwtAccessToken(as, request, RESOURCE, options)
assert.equal(claims.sub, sub)
assert.equal(claims.client_id, CLIENT_ID)

const revoked = await oauth.revocationRequest(as, client, authentication, refreshed.refresh_token, options)
await oauth.processRevocationResponse(revoked)
await assert.rejects(knows(refreshed.access_token, sub), oauth.WWWAuthenticateChallengeError)

const leave = new URL(as.end_session_endpoint)
leave.search = new URLSearchParams({ id_token_hint: id_token, post_logout_redirect_uri: AFTER_LOGOUT })
assert.equal((await visit(leave)).href, AFTER_LOGOUT)
await assert.rejects(authorize({ prompt: 'none' }), { error: 'login_required' })

console.log('done')
