paths:
  /v1/auth/verify-email/start:
    post:
      operationId: requestEmailVerification
      summary: Request a mail that verifies an email address
      tags: [mailed links]
      description: >-
        The answer does not tell whether the account exists. Without a body, the mail goes to the account of the bearer token.
      security: [{}, {person: []}]
      x-codes:
        [unauthorized_client, tenant_not_found, client_not_found, tenant_suspended, client_disabled, provider_not_allowed,
         tenant_db_missing, tenant_db_error]
      requestBody:
        content:
          application/json:
            schema: {$ref: '#/components/schemas/VerificationRequest'}
            example: {tenant_id: acme, email: ann@example.com}
      responses:
        202: {$ref: '#/components/responses/Accepted'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/auth/verify-email:
    get:
      operationId: verifyEmail
      summary: Verify an email address with the token in a mail
      tags: [mailed links]
      description: >-
        With `Accept: application/json` this verifies the email address. The same link can be used again until it expires. A
        browser is redirected to the page `/verify-email`, where a button verifies the email address.
      security: []
      x-codes: [invalid_mail_token, tenant_suspended, tenant_db_missing, tenant_db_error]
      parameters:
        - name: token
          in: query
          required: true
          schema: {type: string}
          example: hjl_acme.AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA
      responses:
        200:
          description: The email address is verified.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/VerifiedEmail'}
        303:
          description: The page is at `Location`.
          headers:
            Location: {description: 'Path of the page, with the token.', required: true, schema: {type: string}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/auth/forgot:
    post:
      operationId: requestPasswordReset
      summary: Request a mail that resets a password
      tags: [mailed links]
      description: The answer does not tell whether the account exists.
      security: []
      x-codes:
        [unauthorized_client, tenant_not_found, client_not_found, tenant_suspended, client_disabled, provider_not_allowed,
         tenant_db_missing, tenant_db_error]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/PasswordResetRequest'}
      responses:
        202: {$ref: '#/components/responses/Accepted'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/auth/reset:
    post:
      operationId: resetPassword
      summary: Set a new password with the token in a mail
      tags: [mailed links]
      description: >-
        This ends every session of the account. The token works once. It stays valid if the password policy refuses the
        password (422). With `AUTH_RESET_AUTO_LOGIN` and a `client_id`, the answer is that of a login. Otherwise it is 204.
      security: []
      x-codes:
        [unauthorized_client, invalid_mail_token, tenant_suspended, client_not_found, client_disabled, provider_not_allowed, tenant_db_missing,
         tenant_db_error]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/PasswordReset'}
      responses:
        200: {$ref: '#/components/responses/LoggedIn'}
        204: {$ref: '#/components/responses/Done'}
        default: {$ref: '#/components/responses/Problem'}
components:
  responses:
    Accepted:
      description: The request is accepted. A mail follows if there is such an account.
      content:
        application/json:
          schema: {$ref: '#/components/schemas/Accepted'}
  schemas:
    VerificationRequest:
      type: object
      additionalProperties: false
      x-minimal: [tenant_id, email]
      properties:
        tenant_id: {anyOf: [{$ref: '#/components/schemas/Slug'}, {type: 'null'}]}
        client_id: {anyOf: [{$ref: '#/components/schemas/ClientId'}, {type: 'null'}]}
        email: {anyOf: [{$ref: '#/components/schemas/Email'}, {type: 'null'}]}
    VerifiedEmail:
      type: object
      required: [email_verified]
      properties:
        email_verified: {const: true}
    PasswordResetRequest:
      type: object
      description: Without `tenant_id`, the tenant is that of the client, else that of the bearer token.
      required: [email]
      x-minimal: [tenant_id, email]
      additionalProperties: false
      properties:
        tenant_id: {$ref: '#/components/schemas/Slug'}
        client_id: {anyOf: [{$ref: '#/components/schemas/ClientId'}, {type: 'null'}]}
        email: {$ref: '#/components/schemas/Email'}
    PasswordReset:
      type: object
      required: [token, new_password]
      additionalProperties: false
      properties:
        token: {type: string, example: hjl_acme.AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA}
        new_password: {$ref: '#/components/schemas/Password'}
        client_id: {anyOf: [{$ref: '#/components/schemas/ClientId'}, {type: 'null'}]}
    Accepted:
      type: object
      required: [status]
      properties:
        status: {const: accepted}
