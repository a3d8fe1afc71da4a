// Three users of the Next.js template and their support in Chromium. The arguments are the URLs of product and console.
// The test answers each printed line with a line of JSON: `mails EMAIL` and `kill the leader`.
import assert from 'node:assert/strict'
import { createHmac } from 'node:crypto'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { startBrowser } from '../../keycloak/node/browser.mjs'

const [PRODUCT, CONSOLE] = process.argv.slice(2)
const [ANN, BOB, CLEO, SAM] = ['ann', 'bob', 'cleo', 'sam'].map((name) => `${name}@example.com`)
// Longer than a node needs to repeat the webhook of a dead one.
const PATIENCE_MS = 120_000

const responses = createInterface({ input: process.stdin })[Symbol.asyncIterator]()
async function request(line) {
  console.log(line)
  return JSON.parse((await responses.next()).value)
}

async function waitFor(what, find) {
  const deadline = Date.now() + PATIENCE_MS
  for (;;) {
    const found = await find()
    if (found) return found
    assert.ok(Date.now() < deadline, `no ${what}`)
    await sleep(200)
  }
}

const findInMail = (email, pattern) =>
  waitFor(`email to ${email}`, async () => (await request(`mails ${email}`)).join('\n').match(pattern)?.[0])

/** A browser that finds controls by their texts. */
async function startUser() {
  const browser = await startBrowser()
  async function use(selector, text, statement) {
    const element = `[...document.querySelectorAll('${selector}')].find((at) => at.textContent.trim() === ${JSON.stringify(text)})`
    await browser.until(element)
    await browser.run(`${element}.${statement}`)
  }
  return {
    ...browser,
    press: (name) => use('a, button, label', name, 'click()'),
    fill: (label, value) => use('label', label, `control.value = ${JSON.stringify(value)}`),
    see: (text) => browser.until(`document.body.innerText.includes(${JSON.stringify(text)})`),
    reach: (heading) =>
      browser.until(`location.origin === '${PRODUCT}' && document.querySelector('h1')?.textContent === '${heading}'`),
    fetchJson: (path) => browser.run(`return fetch('${path}').then((response) => response.json())`),
  }
}

async function enterCode(user, email) {
  await user.press('Email me a code')
  await user.fill('Code', await findInMail(email, /^[A-Z\d]{4}-[A-Z\d]{4}$/m))
  await user.run(`document.querySelector('#code').form.querySelector('button').click()`)
}

async function signUp(user, email, name) {
  await user.open(PRODUCT)
  await user.press('Sign up')
  await user.fill('Email address', email)
  await enterCode(user, email)
  await user.fill('First name', name)
  await user.press('Create my account')
}

/** The present code for a key in Base32 (RFC 6238). */
function totp(key) {
  const bits = [...key.replaceAll(/\s/g, '').toUpperCase()].map((sign) => 'ABCDEFGHIJKLMNOPQRSTUVWXYZ234567'.indexOf(sign).toString(2).padStart(5, '0'))
  const secret = Buffer.from(bits.join('').match(/.{8}/g).map((byte) => parseInt(byte, 2)))
  const step = Buffer.alloc(8)
  step.writeBigUInt64BE(BigInt(Math.floor(Date.now() / 30_000)))
  const hash = createHmac('sha1', secret).update(step).digest()
  return String((hash.readUInt32BE(hash[19] & 15) & 0x7fffffff) % 1e6).padStart(6, '0')
}

/** The first login of support, which sets up MFA. */
async function logInToConsole(user, email) {
  await user.open(`${CONSOLE}/login?tenant=orders`)
  await user.fill('Email address', email)
  await enterCode(user, email)
  await user.until(`document.querySelector('.key') || document.body.innerText.includes('Use an authenticator app')`)
  if (!(await user.run(`return !!document.querySelector('.key')`))) await user.press('Use an authenticator app')
  await user.until(`document.querySelector('.key')`)
  await user.fill('6-digit code', totp(await user.run(`return document.querySelector('.key').textContent`)))
  await user.press('Turn on')
  await user.press("I've saved them")
  await user.until(`location.origin === '${CONSOLE}' && document.querySelector('#search-all')`)
}

async function invite(owner, email) {
  await owner.fill('Email address', email)
  await owner.press('Invite')
  await owner.see(`Invited ${email}.`)
}

/** Reloads the page until the webhooks have brought exactly these members. */
function expectMembers(user, members) {
  return waitFor(`table with ${members}`, async () => {
    await user.open(PRODUCT)
    const shown = await user.run(`return [...document.querySelectorAll('li')].map((item) => item.textContent)`)
    return shown.sort().join() === members.join()
  })
}

const call = (path, options) => fetch(PRODUCT + path, { ...options, signal: AbortSignal.timeout(PATIENCE_MS) })
const callWithKey = (key) => call('/api/members', { headers: { authorization: `Bearer ${key}` } })

