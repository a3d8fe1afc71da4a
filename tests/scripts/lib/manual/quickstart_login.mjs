// Logs Ann in to the running application of a quick start, through the hosted page: quickstart_login.mjs NAME.
// The variables ISSUER, PASSWORD and USER_ID are those of docs/examples.md.
import assert from 'node:assert/strict'
import { createHash, randomBytes } from 'node:crypto'
import { startBrowser } from '../../../interop/keycloak/node/browser.mjs'

const { ISSUER = '', PASSWORD = '', USER_ID } = process.env
const SITE = 'http://localhost:3000/'
const EMAIL = 'ann@example.com'
// A development server compiles a page at its first request.
const PATIENCE_MS = 200_000

/**
 * @typedef {object} Visitor
 * @property {(url: string) => Promise<void>} open
 * @property {(label: string, fields?: Record<string, string>) => Promise<void>} press Follows a link, or fills and sends a form.
 * @property {(urlPrefix: string, text: string) => Promise<void>} see
 * @property {() => Promise<void>} [close]
 */

/** @param {string} tag @param {string} name */
const readAttribute = (tag, name) => new RegExp(`\\s${name}="([^"]*)"`, 'i').exec(tag)?.[1]
  .replace(/&#x([\da-f]+);/gi, (_, code) => String.fromCodePoint(parseInt(code, 16)))
  .replaceAll('&quot;', '"').replaceAll('&amp;', '&')

/** An HTTP client with cookies. It stops at a redirect to `lastUrl`. @param {string} [lastUrl] */
function startHttpClient(lastUrl) {
  // One jar, because cookies ignore the port.
  /** @type {Map<string, string>} */
  const cookies = new Map()
  let url = SITE
  let page = ''

  /** @param {string} target @param {FormData | URLSearchParams} [body] */
  async function open(target, body) {
    for (let redirects = 0; redirects < 10; redirects++, body = undefined) {
      const headers = { accept: 'text/html', cookie: [...cookies.values()].join('; '), ...(body && { origin: new URL(url).origin }) }
      url = new URL(target, url).href
      if (lastUrl && url.startsWith(lastUrl)) return
      const signal = AbortSignal.timeout(PATIENCE_MS)
      const response = await fetch(url, { method: body ? 'POST' : 'GET', body, headers, redirect: 'manual', signal })
      for (const [cookie] of response.headers.getSetCookie().map((header) => header.split(';'))) {
        const name = cookie.split('=')[0]
        if (cookie === `${name}=`) cookies.delete(name)
        else cookies.set(name, cookie)
      }
      page = (await response.text()).replace(/<(script|style).*?<\/\1>|<!--.*?-->/gs, '')
      assert.ok(response.status < 400, `${response.status} at ${url}: ${page}`)
      // After a form, the hosted pages redirect with a meta element.
      const refresh = readAttribute(/<meta http-equiv="refresh"[^>]*>/.exec(page)?.[0] ?? '', 'content')
      target = response.headers.get('location') ?? refresh?.replace('0;url=', '') ?? ''
      if (!target) return
    }
    assert.fail(`too many redirects at ${url}`)
  }

  return {
    open,
    url: () => url,
    /** @type {Visitor['press']} */
    async press(label, fields = {}) {
      const control = page.match(/<a\s.*?<\/a>|<form\b.*?<\/form>/gs)?.find((html) => html.includes(`>${label}<`))
      assert.ok(control, `no "${label}" at ${url}: ${page}`)
      if (control.startsWith('<a')) return open(readAttribute(control, 'href') ?? '')
      const body = readAttribute(control, 'enctype') === 'multipart/form-data' ? new FormData() : new URLSearchParams()
      for (const input of control.match(/<input[^>]*type="hidden"[^>]*>/g) ?? []) {
        body.append(readAttribute(input, 'name') ?? '', readAttribute(input, 'value') ?? '')
      }
      for (const [name, value] of Object.entries(fields)) body.append(name, value)
      return open(readAttribute(control, 'action') ?? '', body)
    },
    /** @type {Visitor['see']} */
    async see(urlPrefix, text) {
      assert.ok(url.startsWith(urlPrefix) && page.includes(text), `expected "${text}" at ${urlPrefix}, found at ${url}: ${page}`)
    },
  }
}

/** @returns {Promise<Visitor>} */
async function startChromium() {
  const { open, run, until, close } = await startBrowser()
  return {
    open,
    close,
    async press(label, fields = {}) {
      const button = `[...document.querySelectorAll('button')].find((button) => button.textContent.trim() === '${label}')`
      await until(button)
      for (const [name, value] of Object.entries(fields)) await run(`document.querySelector('[name=${name}]').value = '${value}'`)
      await run(`${button}.click()`)
    },
    see: (urlPrefix, text) => until(`location.href.startsWith('${urlPrefix}') && document.body.innerText.includes('${text}')`),
  }
}

/** @param {Visitor} visitor */
async function enterPassword(visitor) {
  await visitor.see(ISSUER, 'Password')
  await visitor.press('Log in', { email: EMAIL, password: PASSWORD })
}

/** @param {Visitor} visitor @param {boolean} confirmsLogout */
async function logInAndOut(visitor, confirmsLogout) {
  await visitor.open(SITE)
  await visitor.press('Log in')
  await enterPassword(visitor)
  await visitor.see(SITE, `Hello ${EMAIL}`)
  await visitor.press('Log out')
  if (confirmsLogout) await visitor.press('Log out')
  await visitor.see(SITE, 'Log in')
  // The password is needed again only if the session at hellojohn has ended too.
  await visitor.press('Log in')
  await visitor.see(ISSUER, 'Password')
  await visitor.close?.()
}

/** Logs in at the client `demo`. @param {Record<string, string>} parameters @returns {Promise<Record<string, string>>} */
async function getTokens(parameters) {
  const client = { client_id: 'demo', redirect_uri: `${SITE}callback` }
  const verifier = randomBytes(32).toString('base64url')
  const challenge = { code_challenge: createHash('sha256').update(verifier).digest('base64url'), code_challenge_method: 'S256' }
  const visitor = startHttpClient(client.redirect_uri)
  await visitor.open(`${ISSUER}/oauth2/authorize?${new URLSearchParams({ ...client, ...challenge, ...parameters, response_type: 'code' })}`)
  await enterPassword(visitor)
  if (visitor.url().startsWith(ISSUER)) await visitor.press('Allow', { answer: 'allow' })
  const code = new URL(visitor.url()).searchParams.get('code') ?? assert.fail(`no code in ${visitor.url()}`)
  const body = new URLSearchParams({ ...client, code, code_verifier: verifier, grant_type: 'authorization_code' })
  const response = await fetch(`${ISSUER}/oauth2/token`, { method: 'POST', body, signal: AbortSignal.timeout(PATIENCE_MS) })
  assert.equal(response.status, 200)
  return response.json()
}

async function callApi() {
  /** @param {string} token */
  const call = (token) =>
    fetch('http://localhost:8000/orders', { headers: { authorization: `Bearer ${token}` }, signal: AbortSignal.timeout(PATIENCE_MS) })
  const resource = 'https://orders.example.com'
  const tokens = await getTokens({ resource, scope: 'openid orders:read' })
  assert.equal((await (await call(tokens.access_token)).json()).user, USER_ID)

  const withoutScope = (await getTokens({ resource, scope: 'openid' })).access_token
  assert.equal((await call(withoutScope)).status, 403)
  const otherAudience = (await getTokens({ scope: 'openid' })).access_token
  const wrongSignature = tokens.access_token.replace(/[^.]+$/, withoutScope.split('.')[2])
  for (const token of ['', tokens.id_token, otherAudience, wrongSignature]) assert.equal((await call(token)).status, 401)
}

const name = process.argv[2]
if (name === 'fastapi') await callApi()
else await logInAndOut(name === 'react' ? await startChromium() : startHttpClient(), name === 'nextjs')
