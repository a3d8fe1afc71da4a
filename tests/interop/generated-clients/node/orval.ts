// orval with its client for fetch.

import assert from 'node:assert/strict'
import * as api from './generated/orval'

const options = { headers: { authorization: `Bearer ${process.env.TOKEN}` } }
const slug = 'orval'

const made = await api.putTenant(slug, { name: 'Orval' }, {}, {}, options)
assert.equal(made.status, 201)
const tenants = await api.listTenants({ consistency: 'linearizable' }, {}, options)
assert(tenants.status === 200)
assert(tenants.data.items.some((tenant) => tenant.slug === slug && tenant.name === 'Orval'))

const callback = 'https://app.example.com/callback'
const web = await api.putClient(slug, 'web', { redirect_uris: [callback], enabled: false }, {}, {}, options)
const headers = { 'If-Match': web.headers.get('etag') ?? '' }
const renamed = await api.putClient(slug, 'web', { name: 'Web' }, {}, headers, options)
assert(renamed.status === 200)
assert.deepEqual([renamed.data.name, renamed.data.enabled, renamed.data.redirect_uris], ['Web', false, [callback]])
const stale = await api.putClient(slug, 'web', { name: 'Old' }, {}, headers, options)
assert(stale.status === 412)
assert.deepEqual([stale.data.code, stale.data.current_revision], ['precondition_failed', 2])

const person = { tenant_id: slug, email: 'ann@example.com', given_name: 'Ann' }
const ann = await api.createUser(person, options)
assert(ann.status === 201)
const again = await api.createUser(person, options)
assert(again.status === 409)
assert.equal(again.data.code, 'email_taken')
const found = await api.searchUsers({ tenant_id: slug, q: 'ann', status: 'active' }, options)
assert(found.status === 200)
assert.deepEqual(found.data.items.map((user) => user.id), [ann.data.user.id])
const roles = await api.changeUserRoles(ann.data.user.id, { add: ['editor'] }, { tenant_id: slug }, options)
assert(roles.status === 200)
assert.deepEqual(roles.data.roles, ['editor'])

const actions: string[] = []
let cursor: string | undefined
do {
  const page = await api.listAuditEvents({ tenant_id: slug, limit: 1, cursor }, options)
  assert(page.status === 200)
  actions.push(...page.data.items.map((event) => event.action))
  cursor = page.data.next_cursor ?? undefined
} while (cursor)
assert(actions.length >= 2, actions.join())

const wrong = await api.putClient(slug, 'web', { redirect_uris: ['no address'] }, {}, {}, options)
assert(wrong.status === 422)
assert.equal(wrong.data.errors?.[0].field, 'redirect_uris[0]')
