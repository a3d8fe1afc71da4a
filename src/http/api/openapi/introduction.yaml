# What stands around the operations. `hellojohn-api` adds `paths` and `components.schemas`.
openapi: 3.1.1
jsonSchemaDialect: https://json-schema.org/draft/2020-12/schema
info:
  title: hellojohn
  summary: Multi-tenant identity provider
  license: {name: Apache-2.0, identifier: Apache-2.0}
  description: |
    Requests and answers are JSON. Any content type is accepted for a body. Repeated keys, unknown fields and more than 32
    levels of nesting are refused. Fields in a request may be written in `snake_case` or `camelCase`.

    Every answer has the header `X-Request-ID`. Answers have `Cache-Control: no-store` unless described otherwise.
    An `X-Correlation-ID` of up to 128 visible ASCII characters is returned, logged, and given to the request's events.

    The endpoints of OAuth 2.1 and OpenID Connect (`/oauth2/*`, `/userinfo`) are not in this document. Discovery describes
    them: `/.well-known/openid-configuration`. The manual describes the WebSocket `/v1/me/events`, under "Instant logout".

    Errors are problem details (RFC 9457). Programs should use `code` or `appcode`; later releases can add codes. Every
    operation can answer `route_not_found`, `method_not_allowed`, `too_many_requests`, `invalid_parameter`, `invalid_header`,
    `internal`, `storage_unavailable`, `busy`, `deadline_exceeded`, `cluster_not_formed` and `node_failed`. An operation with
    a body can also answer `malformed_json`, `validation_failed`, `body_too_large` and `request_timeout`. With a bearer token
    there is `invalid_token` (401), and for administrators `forbidden` (403). Each operation lists its other codes, and has
    them in `x-codes`.

    An operation with `x-gated: true` writes to the control plane, and only the leader of the cluster can do that. What a
    follower answers depends on `CLUSTER_WRITE_MODE`. With `forward` it sends the write to the leader and returns the answer;
    this is the best mode for generated clients. With `reject` it answers 409 `follower_conflict` with the leader's name and
    URL. With `redirect` it answers 307. Without a leader the answer is 503 `no_leader`. After 503 `outcome_unknown`, the
    write may have happened: repeat it with the same `Idempotency-Key`.
components:
  securitySchemes:
    person:
      type: http
      scheme: bearer
      bearerFormat: JWT
      description: The access token of a user, from a login at any tenant.
    owner:
      type: http
      scheme: bearer
      bearerFormat: JWT
      description: >-
        The access token of a user who logged in through this API, or the token of an application with the scope `account`.
        The routes below `/v1/me/organizations` also take the scope `organizations:manage`, if the tenant has `manageScope`.
        Other tokens are refused with 403 `insufficient_scope`.
    administrator:
      type: http
      scheme: bearer
      bearerFormat: JWT
      description: >-
        The access token of an administrator of the installation, or of a user or client with a tenant role. In their own
        tenant, `sys:tenant-admin` may change settings, clients, scopes, keys and users. `sys:tenant-users` may manage users
        without a `sys:` role and organizations, and read events. `sys:tenant-support` may read users,
        unlock them, reset second factors and end sessions. `sys:tenant-impersonator` may read users and impersonate them.
        `sys:tenant-auditor` may read. A request without a valid token gets 401. Any other caller gets 403.

  responses:
    Problem:
      description: An error.
      headers:
        Retry-After:
          description: Seconds to wait before the next try, with every 429 and 503.
          schema: {type: integer, minimum: 0}
        WWW-Authenticate:
          description: The challenge of RFC 6750, with a 401 for a token.
          schema: {type: string}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}
    ProblemOrPage:
      description: An error; as a page for a caller that accepts HTML.
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}
        text/html: {schema: {type: string}}
    Conflict:
      description: >-
        `follower_conflict`: this node is not the leader. Other codes: the document's state does not allow the change.
      headers:
        X-Leader: {description: Name of the leader., schema: {type: string}}
        X-Leader-URL: {description: "The URL of the leader, if `LEADER_REDIRECTS` has one.", schema: {type: string, format: uri}}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}
    ToLeader:
      description: Send the same request to `Location`, with `Authorization`.
      headers:
        Location: {description: The URL of the same request at the leader., required: true, schema: {type: string, format: uri}}

