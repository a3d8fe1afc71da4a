// The npm package oidc-provider, set up like the hellojohn beside it: the yardstick of scripts/benchmarks/oidc.
//
//   PORT=… CLIENT_SECRET=… TOKENS_FILE=… LOGINS=… COOKIES_FILE=… BROWSERS=… [DATABASE_URL=…] node server.js
//
// With DATABASE_URL it keeps what it issues in PostgreSQL, else in its own memory adapter, which forgets all but the last thousand. Before it
// listens it makes the tokens and sessions that the load begins with: a user's login is not what is measured.
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';

import { Provider } from 'oidc-provider';
import pg from 'pg';

const { PORT, CLIENT_SECRET, TOKENS_FILE, LOGINS, COOKIES_FILE, BROWSERS, DATABASE_URL } = process.env;
const RESOURCE = 'https://api.example.com';
const SCOPE = 'openid profile email offline_access';

/** What the provider keeps: a row for each thing, found by its kind and id. */
function postgresAdapter(pool) {
  const run = async (name, text, values) => (await pool.query({ name, text, values })).rows;
  const shown = ([row]) => row && { ...row.payload, ...(row.consumed ? { consumed: Number(row.consumed) } : undefined) };
  const columns = 'payload, extract(epoch FROM consumed_at)::bigint AS consumed';
  const live = '(expires_at IS NULL OR expires_at > now())';
  return class {
    constructor(kind) {
      this.kind = kind;
    }

    async upsert(id, payload, expiresIn) {
      await run(
        'upsert',
        `INSERT INTO oidc_provider (kind, id, payload, grant_id, uid, user_code, expires_at)
         VALUES ($1, $2, $3, $4, $5, $6, now() + $7 * interval '1 second')
         ON CONFLICT (kind, id) DO UPDATE SET payload = excluded.payload, grant_id = excluded.grant_id, uid = excluded.uid,
           user_code = excluded.user_code, expires_at = excluded.expires_at`,
        [this.kind, id, payload, payload.grantId, payload.uid, payload.userCode, expiresIn],
      );
    }

    async find(id) {
      return shown(await run('find', `SELECT ${columns} FROM oidc_provider WHERE kind = $1 AND id = $2 AND ${live}`, [this.kind, id]));
    }

    async findByUid(uid) {
      return shown(await run('by_uid', `SELECT ${columns} FROM oidc_provider WHERE kind = $1 AND uid = $2 AND ${live}`, [this.kind, uid]));
    }

    async findByUserCode(code) {
      return shown(await run('by_code', `SELECT ${columns} FROM oidc_provider WHERE kind = $1 AND user_code = $2 AND ${live}`, [this.kind, code]));
    }

    async consume(id) {
      await run('consume', 'UPDATE oidc_provider SET consumed_at = now() WHERE kind = $1 AND id = $2', [this.kind, id]);
    }

    async destroy(id) {
      await run('destroy', 'DELETE FROM oidc_provider WHERE kind = $1 AND id = $2', [this.kind, id]);
    }

    async revokeByGrantId(grant) {
      await run('revoke', 'DELETE FROM oidc_provider WHERE grant_id = $1', [grant]);
    }
  };
}

async function adapter() {
  if (!DATABASE_URL) return undefined;
  // As many connections as hellojohn opens unless told otherwise.
  const pool = new pg.Pool({ connectionString: DATABASE_URL, max: 20 });
  await pool.query(`CREATE TABLE IF NOT EXISTS oidc_provider (kind text, id text, payload jsonb NOT NULL, grant_id text, uid text,
    user_code text, expires_at timestamptz, consumed_at timestamptz, PRIMARY KEY (kind, id));
    CREATE INDEX IF NOT EXISTS oidc_provider_grant ON oidc_provider (grant_id) WHERE grant_id IS NOT NULL;
    CREATE INDEX IF NOT EXISTS oidc_provider_uid ON oidc_provider (uid) WHERE uid IS NOT NULL`);
  return postgresAdapter(pool);
}