await waitFor('product', () => call('/').then((response) => response.ok, () => false))
const [ann, bob] = [await startUser(), await startUser()]
try {
  // A stranger signs up, and creates an organization inside the login.
  await signUp(ann, ANN, 'Ann')
  await ann.fill('Organization name', 'Globex')
  await ann.press('Create organization')
  await ann.reach('Globex')
  await ann.see('Plan: free')

  // The link of an invitation logs a new colleague in, and leads into the product.
  await invite(ann, BOB)
  await bob.open(await findInMail(BOB, /http\S+\/join\?\S+/))
  await bob.fill('First name', 'Bob')
  await bob.press('Create my account and join')
  await bob.reach('Globex')
  await expectMembers(bob, [`${ANN} (owner)`, `${BOB} (member)`])
  await bob.fill('New organization', 'Initech')
  await bob.press('Create')
  await bob.reach('Initech')
  await expectMembers(bob, [`${BOB} (owner)`])

  await request('kill the leader')

  for (const name of ['Globex', 'Initech', 'Globex']) {
    await bob.press(`Switch to ${name}`)
    await bob.reach(name)
    await bob.open(PRODUCT)
    await bob.reach(name)
  }

  await ann.press('Upgrade to pro')
  await ann.see('Plan: pro')
  const session = await ann.fetchJson('/api/auth/session')
  assert.equal(session.claims.plan, 'pro')
  assert.deepEqual(Object.keys(session).sort(), ['claims', 'expires', 'isExpired', 'user'], 'the browser gets no token')

  await ann.fill('Name of the key', 'Warehouse')
  await ann.press('Make a key')
  await ann.see('Copy the key now')
  const [key] = (await ann.run('return document.body.innerText')).match(/hjk_\S+/)
  assert.equal((await (await callWithKey(key)).json()).length, 2)
  assert.equal((await callWithKey(`${key}0`)).status, 401)
  assert.equal((await call('/api/webhook', { method: 'POST', body: '{}' })).status, 401)

  // The last owner hands the organization over, and leaves.
  const exportUrl = await ann.run(`return [...document.links].find((link) => link.text === 'Download my data').href`)
  await ann.press('Change roles')
  await ann.press(`Select ${BOB}`)
  // WebDriver cannot read a download. So the story follows the link with the browser's cookies at hellojohn.
  const cookie = (await ann.cookies()).map(({ name, value }) => `${name}=${value}`).join('; ')
  const { data } = await (await fetch(exportUrl, { headers: { cookie }, signal: AbortSignal.timeout(PATIENCE_MS) })).json()
  assert.deepEqual([data.users[0].email, data.organization_members[0].roles], [ANN, ['owner']])
  await ann.press('Change roles')
  await ann.see('Affected: 1')
  await ann.run(`for (const box of document.querySelectorAll('.roles input')) box.checked = box.name === 'role.owner'`)
  await ann.press('Save')
  await expectMembers(bob, [`${ANN} (owner)`, `${BOB} (owner)`])
  await ann.open(PRODUCT)
  await ann.press('Delete the account')
  await ann.press('Delete my account')
  await ann.see('Your account has been deleted')
  // The cookie of Auth.js is still there. The product logs Ann out when the webhook arrives.
  await waitFor('logout of the deleted user', async () => {
    await ann.open(PRODUCT)
    return ann.run(`return document.body.innerText.includes('Sign up')`)
  })
  await expectMembers(bob, [`${BOB} (owner)`])
  const members = await (await callWithKey(key)).json()
  assert.deepEqual(members.map(({ email }) => email), [BOB], 'the key outlives its maker')

  // A colleague who ignores the link finds the invitation inside the login.
  await bob.press('Switch to Initech')
  await bob.reach('Initech')
  await bob.see('Plan: free')
  await invite(bob, CLEO)
  const cleo = ann
  await signUp(cleo, CLEO, 'Cleo')
  await cleo.press('Accept')
  await cleo.reach('Initech')

  // The logout also ends the session at hellojohn.
  await cleo.press('Log out')
  await cleo.press('Log in')
  await cleo.see('Email me a code')

  // Support finds a customer in the console, and opens the product as him.
  const sam = ann
  await logInToConsole(sam, SAM)
  await sam.run(`const field = document.querySelector('#search-all'); field.value = 'bob'; field.form.requestSubmit()`)
  await sam.until(`location.search.includes('q=bob') || location.pathname.includes('/people/')`)
  await sam.run(`[...document.querySelectorAll('main a')].find((link) => link.href.includes('/people/'))?.click()`)
  await sam.press('Impersonate user')
  await sam.fill('Reason', 'Ticket 4711')
  const form = await sam.run('return location.href')
  await sam.run(`[...document.querySelectorAll('#organization option')].find((option) => option.text === 'Initech').selected = true`)
  await sam.press('Start impersonation')
  await sam.reach('Initech')
  await sam.see(`You are impersonating ${BOB} as ${SAM}.`)
  await findInMail(BOB, /opened an application as you/)
  await sam.fill('Name of the key', 'Back door')
  await sam.press('Make a key')
  await sam.see('You cannot do this while you impersonate a user.')

  // One click ends it. The sessions of both users stay.
  await sam.press('End impersonation')
  await sam.see('Sign up')
  await sam.open(form.replace('/impersonate', '?tab=security'))
  await sam.see('Ticket 4711')
  assert.ok(!(await sam.run('return document.body.innerText')).includes('End impersonation'))
  await sam.open(`${PRODUCT}/login`)
  await sam.see('Organization name')
  await bob.press('Switch to Globex')
  await bob.reach('Globex')
} finally {
  await Promise.all([ann.close(), bob.close()])
}
process.exit()
