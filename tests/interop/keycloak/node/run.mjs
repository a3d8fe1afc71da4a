// keycloak-js and keycloak-connect in Chromium, against the realm of ../realm.json.
// KEYCLOAK_URL is the --keycloak-url of its import. APP_PORT is the port in its redirect URIs.
import assert from 'node:assert/strict'
import { createApp } from './app.mjs'
import { startBrowser } from './browser.mjs'

const { KEYCLOAK_URL, APP_PORT = '8765' } = process.env
assert(KEYCLOAK_URL, 'set KEYCLOAK_URL')
const app = `http://localhost:${APP_PORT}`
const server = createApp(KEYCLOAK_URL).listen(Number(APP_PORT), '127.0.0.1')
const browser = await startBrowser()

/** @param {string} text */
const reach = (text) => browser.until(`document.body.innerText.trim() === '${text}'`)
const reachLogin = () => browser.until("document.querySelector('[name=password]')")

async function logIn() {
  await reachLogin()
  await browser.run(`const { form } = document.querySelector('[name=password]')
    form.elements.email.value = 'ann@shop.example'
    form.elements.password.value = 'quartz lantern 27 meadow'
    setTimeout(() => form.requestSubmit())`)
}

try {
  await browser.open(`${app}/spa`)
  await reach('Logged out')
  await browser.run('setTimeout(() => keycloak.login())')
  await logIn()
  await reach('Logged in')
  assert.equal(await browser.run('return keycloak.updateToken(-1)'), true)
  assert.deepEqual(await browser.run("return ['editor', 'owner'].map((role) => keycloak.hasRealmRole(role))"), [true, false])
  assert.equal(await browser.run('return keycloak.loadUserInfo().then(({ sub }) => sub === keycloak.subject)'), true)
  await browser.run('setTimeout(() => keycloak.logout())')
  await reach('Logged out')
  console.log('keycloak-js: done')

  await browser.open(`${app}/editor`)
  await logIn()
  await reach('Editor')
  for (const [path, text] of [
    ['/refresh', 'Refreshed'],
    ['/owner', 'Access denied'],
    ['/logout', 'Home'],
  ]) {
    await browser.open(app + path)
    await reach(text)
  }
  await browser.open(`${app}/editor`)
  await reachLogin()
  console.log('keycloak-connect: done')
} finally {
  await browser.close()
  server.close()
}
