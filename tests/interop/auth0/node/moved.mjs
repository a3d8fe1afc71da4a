// An application of Auth0 keeps its issuer, its audience and the ids of its users.
import assert from 'node:assert/strict'
import { AuthClient } from '@auth0/auth0-auth-js'

const { DOMAIN, NODE_URL, NOW, CLIENT_SECRET, VERIFIER, CALLBACK, API, SUBJECT } = process.env

// The node runs on the test's clock, without TLS and without the tenant's domain.
Date.now = () => Number(NOW)
const atNode = (url) => {
  const { pathname } = new URL(url)
  return NODE_URL + (pathname === '/.well-known/openid-configuration' ? '/t/acme' : '') + pathname
}
const client = new AuthClient({
  domain: DOMAIN,
  clientId: 'server',
  clientSecret: CLIENT_SECRET,
  customFetch: (url, options) => fetch(atNode(url), options),
})
const checkAccessToken = ({ accessToken }, sub) => {
  const claims = JSON.parse(Buffer.from(accessToken.split('.')[1], 'base64url'))
  assert.deepEqual([claims.iss, claims.aud, claims.sub], [`https://${DOMAIN}/`, API, sub])
}

const login = await client.getTokenByCode(new URL(CALLBACK), { codeVerifier: VERIFIER })
assert.equal(login.claims.sub, SUBJECT)
checkAccessToken(login, SUBJECT)
await client.getUserInfo({ accessToken: login.accessToken, expectedSubject: SUBJECT })
checkAccessToken(await client.getTokenByRefreshToken({ refreshToken: login.refreshToken, audience: API }), SUBJECT)
checkAccessToken(await client.getTokenByClientCredentials({ audience: API }), 'server')
