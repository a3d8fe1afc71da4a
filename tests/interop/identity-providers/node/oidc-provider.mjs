// oidc-provider with its pages for development: node oidc-provider.mjs PORT CALLBACK. It tells no email_verified.
import Provider from 'oidc-provider'

const [port, callback] = process.argv.slice(2)
const provider = new Provider(`http://127.0.0.1:${port}`, {
  clients: [{ client_id: 'hellojohn', client_secret: 'secret', redirect_uris: [callback] }],
  claims: { email: ['email'], profile: ['name'] },
  findAccount: (_, email) => ({ accountId: email, claims: () => ({ sub: email, email, name: 'Ann Lee' }) }),
})
provider.listen(Number(port), '127.0.0.1')
