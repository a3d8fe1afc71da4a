// openapi-typescript with openapi-fetch.

import assert from 'node:assert/strict'
import createClient from 'openapi-fetch'
import type { paths } from './generated/openapi-typescript'

const api = createClient<paths>({
  baseUrl: process.env.BASE_URL,
  headers: { authorization: `Bearer ${process.env.TOKEN}` },
})
const slug = 'openapi-fetch'
const client = { path: { slug, client_id: 'web' } }

const made = await api.PUT('/v1/admin/tenants/{slug}', { params: { path: { slug } }, body: { name: 'Fetch' } })
assert.equal(made.response.status, 201)
const tenants = await api.GET('/v1/admin/tenants', { params: { query: { consistency: 'linearizable' } } })
assert(tenants.data?.items.some((tenant) => tenant.slug === slug && tenant.name === 'Fetch'))

const callback = 'https://app.example.com/callback'
const web = await api.PUT('/v1/admin/tenants/{slug}/clients/{client_id}', {
  params: client,
  body: { redirect_uris: [callback], enabled: false },
})
const tag = web.response.headers.get('etag') ?? ''
const renamed = await api.PUT('/v1/admin/tenants/{slug}/clients/{client_id}', {
  params: { ...client, header: { 'If-Match': tag } },
  body: { name: 'Web' },
})
assert.deepEqual([renamed.data?.name, renamed.data?.enabled, renamed.data?.redirect_uris], ['Web', false, [callback]])
const stale = await api.PUT('/v1/admin/tenants/{slug}/clients/{client_id}', {
  params: { ...client, header: { 'If-Match': tag } },
  body: { name: 'Old' },
})
assert.equal(stale.response.status, 412)
assert.deepEqual([stale.error?.code, stale.error?.current_revision], ['precondition_failed', 2])

const person = { tenant_id: slug, email: 'ann@example.com', given_name: 'Ann' }
const ann = await api.POST('/v1/admin/users', { body: person })
const user_id = ann.data?.user.id ?? ''
const again = await api.POST('/v1/admin/users', { body: person })
assert.deepEqual([again.response.status, again.error?.code], [409, 'email_taken'])
const found = await api.GET('/v1/admin/users', { params: { query: { tenant_id: slug, q: 'ann', status: 'active' } } })
assert.deepEqual(found.data?.items.map((user) => user.id), [user_id])
const roles = await api.POST('/v1/admin/rbac/users/{user_id}/roles', {
  params: { path: { user_id }, query: { tenant_id: slug } },
  body: { add: ['editor'] },
})
assert.deepEqual(roles.data?.roles, ['editor'])

const actions: string[] = []
let cursor: string | undefined
do {
  const page = await api.GET('/v1/admin/audit', { params: { query: { tenant_id: slug, limit: 1, cursor } } })
  assert(page.data, JSON.stringify(page.error))
  actions.push(...page.data.items.map((event) => event.action))
  cursor = page.data.next_cursor ?? undefined
} while (cursor)
assert(actions.length >= 2, actions.join())

const wrong = await api.PUT('/v1/admin/tenants/{slug}/clients/{client_id}', {
  params: client,
  body: { redirect_uris: ['no address'] },
})
assert.deepEqual([wrong.response.status, wrong.error?.errors?.[0].field], [422, 'redirect_uris[0]'])
