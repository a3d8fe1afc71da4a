// Checks the types, lints and behaviour of /client/events.js, whose file is the first argument.
// The second is the directory of the console's scripts, whose types and lints are checked too.
// So are those of the third, a script of the users' pages.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { appendFileSync, copyFileSync, cpSync, readdirSync, readFileSync, rmSync } from 'node:fs'

copyFileSync(process.argv[2], 'events.js')
copyFileSync(process.argv[4], 'retry.js')
rmSync('console', { recursive: true, force: true })
cpSync(process.argv[3], 'console', { recursive: true })
// A page has one function of the list box for these scripts, and each file is checked alone.
for (const name of ['picker', 'search']) appendFileSync(`console/${name}.js`, readFileSync('console/list_box.js'))
rmSync('console/list_box.js')
const files = ['events.js', 'retry.js', ...readdirSync('console').map((name) => `console/${name}`)].join(' ')
for (const line of [
  `tsc --allowJs --checkJs --strict --noEmit --skipLibCheck --target es2022 --module es2022 --moduleDetection force ${files}`,
  `biome lint --error-on-warnings ${files} run.mjs`,
]) {
  const [tool, ...options] = line.split(' ')
  execFileSync(`node_modules/.bin/${tool}`, options, { stdio: ['ignore', process.stderr, process.stderr] })
}
const { watchSession } = await import('./events.js')

let socket
let timer
globalThis.WebSocket = class {
  constructor(url) {
    this.url = url
    socket = this
  }
  send(token) {
    this.token = token
  }
  close() {}
}
globalThis.setTimeout = (action) => {
  timer = action
}
globalThis.clearTimeout = () => {
  timer = undefined
}

const logouts = []
let fresh = () => 'second'
watchSession({
  getToken: (renew) => (renew ? fresh() : 'first'),
  onLogout: (reason) => logouts.push(reason),
  nodes: ['https://a.example/auth/', 'http://b.example'],
})
await new Promise(setImmediate)
assert.equal(socket.url, 'wss://a.example/auth/v1/me/events')
timer()
await timer()
assert.equal(socket.url, 'ws://b.example/v1/me/events', 'a silent node is left')

async function tokenAfter(code) {
  socket.onclose({ code })
  await timer()
  socket.onopen()
  return socket.token
}
assert.equal(await tokenAfter(1013), 'first')
assert.equal(await tokenAfter(4401), 'second')
fresh = () => Promise.reject(new Error('outage'))
assert.equal(await tokenAfter(4401), 'second')
assert.deepEqual(logouts, [])
fresh = () => null
await tokenAfter(4401)
assert.deepEqual([logouts, timer], [['session_ended'], undefined])
