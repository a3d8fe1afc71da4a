// The device grant with oidc-agent: https://github.com/indigo-dc/oidc-agent
import assert from 'node:assert/strict'
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { visit } from './person.mjs'

const { ISSUER, CLIENT_ID, CLIENT_SECRET, SCOPE, EMAIL, PATH } = process.env
const env = { PATH, HOME: process.cwd(), OIDC_CONFIG_DIR: process.cwd(), OIDC_ENCRYPTION_PW: 'password' }
const limits = { env, timeout: 50_000 }
const run = (program, ...options) => execFileSync(program, options, { ...limits, encoding: 'utf8' }).trim()

const agent = JSON.parse(run('oidc-agent', '--json', '--no-webserver'))
Object.assign(env, { OIDC_SOCK: agent.socket, OIDCD_PID: agent.dpid })
try {
  const client = [`--iss=${ISSUER}`, `--client-id=${CLIENT_ID}`, `--client-secret=${CLIENT_SECRET}`, `--scope=${SCOPE}`]
  const unattended = ['--prompt=none', '--confirm-default', '--pw-env', '--no-url-call']
  const login = spawn('oidc-gen', ['acme', '--manual', '--flow=device', ...client, ...unattended], limits)
  const ended = once(login, 'close')
  let printed = ''
  let visited
  for (const input of [login.stdout, login.stderr]) {
    createInterface({ input }).on('line', line => {
      printed += `${line}\n`
      const [, page, code] = printed.match(/(http\S+\/device)\s.*?\b(\w{4}-\w{4})\b/s) ?? []
      if (code) visited ??= visit(`${page}?user_code=${code}`)
    })
  }
  const [status] = await ended
  assert.equal(status, 0, printed)
  await visited

  const authorization = `Bearer ${run('oidc-token', '--force-new', 'acme')}`
  const user = await fetch(`${ISSUER}/userinfo`, { headers: { authorization } })
  assert.equal((await user.json()).email, EMAIL)
} finally {
  run('oidc-agent', '--kill')
}

console.log('done')
