import NextAuth from 'next-auth'
import { callOAuth, type Claims, HellojohnError, readClaims, refresh } from '@/lib/hellojohn'
import { isUserDeleted } from '@/lib/members'

declare module 'next-auth' {
  interface Session {
    claims: Claims
    isExpired: boolean
    /** Only for `update`: the id of the next organization. */
    switchTo?: string
  }
}

const scope = 'openid email organizations organizations:manage'
const isExpired = (idToken: string) => readClaims(idToken).exp * 1000 <= Date.now()

export const { auth, handlers: { GET, POST }, signIn, signOut, unstable_update: update } = NextAuth({
  providers: [{ id: 'hellojohn', name: 'hellojohn', type: 'oidc', authorization: { params: { scope } } }],
  callbacks: {
    async jwt({ token, account, trigger, session }) {
      if (account) {
        const impersonation = readClaims(account.id_token!).act && account.access_token
        return { ...token, idToken: account.id_token!, refreshToken: account.refresh_token, impersonation }
      }
      // An impersonation has no refresh token, and the user can end it at any moment.
      if (token.impersonation) return (await callOAuth('introspect', { token: token.impersonation })).active ? token : null
      // The cookie outlasts a deletion on the account pages. Without the webhook, only the next refresh would notice.
      if (isUserDeleted(readClaims(token.idToken).sub)) return null
      if (trigger !== 'update' && !isExpired(token.idToken)) return token
      try {
        return { ...token, idToken: (await refresh(token.refreshToken, session?.switchTo)).id_token }
      } catch (error) {
        if (error instanceof HellojohnError && error.code === 'invalid_grant') return null
        // An outage or a refused switch logs no user out.
        console.error(error)
        return token
      }
    },
    // The browser can read this object, so it has no token.
    session: ({ session, token: { idToken } }) => ({ ...session, claims: readClaims(idToken), isExpired: isExpired(idToken) }),
  },
})
