import type { ReactNode } from 'react'
import { auth } from '@/auth'
import { logOut } from './actions'
import { Form } from './form'
import './style.css'

export const metadata = { title: 'service-name' }

export default async function Layout({ children }: { children: ReactNode }) {
  const claims = (await auth())?.claims
  return (
    <html lang="en">
      <body>
        {claims?.act && (
          <aside className="impersonation" aria-label="Impersonation">
            <p>You are impersonating <strong>{claims.email}</strong>{claims.act.email && ` as ${claims.act.email}`}.</p>
            <Form action={logOut} button="End impersonation" />
          </aside>
        )}
        {children}
      </body>
    </html>
  )
}
