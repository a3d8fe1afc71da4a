// @hey-api/openapi-ts.

import assert from 'node:assert/strict'
import * as api from './generated/hey-api'
import { client as connection } from './generated/hey-api/client.gen'

connection.setConfig({ baseUrl: process.env.BASE_URL, auth: process.env.TOKEN })
const slug = 'hey-api'
const path = { slug, client_id: 'web' }

const made = await api.putTenant({ path: { slug }, body: { name: 'Hey' } })
assert.equal(made.response?.status, 201)
const tenants = await api.listTenants({ query: { consistency: 'linearizable' } })
assert(tenants.data?.items.some((tenant) => tenant.slug === slug && tenant.name === 'Hey'))
const tenant = await api.getTenant({ path: { slug } })
assert(tenant.data)
const back = await api.putTenant({ path: { slug }, body: tenant.data })
assert.equal(back.data?.revision, tenant.data.revision)

const callback = 'https://app.example.com/callback'
const web = await api.putClient({ path, body: { redirect_uris: [callback], enabled: false } })
const headers = { 'If-Match': web.response?.headers.get('etag') ?? '' }
const renamed = await api.putClient({ path, headers, body: { name: 'Web' } })
assert.deepEqual([renamed.data?.name, renamed.data?.enabled, renamed.data?.redirect_uris], ['Web', false, [callback]])
const stale = await api.putClient({ path, headers, body: { name: 'Old' } })
assert.equal(stale.response?.status, 412)
assert.deepEqual([stale.error?.code, stale.error?.current_revision], ['precondition_failed', 2])

const body = { tenant_id: slug, email: 'ann@example.com', given_name: 'Ann' }
const ann = await api.createUser({ body })
const user_id = ann.data?.user.id ?? ''
const again = await api.createUser({ body })
assert.deepEqual([again.response?.status, again.error?.code], [409, 'email_taken'])
const found = await api.searchUsers({ query: { tenant_id: slug, q: 'ann', status: 'active' } })
assert.deepEqual(found.data?.items.map((user) => user.id), [user_id])
const roles = await api.changeUserRoles({ path: { user_id }, query: { tenant_id: slug }, body: { add: ['editor'] } })
assert.deepEqual(roles.data?.roles, ['editor'])

const actions: string[] = []
let cursor: string | undefined
do {
  const page = await api.listAuditEvents({ query: { tenant_id: slug, limit: 1, cursor } })
  assert(page.data, JSON.stringify(page.error))
  actions.push(...page.data.items.map((event) => event.action))
  cursor = page.data.next_cursor ?? undefined
} while (cursor)
assert(actions.length >= 2, actions.join())

const wrong = await api.putClient({ path, body: { redirect_uris: ['no address'] } })
assert.deepEqual([wrong.response?.status, wrong.error?.errors?.[0].field], [422, 'redirect_uris[0]'])
