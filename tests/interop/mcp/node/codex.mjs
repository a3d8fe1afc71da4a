// The Codex command line at CODEX logs in to RESOURCE, and calls a tool there. It needs no account for that.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, writeFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { createInterface } from 'node:readline'
import { visit } from './user.mjs'

const { CLIENT_ID, CODEX = '', ISSUER = '', PATH, RESOURCE } = process.env
const home = mkdtempSync(resolve('codex-home-'))
const settings = `
check_for_update_on_startup = false
mcp_oauth_credentials_store = "file"
analytics.enabled = false
feedback.enabled = false
otel = { exporter = "none", metrics_exporter = "none", trace_exporter = "none" }
features = { apps = false, daemon_updates = false, in_app_updates = false, plugins = false, remote_plugin = false }
model_provider = "none"
model_providers.none = { name = "none", base_url = "http://127.0.0.1:9" }
mcp_servers.wiki.url = "${RESOURCE}"
`
writeFileSync(`${home}/config.toml`, settings)
// Nothing listens at this proxy, so Codex reaches only the servers of the test.
const env = { PATH, HOME: home, CODEX_HOME: home, HTTPS_PROXY: 'http://127.0.0.1:9', NO_PROXY: '127.0.0.1' }

/** @param {string[]} words */
function start(...words) {
  const child = spawn(CODEX, words, { cwd: home, env, stdio: ['pipe', 'pipe', 'inherit'], timeout: 50_000 })
  return { input: child.stdin, lines: createInterface({ input: child.stdout }), ended: once(child, 'exit') }
}

const login = start('mcp', 'login', 'wiki', '--no-browser')
// Codex also listens at its redirect URI, so nothing has to be pasted.
for await (const line of login.lines) {
  console.error(line)
  if (line.startsWith(ISSUER)) await visit(line)
}
assert.deepEqual(await login.ended, [0, null])

const server = start('app-server')
const messages = server.lines[Symbol.asyncIterator]()

/** @param {string} method @param {object} params */
async function call(method, params) {
  server.input.write(`${JSON.stringify({ id: method, method, params })}\n`)
  for (let next = await messages.next(); !next.done; next = await messages.next()) {
    const { id, result, error } = JSON.parse(next.value)
    if (id === method) return result ?? assert.fail(JSON.stringify(error))
  }
  assert.fail(`Codex ended during ${method}`)
}

await call('initialize', { clientInfo: { name: 'test', version: '1' } })
const { thread } = await call('thread/start', { ephemeral: true })
const { content } = await call('mcpServer/tool/call', { threadId: thread.id, server: 'wiki', tool: 'which_client' })
assert.deepEqual(content, [{ type: 'text', text: CLIENT_ID }])
server.input.end()
await server.ended
console.log('done')