const jwk = (kind, options) => generateKeyPairSync(kind, options).privateKey.export({ format: 'jwk' });
const client = (client_id, more) => ({
  client_id,
  client_secret: CLIENT_SECRET,
  token_endpoint_auth_method: 'client_secret_basic',
  redirect_uris: ['https://app.example.com/callback'],
  response_types: ['code'],
  id_token_signed_response_alg: 'EdDSA',
  ...more,
});
const algorithms = { service: 'EdDSA', 'service-rsa': 'RS256', web: 'EdDSA', 'web-rsa': 'EdDSA' };

const provider = new Provider(`http://127.0.0.1:${PORT}`, {
  adapter: await adapter(),
  jwks: { keys: [jwk('ed25519'), jwk('rsa', { modulusLength: 2048 }), jwk('ec', { namedCurve: 'P-256' })] },
  clients: [
    client('web', { grant_types: ['authorization_code', 'refresh_token'] }),
    client('web-rsa', { grant_types: ['authorization_code', 'refresh_token'], id_token_signed_response_alg: 'RS256' }),
    client('service', { grant_types: ['client_credentials'], redirect_uris: [], response_types: [] }),
    client('service-rsa', { grant_types: ['client_credentials'], redirect_uris: [], response_types: [] }),
  ],
  scopes: ['openid', 'offline_access', 'api:read'],
  claims: { openid: ['sub'], email: ['email', 'email_verified'], profile: ['name', 'given_name', 'family_name', 'updated_at'] },
  features: {
    clientCredentials: { enabled: true },
    devInteractions: { enabled: false },
    introspection: { enabled: true },
    resourceIndicators: {
      enabled: true,
      defaultResource: (_ctx, _client, granted) => granted?.[0] ?? RESOURCE,
      useGrantedResource: () => true,
      getResourceServerInfo: (_ctx, _resource, { clientId }) => ({
        scope: 'api:read',
        accessTokenFormat: 'jwt',
        jwt: { sign: { alg: algorithms[clientId] } },
      }),
    },
  },
  // hellojohn always does both.
  issueRefreshToken: () => true,
  rotateRefreshToken: true,
  findAccount: (_ctx, sub) => ({
    accountId: sub,
    claims: () => ({ sub, email: 'ada@example.com', email_verified: true, name: 'Ada Lovelace', given_name: 'Ada', family_name: 'Lovelace', updated_at: 1 }),
  }),
  ttl: { AccessToken: 600, ClientCredentials: 600, Grant: 86400, IdToken: 600, RefreshToken: 86400, Session: 86400 },
});

async function login() {
  const web = await provider.Client.find('web');
  const accountId = randomUUID();
  const grant = new provider.Grant({ accountId, clientId: 'web' });
  grant.addOIDCScope(SCOPE);
  grant.addResourceScope(RESOURCE, 'api:read');
  const grantId = await grant.save();
  const shared = { accountId, client: web, grantId, gty: 'authorization_code', authTime: 1, sessionUid: randomUUID() };
  const access = new provider.AccessToken({ ...shared, scope: SCOPE });
  const refresh = new provider.RefreshToken({ ...shared, scope: `${SCOPE} api:read`, resource: RESOURCE });
  return { access: await access.save(), refresh: await refresh.save() };
}

/** The cookie of a user who is logged in and has consented to both web clients. */
async function browser() {
  const accountId = randomUUID();
  const session = new provider.Session();
  session.loginAccount({ accountId });
  for (const clientId of ['web', 'web-rsa']) {
    const grant = new provider.Grant({ accountId, clientId });
    grant.addOIDCScope(SCOPE);
    session.ensureClientContainer(clientId);
    session.grantIdFor(clientId, await grant.save());
  }
  await session.save(86400);
  return `_session=${session.id}\n`;
}

const cookies = await Promise.all(Array.from({ length: Number(BROWSERS) }, browser));
writeFileSync(COOKIES_FILE, cookies.join(''), { mode: 0o600 });
const logins = await Promise.all(Array.from({ length: Number(LOGINS) }, login));
writeFileSync(TOKENS_FILE, logins.map((tokens) => `${JSON.stringify(tokens)}\n`).join(''), { mode: 0o600 });
createServer(provider.callback()).listen(Number(PORT), '127.0.0.1');
