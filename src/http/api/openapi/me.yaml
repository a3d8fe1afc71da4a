paths:
  /v1/me:
    get:
      operationId: getMe
      summary: Get the caller's account and token claims
      tags: [me]
      security: [{person: []}]
      x-codes: [insufficient_scope, tenant_db_missing, tenant_db_error]
      responses:
        200: {$ref: '#/components/responses/Me'}
        default: {$ref: '#/components/responses/Problem'}
    put:
      operationId: editMe
      summary: Change the caller's account
      tags: [me]
      description: The body is a merge patch (RFC 7396). `null` or an empty text clears a field.
      security: [{owner: []}]
      x-codes: [insufficient_scope, tenant_db_missing, tenant_db_error]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ProfilePatch'}
            example: {given_name: Ann, locale: pt-BR, picture: null}
      responses:
        200: {$ref: '#/components/responses/Me'}
        default: {$ref: '#/components/responses/Problem'}
    delete:
      operationId: deleteMe
      summary: Delete the caller's account
      tags: [me]
      description: This also ends all sessions. A wrong password counts as a failed login. An account with a second factor needs a session that started with it, or a code in the body.
      security: [{owner: []}]
      x-codes:
        [insufficient_scope, invalid_credentials, account_locked, account_disabled, mfa_required, invalid_mfa_code, tenant_db_missing, tenant_db_error]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/OwnPassword'}
            example: {password: correct horse battery}
      responses:
        204: {$ref: '#/components/responses/Done'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/me/password:
    post:
      operationId: changePassword
      summary: Change the caller's password
      tags: [me]
      description: >-
        This ends every session, and the answer has tokens of a new one. The new password must follow the password policy and
        must differ from the current one (`unchanged`). A wrong current password counts as a failed login. An account with a
        second factor needs a session that started with it, or a code in the body.
      security: [{owner: []}]
      x-codes:
        [unauthorized_client, insufficient_scope, invalid_credentials, account_locked, account_disabled, mfa_required, invalid_mfa_code, client_not_found, tenant_not_found, tenant_suspended, client_disabled,
         provider_not_allowed, tenant_db_missing, tenant_db_error]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/PasswordChange'}
            example: {current_password: correct horse battery, new_password: staple correct horse}
      responses:
        200: {$ref: '#/components/responses/Tokens'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/me/email/confirm:
    post:
      operationId: confirmMyEmail
      summary: Confirm the caller's email address with a mailed code
      tags: [me]
      description: >-
        This applies to an account that was created by a login at an identity provider. If the provider did not verify the
        email address, the user receives a code by mail in place of a link. `POST /v1/auth/verify-email/start` sends a new
        code.
      security: [{owner: []}]
      x-codes: [insufficient_scope, invalid_mail_token, tenant_db_missing, tenant_db_error]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/AddressCode'}
            example: {code: ABCD-EFGH}
      responses:
        204: {$ref: '#/components/responses/Done'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/me/export:
    get:
      operationId: exportMyData
      summary: Get everything that is stored of the caller
      tags: [me]
      description: Secrets and their hashes are left out. A user gets five exports an hour.
      security: [{owner: []}]
      x-codes: [insufficient_scope, tenant_db_missing, tenant_db_error]
      responses:
        200:
          description: The caller's data.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/UserExport'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/me/sessions:
    get:
      operationId: listMySessions
      summary: List the caller's sessions
      tags: [me]
      security: [{owner: []}]
      x-codes: [insufficient_scope, tenant_db_missing, tenant_db_error]
      parameters:
        - {$ref: '#/components/parameters/Limit'}
        - {$ref: '#/components/parameters/Cursor'}
      responses:
        200:
          description: A page of sessions.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/OwnSessionPage'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/me/sessions/{session_id}:
    delete:
      operationId: endMySession
      summary: End one of the caller's sessions
      tags: [me]
      description: >-
        Its tokens are invalid at once. Ending a browser session also revokes the tokens that clients got in it, except those
        with `offline_access`.
      security: [{owner: []}]
      x-codes: [insufficient_scope, session_not_found, tenant_db_missing, tenant_db_error]
      parameters:
        - name: session_id
          in: path
          required: true
          schema: {$ref: '#/components/schemas/Id'}
          example: 6f1c2a54-0000-4000-8000-000000000000
      responses:
        204: {$ref: '#/components/responses/Done'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/me/consents:
    get:
      operationId: listMyConsents
      summary: List the clients that have access to the caller's account
      tags: [me]
      description: Clients with a consent of the caller, and clients with valid tokens of the caller.
      security: [{owner: []}]
      x-codes: [insufficient_scope, tenant_db_missing, tenant_db_error]
      parameters:
        - {$ref: '#/components/parameters/Limit'}
        - {$ref: '#/components/parameters/Cursor'}
      responses:
        200:
          description: A page of clients.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/OwnConsentPage'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/me/consents/{client_id}:
    delete:
      operationId: revokeMyConsent
      summary: Revoke a client's access to the caller's account
      tags: [me]
      description: Its refresh tokens are invalid at once. The client needs a new consent. Repeating this has no further effect.
      security: [{owner: []}]
      x-codes: [insufficient_scope, tenant_db_missing, tenant_db_error]
      parameters:
        - {$ref: '#/components/parameters/ClientId'}
      responses:
        204: {$ref: '#/components/responses/Done'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/profile:
    get:
      operationId: getProfile
      summary: Get the caller's profile
      tags: [me]
      description: For applications. The token needs the scope `profile:read`.
      security: [{person: []}]
      x-codes: [insufficient_scope, tenant_db_missing, tenant_db_error]
      responses:
        200:
          description: The account.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Profile'}
        default: {$ref: '#/components/responses/Problem'}
components:
  responses:
    Me:
      description: The account, and claims of the token in the request.
      content:
        application/json:
          schema: {$ref: '#/components/schemas/Me'}
  schemas:
    UserExport:
      type: object
      required: [data, truncated]
      properties:
        data:
          type: object
          description: The newest 5,000 rows of each table, by its name. Tables and fields can change between releases.
          additionalProperties:
            type: array
            items: {type: object, additionalProperties: true}
        truncated:
          type: array
          description: The tables that have more rows.
          items: {type: string}
    AddressCode:
      type: object
      additionalProperties: false
      required: [code]
      properties:
        code: {type: string, description: 'As in the mail; case, blanks and dashes do not matter.'}
    Me:
      type: object
      required: [user, token]
      properties:
        user: {$ref: '#/components/schemas/OwnUser'}
        token: {$ref: '#/components/schemas/TokenClaims'}
    TokenClaims:
      type: object
      required: [sub, tid, client_id, sid, jti, scope, expires_at]
      properties:
        sub: {type: string}
        tid: {type: string, description: The tenant's slug.}
        client_id: {type: [string, 'null']}
        sid: {type: [string, 'null'], description: The session.}
        jti: {type: string}
        scope: {type: string, description: 'Names, separated by a space.'}
        expires_at: {$ref: '#/components/schemas/Time'}
    ProfilePatch:
      type: object
      additionalProperties: false
      properties:
        given_name: {type: [string, 'null'], maxLength: 200, example: Ann}
        family_name: {type: [string, 'null'], maxLength: 200, example: Lee}
        picture: {$ref: '#/components/schemas/PictureInput'}
        locale: {$ref: '#/components/schemas/LocaleInput'}
    PictureInput:
      type: [string, 'null']
      maxLength: 2048
      description: An https URL without credentials.
      example: https://pics.example/ann.png
    LocaleInput:
      type: [string, 'null']
      maxLength: 35
      description: A language tag (RFC 5646).
      example: pt-BR
    OwnPassword:
      type: object
      required: [password]
      additionalProperties: false
      x-exclusive: [mfa_code, recovery_code]
      properties:
        password: {$ref: '#/components/schemas/Password'}
        mfa_code: {$ref: '#/components/schemas/MaybeTotpCode'}
        recovery_code: {$ref: '#/components/schemas/MaybeRecoveryCode'}
    PasswordChange:
      type: object
      required: [current_password, new_password]
      additionalProperties: false
      x-exclusive: [mfa_code, recovery_code]
      properties:
        current_password: {$ref: '#/components/schemas/Password'}
        new_password: {$ref: '#/components/schemas/Password'}
        mfa_code: {$ref: '#/components/schemas/MaybeTotpCode'}
        recovery_code: {$ref: '#/components/schemas/MaybeRecoveryCode'}
    OwnConsent:
      type: object
      required: [client_id, client_name, scopes, since]
      properties:
        client_id: {$ref: '#/components/schemas/ClientId'}
        client_name: {type: string}
        scopes: {type: array, maxItems: 256, items: {type: string}}
        since: {$ref: '#/components/schemas/Time'}
    OwnSession:
      type: object
      required: [id, kind, client_id, user_agent, amr, created_at, last_used_at, expires_at, current]
      properties:
        id: {$ref: '#/components/schemas/Id'}
        kind: {$ref: '#/components/schemas/SessionKind'}
        client_id: {type: [string, 'null'], description: The client of the login; `null` for a browser session without a client.}
        user_agent: {type: [string, 'null'], maxLength: 256, description: The `User-Agent` of the login.}
        ip: {type: string, description: "The IP address of the login, if it is known."}
        amr: {type: array, items: {type: string}, description: How the user logged in (RFC 8176).}
        created_at: {$ref: '#/components/schemas/Time'}
        last_used_at: {$ref: '#/components/schemas/Time'}
        expires_at: {$ref: '#/components/schemas/Time'}
        current: {type: boolean, description: Whether the request was sent in this session.}
    SessionKind:
      enum: [tokens, browser]
      description: Whether the session belongs to tokens of a client or to the cookie of a browser.
    Profile:
      type: object
      required: [sub, email, email_verified, name, given_name, family_name, picture, updated_at]
      properties:
        sub: {$ref: '#/components/schemas/Id'}
        email: {$ref: '#/components/schemas/AccountEmail'}
        email_verified: {type: boolean}
        name: {type: [string, 'null']}
        given_name: {type: [string, 'null']}
        family_name: {type: [string, 'null']}
        picture: {type: [string, 'null'], format: uri}
        updated_at: {$ref: '#/components/schemas/Time'}
    OwnSessionPage:
      type: object
      required: [items, next_cursor]
      properties:
        items: {type: array, maxItems: 200, items: {$ref: '#/components/schemas/OwnSession'}}
        next_cursor: {$ref: '#/components/schemas/NextCursor'}
    OwnConsentPage:
      type: object
      required: [items, next_cursor]
      properties:
        items: {type: array, maxItems: 200, items: {$ref: '#/components/schemas/OwnConsent'}}
        next_cursor: {$ref: '#/components/schemas/NextCursor'}
