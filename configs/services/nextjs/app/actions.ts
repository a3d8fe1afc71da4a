'use server'
import { redirect } from 'next/navigation'
import { signIn, signOut, update } from '@/auth'
import { callAsBackend, callAsUser, callOAuth, HellojohnError, readClaims, readSessionTokens, refresh, setting } from '@/lib/hellojohn'
import type { Action } from './form'

const logInTo = (organization?: string, prompt?: 'login') =>
  signIn('hellojohn', { redirectTo: '/' }, { ...(organization && { organization }), ...(prompt && { prompt }) })
const pathOf = (organization: string) => `/organizations/${encodeURIComponent(organization)}`

/** Turns a refusal of hellojohn into the form's message, or into a new login. */
function action(run: (fields: Record<string, string>) => Promise<string>): Action {
  return async (_previous, form) => {
    const fields = Object.fromEntries([...form].map(([name, value]) => [name, String(value)]))
    try {
      return await run(fields)
    } catch (error) {
      if (!(error instanceof HellojohnError)) throw error
      if (error.code === 'invalid_grant') return logInTo(fields.organization)
      if (error.code === 'reauthentication_required') return logInTo(fields.organization, 'login')
      return error.code === 'organization_not_found' ? 'Another organization is open now. Reload this page.' : error.message
    }
  }
}

/** Stores new claims in the session. An organization with a stricter login rule needs a new login. */
async function open(organization: string) {
  const session = await update({ switchTo: organization })
  return session?.claims.org_id === organization ? redirect('/') : logInTo(organization)
}

export const logIn = action(() => logInTo())
export const signUp = action(() => signIn('hellojohn', { redirectTo: '/' }, { prompt: 'create' }))
export const switchOrganization = action(({ organization }) => open(organization))
export const createOrganization = action(async ({ name }) => open((await callAsUser('POST', '/organizations', { name })).id))

export const invite = action(async ({ organization, email }) => {
  await callAsUser('POST', `${pathOf(organization)}/invitations`, { email, client_id: 'web' })
  return `Invited ${email}.`
})

export const makeKey = action(async ({ organization, name }) => {
  const key = { name, api: 'members', scopes: ['members:read'], expires_in_days: 90 }
  return `Copy the key now: ${(await callAsUser('POST', `${pathOf(organization)}/keys`, key)).secret}`
})

/** A real product sets the plan when its payment provider reports a payment. */
export const upgrade = action(async ({ organization }) => {
  const { org_id, org_roles } = readClaims((await refresh((await readSessionTokens()).refreshToken)).id_token)
  if (org_id !== organization || !org_roles.includes('owner')) return 'Open this organization as its owner first.'
  await callAsBackend('PATCH', pathOf(org_id), { custom: { plan: 'pro' } })
  return open(org_id)
})

/** During an impersonation it ends only that, and the member of support stays logged in at hellojohn. */
export const logOut = action(async () => {
  const { idToken, refreshToken } = await readSessionTokens()
  await signOut({ redirect: false })
  if (refreshToken) await callOAuth('revoke', { token: refreshToken })
  const query = new URLSearchParams({ id_token_hint: idToken, post_logout_redirect_uri: setting('AUTH_URL') })
  return redirect(`${setting('AUTH_HELLOJOHN_ISSUER')}/oauth2/logout?${query}`)
})
