import { jwtVerify } from 'jose'
import { discoverKeys, KeysUnavailable } from './keys.js'

const ALGORITHMS = ['EdDSA', 'ES256', 'RS256']

/** @typedef {{ issuer: string, audience: string, tenant: string, timing?: typeof import('./keys.js').TIMING }} Settings */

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
export async function createVerifier({ issuer, audience, tenant, timing }) {
  const findKey = await discoverKeys(issuer, timing)
  const rules = { issuer, audience, typ: 'at+jwt', algorithms: ALGORITHMS, requiredClaims: ['exp', 'sub'], clockTolerance: 30 }
  const invalid = () => new Refusal(401, 'Bearer error="invalid_token"')

  return {
    /** Returns the token's claims, or throws a Refusal. @param {string} role */
    async requireRole(role, authorization = '') {
      const [, token] = /^Bearer (.+)$/i.exec(authorization) ?? []
      if (!token) throw new Refusal(401, 'Bearer')
      const { payload } = await jwtVerify(token, findKey, rules).catch((error) => {
        // Without the keys the token may be valid, so the caller should keep it.
        throw error instanceof KeysUnavailable ? new Refusal(503) : invalid()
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
