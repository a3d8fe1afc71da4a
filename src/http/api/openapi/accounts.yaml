paths:
  /v1/auth/register:
    post:
      operationId: register
      summary: Register an account
      tags: [accounts]
      description: >-
        A password that violates the tenant's password policy is answered with 422 and one error for each rule: `too_short`,
        `too_long`, `needs_upper`, `needs_lower`, `needs_digit`, `needs_symbol`, `blacklisted`, `common`, `same_as_account`,
        `contains_context`, `predictable`. An email address outside the tenant's `registrationDomains` gets the error
        `domain_not_allowed`. With that setting, the user gets tokens only after confirming the email address.
      security: []
      x-codes: [unauthorized_client, tenant_not_found, client_not_found, tenant_suspended, client_disabled, provider_not_allowed, registration_closed, email_taken, tenant_db_missing, tenant_db_error]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Registration'}
            example:
              {tenant_id: acme, client_id: web, email: lee@example.com, password: correct horse battery, given_name: Lee, family_name: Ito}
      responses:
        201:
          description: The account. With `REGISTER_AUTO_LOGIN` the answer also has tokens.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Registered'}
        202: {$ref: '#/components/responses/Accepted'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/auth/login:
    post:
      operationId: login
      summary: Log in with a password
      tags: [accounts]
      description: >-
        Wrong credentials are always answered with 401 `invalid_credentials`; only the right password leads to `account_disabled`,
        `account_locked` or `email_unverified`. An account with a second factor needs `mfa_code` or `recovery_code`. Without them the answer has an
        `mfa_token` for `POST /v1/mfa/totp/challenge`. The cookie `hj_device` of a trusted device replaces the second factor. Ten failed
        logins in a row lock an account for 15 minutes (`AUTH_MAX_FAILED_LOGINS`, `AUTH_LOCK_DURATION`).
        The client needs `password_api`. One with the grant `client_credentials` must send its secret by HTTP Basic.
      security: []
      x-codes:
        [unauthorized_client, consent_required, tenant_not_found, client_not_found, tenant_suspended, client_disabled, provider_not_allowed, invalid_credentials,
         account_disabled, account_locked, email_unverified, invalid_mfa_code, provider_failed, email_taken, unmet_authentication_requirements, access_denied,
         csrf_refused, invalid_client, invalid_target, upgrade_pending, tenant_db_missing, tenant_db_error]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Credentials'}
            example: {tenant_id: acme, client_id: web, email: ann@example.com, password: correct horse battery}
      responses:
        200: {$ref: '#/components/responses/LoggedIn'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/auth/refresh:
    post:
      operationId: refreshTokens
      summary: Exchange a refresh token for new tokens
      tags: [accounts]
      description: >-
        Every use replaces the refresh token. For ten seconds, and until the new token is used, the old one returns the same new token
        again. A later use of the old token ends the whole session.
        For a client with `refresh_cookie`, send `client_id` in place of `refresh_token`. The token is then read from the cookie.
      security: []
      x-codes:
        [invalid_refresh_token, csrf_refused, tenant_not_found, client_not_found, tenant_suspended, client_disabled, provider_not_allowed,
         account_disabled, tenant_db_missing, tenant_db_error]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Exchange'}
      responses:
        200: {$ref: '#/components/responses/Tokens'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/auth/logout:
    post:
      operationId: logout
      summary: End a session
      tags: [accounts]
      description: >-
        Ends the session of the refresh token and the session of the bearer token. One of them is enough. The answer is 204 also for
        invalid tokens. 503 means that the database does not answer and no session was ended.
        `client_id` of a client with `refresh_cookie` ends the session of its cookie, and deletes the cookie.
      security: [{}, {person: []}]
      x-codes: [csrf_refused, tenant_db_missing, tenant_db_error]
      requestBody:
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Logout'}
      responses:
        204: {$ref: '#/components/responses/Done'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/auth/logout-all:
    post:
      operationId: logoutAll
      summary: End every session of the account
      tags: [accounts]
      security: [{owner: []}]
      x-codes: [insufficient_scope, tenant_db_missing, tenant_db_error]
      responses:
        204: {$ref: '#/components/responses/Done'}
        default: {$ref: '#/components/responses/Problem'}
components:
  responses:
    Tokens:
      description: Tokens.
      content:
        application/json:
          schema: {$ref: '#/components/schemas/Tokens'}
    LoggedIn:
      description: Tokens, or an `mfa_token` when a second factor is needed.
      content:
        application/json:
          schema: {anyOf: [{$ref: '#/components/schemas/Tokens'}, {$ref: '#/components/schemas/HalfLogin'}]}
  schemas:
    Registration:
      type: object
      required: [tenant_id, client_id, email, password]
      additionalProperties: false
      properties:
        tenant_id: {$ref: '#/components/schemas/Slug'}
        client_id: {$ref: '#/components/schemas/ClientId'}
        email: {$ref: '#/components/schemas/Email'}
        password: {$ref: '#/components/schemas/Password'}
        given_name: {type: [string, 'null'], maxLength: 200, example: Ann}
        family_name: {type: [string, 'null'], maxLength: 200, example: Lee}
    Registered:
      type: object
      required: [user]
      properties:
        user: {$ref: '#/components/schemas/OwnUser'}
        access_token: {type: string}
        refresh_token: {type: string}
        id_token: {type: string}
        token_type: {const: Bearer}
        expires_in: {type: integer, minimum: 1}
        expires_at: {$ref: '#/components/schemas/Time'}
        scope: {type: string}
      dependentRequired:
        access_token: [token_type, expires_in, expires_at, scope]
        refresh_token: [access_token]
        id_token: [access_token]
    Credentials:
      type: object
      description: Without `tenant_id`, exactly one tenant must have the client.
      required: [client_id, email, password]
      x-minimal: [tenant_id, client_id, email, password]
      additionalProperties: false
      x-exclusive: [mfa_code, recovery_code]
      properties:
        tenant_id: {$ref: '#/components/schemas/Slug'}
        client_id: {$ref: '#/components/schemas/ClientId'}
        email: {type: string, example: ann@example.com, description: A directory user can also give `name` or `DOMAIN\name`.}
        password: {$ref: '#/components/schemas/Password'}
        mfa_code: {$ref: '#/components/schemas/MaybeTotpCode'}
        recovery_code: {$ref: '#/components/schemas/MaybeRecoveryCode'}
        resource: {type: [string, 'null'], example: 'https://api.example.com', description: The audience of the access tokens (RFC 8707).}
    Exchange:
      type: object
      x-minimal: [refresh_token]
      additionalProperties: false
      properties:
        refresh_token: {$ref: '#/components/schemas/RefreshToken'}
        tenant_id:
          description: If present, the token must belong to this tenant.
          anyOf: [{$ref: '#/components/schemas/Slug'}, {type: 'null'}]
        client_id:
          description: If present, the token must belong to this client.
          anyOf: [{$ref: '#/components/schemas/ClientId'}, {type: 'null'}]
    Logout:
      type: object
      additionalProperties: false
      properties:
        refresh_token:
          anyOf: [{$ref: '#/components/schemas/RefreshToken'}, {type: 'null'}]
        tenant_id:
          description: The tenant of `client_id`.
          anyOf: [{$ref: '#/components/schemas/Slug'}, {type: 'null'}]
        client_id:
          description: The client whose refresh cookie is deleted.
          anyOf: [{$ref: '#/components/schemas/ClientId'}, {type: 'null'}]
    RefreshToken:
      type: string
      description: Opaque.
      example: hjr_acme.AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA
    Tokens:
      type: object
      description: Tokens (RFC 6749 §5.1).
      required: [access_token, token_type, expires_in, expires_at, scope]
      properties:
        access_token: {type: string}
        refresh_token: {type: string, description: Absent for a client with `refresh_cookie` or without the grant type `refresh_token`.}
        id_token: {type: string, description: 'A JWT (OpenID Connect Core §2), if the scope has `openid`.'}
        token_type: {const: Bearer}
        expires_in: {type: integer, minimum: 1, description: Seconds.}
        expires_at: {$ref: '#/components/schemas/Time'}
        scope: {type: string, description: 'Names, separated by a space.'}
    OwnUser:
      type: object
      description: An account, as its owner sees it.
      required: [id, email, email_verified, given_name, family_name, picture, locale, created_at, updated_at, last_login_at]
      properties:
        id: {$ref: '#/components/schemas/Id'}
        email: {$ref: '#/components/schemas/AccountEmail'}
        email_verified: {type: boolean}
        given_name: {type: [string, 'null']}
        family_name: {type: [string, 'null']}
        picture: {type: [string, 'null'], format: uri}
        locale: {type: [string, 'null']}
        created_at: {$ref: '#/components/schemas/Time'}
        updated_at: {$ref: '#/components/schemas/Time'}
        last_login_at: {$ref: '#/components/schemas/MaybeTime'}
