// The single-page application of docs/connect/login-examples.md, and of a browser what it needs: storage, an address, and fetch() by the rules of CORS.
import assert from 'node:assert/strict'
import { visit } from './person.mjs'
import { ISSUER, PAGE } from './settings.mjs'

const kept = new Map()
globalThis.sessionStorage = {
  getItem: (name) => kept.get(name) ?? null,
  setItem: (name, value) => kept.set(name, value),
  removeItem: (name) => kept.delete(name),
}
let leaving
globalThis.location = { href: PAGE, assign: (url) => (leaving = url) }
globalThis.history = { replaceState: (_state, _title, url) => (location.href = url) }

const { origin } = new URL(PAGE)
const bare = globalThis.fetch
const allowed = (answer, name) => answer.headers.get(`access-control-allow-${name}`) ?? ''
// How many requests have a token that is not good any more.
let stale = 0
let refreshes = 0
globalThis.fetch = async (url, options) => {
  const headers = new Headers(options?.headers)
  headers.set('origin', origin)
  if (headers.has('authorization')) {
    const asks = { origin, 'access-control-request-method': 'GET', 'access-control-request-headers': 'authorization' }
    const preflight = await bare(url, { method: 'OPTIONS', headers: asks })
    assert.match(allowed(preflight, 'headers'), /authorization/i)
    if (stale > 0) headers.set('authorization', `Bearer ${stale--}`)
  }
  if (String(options?.body).includes('grant_type=refresh_token')) refreshes++
  const answer = await bare(url, { ...options, headers })
  assert.equal(allowed(answer, 'origin'), origin, String(url))
  return answer
}

const app = await import('./spa.mjs')
assert.equal(await app.person(), undefined)

await app.login()
location.href = (await visit(leaving)).href
const { sub, email } = await app.person()
assert.equal(email, process.env.EMAIL)
assert.equal(location.href, PAGE)

stale = 2
const answers = await Promise.all([1, 2].map(() => app.call(`${ISSUER}/userinfo`)))
for (const answer of answers) assert.equal((await answer.json()).sub, sub)
assert.equal(refreshes, 1)

await app.login({ prompt: 'none' })
location.href = (await visit(leaving)).href
assert.equal((await app.person()).sub, sub)

app.logout()
assert.equal((await visit(leaving)).href, PAGE)
await app.login({ prompt: 'none' })
location.href = (await visit(leaving)).href
await assert.rejects(app.person(), { error: 'login_required' })

console.log('done')