tags:
  - name: tenants
    description: |
      A tenant has its own users, clients and scopes. It shares the global issuer and its keys, or has its own at `/t/{slug}`
      (`settings.issuerMode: path`).

      A PUT is a merge patch (RFC 7396): an absent field stays, `null` removes it or gives its default, an array replaces the
      whole array. What a GET answers can be sent back with PUT: the server ignores revisions, times, ids and marks of
      secrets.

      Secrets can be written and not read. Answers show that one is set: `dsnSet`, `passwordSet`, `clientSecretSet`.

      Suspending a tenant ends the sessions of its users. A tenant in `ADMIN_TENANTS` can be neither suspended nor deleted
      (422 `admin_tenant`), because that would lock the administrators out.
  - name: clients
    description: |
      A client is an application that users log in to, or a program that acts without a user. Every field except its id has a
      default.

      `redirect_uris` and `post_logout_redirect_uris` are https, http on a loopback IP address, `localhost` or a name below it, or of a scheme
      with a dot (`com.example.app:/callback`). They have no fragment, user information, wildcard or `..`, and are compared
      byte for byte. For a public client the port on loopback may differ.

      Disabling or deleting a client ends its sessions. They do not come back when it is enabled.
  - name: users
    description: |
      The users of a tenant, for administrators. Every node answers these routes, whether it leads or not. An account of
      another tenant is 404 `user_not_found`.

      An import takes the password hashes of another system; `hellojohn users import` sends files of any size. Without
      `update` it changes no account: `email_taken` and `id_taken` mean that the email address or id belongs to another user. `differs`
      means that the account was created from other data.
  - name: rbac
    description: |
      Roles and permissions are names that the tenant chooses. Access tokens have them as `roles` and `permissions` if the client has the
      scopes of these names.

      In a tenant of `ADMIN_TENANTS`, the role `sys:admin` makes a user an administrator of the installation. Removing the
      role takes effect at once. In other tenants, `sys:tenant-admin`, `sys:tenant-users`, `sys:tenant-support`,
      `sys:tenant-impersonator` and `sys:tenant-auditor` give privileges within that tenant.
      Other names that begin with `sys:` are refused (`reserved`).
  - name: organizations
    description: |
      An organization is a customer company inside a tenant. Its members are users of the tenant, with roles that count only in
      that organization. The tenant's `settings.organizations` switches organizations on, and declares the roles.
  - name: consents
    description: What users allow clients to do. Revoking a consent ends the user's sessions at that client.
  - name: scopes
    description: |
      The scopes that clients of a tenant may ask for, with the text that users read when they consent, and the claims that
      `/userinfo` answers for them.

      Two scopes give an application more than data. With `account` it may manage the account of its user. With `sys:admin` it
      may use an administrator's rights. A new tenant has neither scope.
  - name: keys
    description: |
      Signing keys of the global issuer, and of tenants with an issuer of their own. Each algorithm has its own key.

      A rotation publishes the new key, waits until the nodes have it, and then signs with it. The old key stays published for
      `graceSeconds`, by default as long as its tokens live. With `prepublishSeconds` the new key is published for longer
      before it signs, for applications that cache the key set.
  - name: events
    description: |
      Facts about a tenant's users, sessions and configuration, for programs that act on them. A later release can add types and
      fields, so ignore those that you do not know.
  - name: webhooks
    description: |
      The state and the messages of the webhooks in a tenant's `settings.webhooks`. These operations work at every node, also
      without a quorum.
  - name: audit
    description: |
      Security events: who did what, from where, and whether it was refused. The row is written together with the change. Refusals that
      anybody can cause without limit (429, refused refresh tokens) are log lines only.

      Writes to the control plane have `seq` and `hash`, which chain them: a changed, missing or added row can be noticed.
      `hash` is SHA-256 over the hash before (32 bytes; zeros before the first) and these fields, each with its length in
      front as four bytes, highest first (4294967295 for a missing one): the text `hellojohn-audit-1`; `seq` as eight bytes,
      highest first; the time as `2026-11-22T00:00:00.007Z`; tenant (missing for `_system`), actor, request id, action,
      target, reason, IP address.
  - name: cluster
    description: |
      The members of the cluster and who leads. `hellojohn cluster` uses these routes. An added node is `expected`, then `joining`, a
      `learner` without a vote, and after `promote` a `voter`.
  - name: accounts
    description: |
      Log in with a password at this API, for clients that users type their password into. Applications that send users to a
      login page use `/oauth2/authorize`, which discovery describes.

      A password is refused for a client with nothing but `client_credentials`. A client with `require_consent` gets the
      scopes that the user has consented to before, else 400 `consent_required`.

      **Password policy.** A new password must not be among the 3,000 most common (`common`) or on the server's list
      (`blacklisted`). It must not be the email address or the tenant's name (`same_as_account`). It must have eight
      characters besides words from these (`contains_context`). It has at most 1,024 bytes. The policy is not checked at a
      login.

      **Lockout.** After ten failed logins in a row, the password is refused for 15 minutes. The right password then gets
      `account_locked`, unless five more wrong passwords were tried during the lockout. Logins at another provider still work.

      **Refresh tokens** are replaced at every use. If an answer was lost, repeat the request within ten seconds
      (`JWT_REFRESH_OVERLAP`): it gets the same successor. The time of a database outage does not count.
      Used later, an old token ends the whole session. The lifetime of a session is fixed at the login. The
      session expires sooner if it is not refreshed for half of that time (`JWT_REFRESH_IDLE_TTL`).

      **Browser sessions** (`/v1/session`) are in the cookie `__Host-hj_session` (`hj_session` without https), one session for
      each of up to eight tenants. They expire 12 hours after the login (`AUTH_SESSION_TTL`). They also end when the browser
      closes, and with all other sessions of the account. Requests must come from pages of the public URL or of
      `UI_PUBLIC_ORIGIN`. Other requests get 403 `csrf_refused`.
  - name: mfa
    description: |
      Multi-factor authentication (MFA) with TOTP codes (RFC 6238: SHA-1, six digits, 30 seconds, one step of tolerance), and
      ten recovery codes.

      **Enrolling.** `enroll` shows a secret. Send its first code to `verify` within 15 minutes. Until then nothing changes. A
      first factor needs a login within the last ten minutes, or the password. A user who already has a factor needs the
      password and a code, or a recent login by another method.

      **Logging in.** Send `mfa_code` or `recovery_code` with the password. Otherwise the answer has an `mfa_token`, which is good for
      `challenge` at the same client, for five minutes and five wrong codes. The session then has `acr` `loa:2`, and keeps it.

      A code works once, at all nodes. A wrong one counts as a failed login. `remember_device` sets the cookie `hj_device`:
      for 30 days logins from this browser skip the second factor, and their sessions have `loa:1`. An account trusts its 20
      newest devices.

      Enrolling, disabling, and a new password end the other sessions and the trust in devices.
  - name: mailed links
    description: |
      Links that verify an email address (good for 24 hours) or set a new password (1 hour). They lead to the pages
      `/verify-email` and `/reset` below `EMAIL_BASE_URL`, or to your own pages there, which call these routes.

      Only the newest link of its kind works, and at most one a minute is mailed. Answers do not tell whether an email address
      has an account.

      A reset ends all sessions and verifies the email address. It removes a second factor only if that factor was added
      before the email address was verified, and a stranger could have created the account.

      Users also get a mail when they log in from a new device, at most one an hour.
  - name: me
    description: |
      What users do with their own account. Most routes need the token of a login at this API, or of an application with the
      scope `account`; other applications get 403 `insufficient_scope`.

      A user with MFA needs the second factor to change the password or delete the account. Either the session has used that
      factor, or the body has a code. Otherwise the answer is 403 `mfa_required`.
  - name: social login
    description: |
      Log in with an account at Google, GitHub, Apple, or any OpenID Connect or OAuth 2 provider. Providers are in the tenant's `settings.socialProviders`;
      the client names them in `providers`.

      An application with its own pages sends the browser to `start` with a registered `redirect_uri` and a `code_challenge`. It gets
      `code` and `state` there, and collects the tokens at `exchange` within a minute. Only public clients may do this; others use
      `/oauth2/authorize`.

      **Account linking.** The login first looks for a linked account, by the provider's issuer and subject. Then it looks for
      an account with the same email address, if both sides have verified it and `linkByEmail` is on. Otherwise it creates an
      account, if the tenant allows it. If the email address of the existing account is unverified, the user who proves it
      takes over the account. The account loses its password. It also loses its second factor if a stranger could have created
      the account.
  - name: discovery
    description: |
      Public documents for OpenID Connect libraries, served from memory whatever the state of database and cluster. All URLs
      come from the configuration. They describe `/oauth2` and `/userinfo`, which this reference leaves out.
  - name: health
    description: For load balancers and monitoring. Do not publish `/readyz` and `/metrics`.
