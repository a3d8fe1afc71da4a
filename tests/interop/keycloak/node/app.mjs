// Two applications of the realm in ../realm.json, with the default options of their libraries.
import { createRequire } from 'node:module'
import { dirname } from 'node:path'
import express from 'express'
import session from 'express-session'
import KeycloakConnect from 'keycloak-connect'

/** @param {string} url Keycloak's URL */
export function createApp(url) {
  const app = express()

  app.use('/keycloak-js', express.static(dirname(createRequire(import.meta.url).resolve('keycloak-js'))))
  app.get('/spa', (_request, response) => {
    response.send(`<!doctype html><h1></h1><script type="module">
      import Keycloak from '/keycloak-js/keycloak.js'
      window.keycloak = new Keycloak(${JSON.stringify({ url, realm: 'shop', clientId: 'spa' })})
      document.querySelector('h1').textContent = await keycloak.init({ onLoad: 'check-sso' }).then(
        (authenticated) => (authenticated ? 'Logged in' : 'Logged out'),
        (error) => error?.message ?? JSON.stringify(error),
      )
    </script>`)
  })

  const store = new session.MemoryStore()
  const config = {
    realm: 'shop',
    'auth-server-url': url,
    'ssl-required': 'external',
    'confidential-port': 0,
    resource: 'backend',
    credentials: { secret: 'Zq7vK2mX9pLw4Rt8Yb3Nc6Hd1Fg5Js0A' },
  }
  const keycloak = new KeycloakConnect({ store }, config)
  app.use(session({ secret: 'only for this test', resave: false, saveUninitialized: true, store }))
  app.use(keycloak.middleware())
  app.get('/', (_request, response) => response.send('<h1>Home</h1>'))
  app.get('/editor', keycloak.protect('realm:editor'), (_request, response) => response.send('<h1>Editor</h1>'))
  app.get('/owner', keycloak.protect('realm:owner'), (_request, response) => response.send('<h1>Owner</h1>'))
  app.get('/refresh', keycloak.protect(), async (request, response) => {
    const { grant } = Reflect.get(request, 'kauth')
    // The library refreshes only an expired token.
    grant.access_token.content.exp = 0
    const fresh = await keycloak.grantManager.ensureFreshness(grant)
    keycloak.storeGrant(fresh, request, response)
    response.send(fresh.isExpired() ? '<h1>Expired</h1>' : '<h1>Refreshed</h1>')
  })
  return app
}
