import { getToken } from 'next-auth/jwt'
import { headers } from 'next/headers'

declare module 'next-auth/jwt' {
  interface JWT {
    idToken: string
    refreshToken?: string
    /** The access token of an impersonation. */
    impersonation?: string
  }
}

export interface Claims {
  sub: string
  exp: number
  email: string
  org_id: string
  org_name: string
  org_display_name: string
  org_roles: string[]
  plan?: string
  organizations?: { id: string; name: string }[]
  /** The member of support who impersonates the user. */
  act?: { sub: string; email?: string }
}

export class HellojohnError extends Error {
  constructor(readonly code: string, message: string) {
    super(message)
  }
}

export function setting(name: string): string {
  const value = process.env[name]
  if (!value) throw new Error(`${name} is not set; see README.md`)
  return value
}

/** The ID token comes straight from the token endpoint, so TLS proves its issuer (OpenID Connect Core §3.1.3.7). */
export const readClaims = (idToken: string): Claims => JSON.parse(Buffer.from(idToken.split('.')[1], 'base64url').toString())

async function send(url: string | URL, request: RequestInit) {
  const response = await fetch(url, { ...request, signal: AbortSignal.timeout(20_000) })
  const body = response.headers.get('content-type')?.includes('json') ? await response.json() : {}
  if (response.ok) return body
  const invalid = body.errors?.[0]
  const message = invalid ? `The ${invalid.field} ${invalid.message}.` : (body.detail ?? body.error_description)
  throw new HellojohnError(body.code ?? body.error, message ?? `hellojohn responded with ${response.status}`)
}

export function callOAuth(endpoint: string, form: Record<string, string>, client: 'web' | 'backend' = 'web') {
  const secret = setting(client === 'web' ? 'AUTH_HELLOJOHN_SECRET' : 'BACKEND_SECRET')
  return send(`${setting('AUTH_HELLOJOHN_ISSUER')}/oauth2/${endpoint}`, {
    method: 'POST',
    headers: { authorization: `Basic ${btoa(`${client}:${encodeURIComponent(secret)}`)}` },
    body: new URLSearchParams(form),
  })
}

function callApi(token: string, method: string, path: string, body?: object) {
  return send(new URL(path, setting('AUTH_HELLOJOHN_ISSUER')), {
    method,
    headers: { authorization: `Bearer ${token}`, ...(body && { 'content-type': 'application/json' }) },
    body: JSON.stringify(body),
  })
}

export function refresh(refreshToken?: string, organization?: string): Promise<{ access_token: string; id_token: string }> {
  if (!refreshToken) throw new HellojohnError('impersonation', 'You cannot do this while you impersonate a user.')
  return callOAuth('token', { grant_type: 'refresh_token', refresh_token: refreshToken, ...(organization && { organization }) })
}

/** The tokens in the encrypted cookie of Auth.js. */
export async function readSessionTokens() {
  const secureCookie = setting('AUTH_URL').startsWith('https:')
  const tokens = await getToken({ req: { headers: await headers() }, secret: setting('AUTH_SECRET'), secureCookie })
  if (!tokens) throw new HellojohnError('invalid_grant', 'Log in first.')
  return tokens
}

/** Calls a route below `/v1/me`. hellojohn checks the user's rights, and confines the token to its organization. */
export async function callAsUser(method: string, path: string, body?: object) {
  const { access_token } = await refresh((await readSessionTokens()).refreshToken)
  return callApi(access_token, method, `/v1/me${path}`, body)
}

/** Calls a route below `/v1/admin`, which reaches every organization. The caller must check the user's rights. */
export async function callAsBackend(method: string, path: string, body?: object) {
  const { access_token } = await callOAuth('token', { grant_type: 'client_credentials' }, 'backend')
  return callApi(access_token, method, `/v1/admin${path}?tenant_id=service-name`, body)
}
