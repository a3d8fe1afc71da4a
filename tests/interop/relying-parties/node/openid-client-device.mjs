// The device grant with openid-client: https://github.com/panva/openid-client
import assert from 'node:assert/strict'
import * as oidc from 'openid-client'
import { visit } from './person.mjs'

const { ISSUER, CLIENT_ID, SCOPE, EMAIL } = process.env

const config = await oidc.discovery(new URL(ISSUER), CLIENT_ID, {}, oidc.None(), {
  execute: [oidc.allowInsecureRequests, oidc.enableNonRepudiationChecks],
})
const started = await oidc.initiateDeviceAuthorization(config, { scope: SCOPE })
const [tokens] = await Promise.all([
  oidc.pollDeviceAuthorizationGrant(config, started),
  visit(started.verification_uri_complete),
])

const refreshed = await oidc.refreshTokenGrant(config, tokens.refresh_token)
assert.equal((await oidc.fetchUserInfo(config, refreshed.access_token, tokens.claims().sub)).email, EMAIL)

console.log('done')
