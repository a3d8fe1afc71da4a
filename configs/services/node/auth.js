import { createRemoteJWKSet, errors, jwtVerify } from 'jose'

/** @typedef {{ issuer: string, audience: string, tenant: string, cooldownMs?: number }} Settings */

/** A refused request, with the challenge of RFC 6750. */
export class Refusal extends Error {
  /** @param {number} status @param {string} [challenge] */
  constructor(status, challenge) {
    super(`refused with ${status}`)
    this.status = status
    this.headers = challenge ? { 'www-authenticate': challenge } : {}
  }
}

/** Checks the access tokens of one tenant for one audience. @param {Settings} settings */
export async function createVerifier({ issuer, audience, tenant, cooldownMs = 5000 }) {
  const discovery = await fetch(`${issuer}/.well-known/openid-configuration`, { signal: AbortSignal.timeout(5000) })
  if (!discovery.ok) throw new Error(`${discovery.url} answers ${discovery.status}; check ISSUER`)
  // Keeps the keys for ten minutes. An unknown key id causes a fetch, at most once in each cooldown.
  const keys = createRemoteJWKSet(new URL((await discovery.json()).jwks_uri), { cooldownDuration: cooldownMs })
  const rules = { issuer, audience, typ: 'at+jwt', algorithms: ['EdDSA'], requiredClaims: ['exp', 'sub'], clockTolerance: 30 }
  const invalid = () => new Refusal(401, 'Bearer error="invalid_token"')

  /** @type {import('jose').JWTVerifyGetKey} */
  const findKey = (header) => keys(header).catch((error) => {
    if (error instanceof errors.JWKSNoMatchingKey || error instanceof errors.JWKSMultipleMatchingKeys) throw invalid()
    console.error(`cannot fetch the keys: ${error}`)
    // The token may be valid, so the caller should keep it.
    throw new Refusal(503)
  })

  return {
    /** Returns the token's claims, or throws a Refusal. @param {string} role */
    async requireRole(role, authorization = '') {
      const [, token] = /^Bearer (.+)$/i.exec(authorization) ?? []
      if (!token) throw new Refusal(401, 'Bearer')
      const { payload } = await jwtVerify(token, findKey, rules).catch((error) => {
        throw error instanceof Refusal ? error : invalid()
      })
      // Tenants can share an issuer and its keys.
      if (payload.tid !== tenant) throw invalid()
      if (!Array.isArray(payload.roles) || !payload.roles.includes(role)) {
        throw new Refusal(403, 'Bearer error="insufficient_scope"')
      }
      return payload
    },
  }
}
