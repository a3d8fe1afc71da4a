import { createLocalJWKSet } from 'jose'

/**
 * The cooldown between fetches keeps forged tokens from flooding the issuer. Keys are fetched again after
 * `refreshAfterMs`. While that fails, they count until `keepForMs`.
 */
export const TIMING = { cooldownMs: 5000, refreshAfterMs: 600_000, keepForMs: 86_400_000 }

export class KeysUnavailable extends Error {}

/** @param {string} url */
async function getJson(url) {
  const response = await fetch(url, { signal: AbortSignal.timeout(5000) })
  if (!response.ok) throw new Error(`${url} answers ${response.status}; check ISSUER`)
  return response.json()
}

/**
 * Returns the function that finds a token's key. It takes only a key whose type fits the token's algorithm.
 * @param {string} issuer
 * @returns {Promise<import('jose').JWTVerifyGetKey>}
 */
export async function discoverKeys(issuer, timing = TIMING) {
  const base = issuer.replace(/\/$/, '')
  const url = (await getJson(`${base}/.well-known/openid-configuration`)).jwks_uri
  let keys = createLocalJWKSet({ keys: [] })
  let [fetchedAt, nextFetch, lastFailed] = [-Infinity, 0, false]
  /** @type {Promise<void> | undefined} */
  let fetching

  async function refresh() {
    try {
      keys = createLocalJWKSet(await getJson(url))
      fetchedAt = Date.now()
      lastFailed = false
    } catch (error) {
      console.error(`cannot fetch the keys: ${error}`)
      lastFailed = true
    }
    nextFetch = Date.now() + timing.cooldownMs
    fetching = undefined
  }

  /** @param {import('jose').JWSHeaderParameters} header @param {number} maxAgeMs */
  async function cached(header, maxAgeMs) {
    return Date.now() - fetchedAt < maxAgeMs ? keys(header).catch(() => undefined) : undefined
  }

  return async (header) => {
    // While one request waits for the issuer, the others use the old keys.
    const known = await cached(header, fetching ? timing.keepForMs : timing.refreshAfterMs)
    if (known) return known
    // An unknown id causes a fetch, because the issuer may have rotated its keys.
    if (Date.now() >= nextFetch) await (fetching ??= refresh())
    const key = await cached(header, timing.keepForMs)
    if (key) return key
    throw lastFailed ? new KeysUnavailable() : new Error('the issuer has no such key')
  }
}
