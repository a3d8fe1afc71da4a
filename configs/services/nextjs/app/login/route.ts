import { signIn } from '@/auth'

/** The client's `initiate_login_uri`. An invitation ends here, and an impersonation begins here. */
export const GET = () => signIn('hellojohn', { redirectTo: '/' })
