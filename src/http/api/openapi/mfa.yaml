paths:
  /v1/mfa:
    get:
      operationId: getSecondFactor
      summary: Get the state of the caller's second factor
      tags: [mfa]
      security: [{owner: []}]
      x-codes: [insufficient_scope, tenant_db_missing, tenant_db_error]
      responses:
        200:
          description: The state.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/SecondFactorStatus'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/mfa/totp/enroll:
    post:
      operationId: enrollTotp
      summary: Start a TOTP enrolment (RFC 6238)
      tags: [mfa]
      description: >-
        This needs a login within the last ten minutes, or the password. An account with a second factor needs the password and a code.
        The old secret works until the new one is verified.
      security: [{owner: []}]
      x-codes:
        [insufficient_scope, reauthentication_required, invalid_credentials, invalid_mfa_code, account_locked, account_disabled, tenant_db_missing,
         tenant_db_error]
      requestBody:
        content:
          application/json:
            schema: {$ref: '#/components/schemas/TotpEnrolmentRequest'}
            example: {password: correct horse battery}
      responses:
        200:
          description: The secret as text, as URL and as QR code. No other answer shows it.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/TotpEnrolment'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/mfa/totp/verify:
    post:
      operationId: verifyTotp
      summary: Finish the enrolment with a first code
      tags: [mfa]
      description: >-
        From now on, logins need the second factor. All other sessions end, and no device is trusted any more. No other answer shows the
        recovery codes.
      security: [{owner: []}]
      x-codes: [insufficient_scope, mfa_enrolment_not_found, invalid_mfa_code, account_locked, account_disabled, tenant_db_missing, tenant_db_error]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/TotpVerification'}
      responses:
        200:
          description: The second factor is active.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/TotpEnabled'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/mfa/totp/challenge:
    post:
      operationId: answerMfaChallenge
      summary: Finish a login with the second factor
      tags: [mfa]
      description: >-
        Send the `mfa_token` of the login, and `code` or `recovery_code`. `remember_device` sets the cookie `hj_device`: later logins from
        this browser need no second factor. A login that started at `/v1/session/login` ends with a cookie and without tokens; the rules
        for origin and content type of that operation apply.
        If the `methods` of the login have `mail_code`, send the code from the email as `mail_code`.
      security: []
      x-codes:
        [access_denied, consent_required, invalid_mfa_token, invalid_mfa_code, csrf_refused, account_disabled, account_locked, email_unverified, tenant_suspended, client_disabled,
         provider_not_allowed, unmet_authentication_requirements, tenant_db_missing, tenant_db_error]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ChallengeAnswer'}
      responses:
        200:
          description: Tokens, or the cookie of a browser session.
          content:
            application/json:
              schema: {anyOf: [{$ref: '#/components/schemas/Tokens'}, {$ref: '#/components/schemas/BrowserStarted'}]}
        default: {$ref: '#/components/responses/Problem'}
  /v1/mfa/sms/send:
    post:
      operationId: sendMfaSms
      summary: Send a code by SMS for a login
      tags: [mfa]
      description: For a login whose `methods` have `sms`. Send the code as `code` to `/v1/mfa/totp/challenge`.
      security: []
      x-codes: [invalid_mfa_token, mfa_not_enabled, provider_not_allowed, tenant_db_missing, tenant_db_error]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/SmsRequest'}
      responses:
        204: {description: The message is in the outbox.}
        default: {$ref: '#/components/responses/Problem'}
  /v1/mfa/totp/disable:
    post:
      operationId: disableTotp
      summary: Remove the second factor
      tags: [mfa]
      description: This also deletes the recovery codes. All other sessions end, and no device is trusted any more.
      security: [{owner: []}]
      x-codes:
        [unmet_authentication_requirements, insufficient_scope, mfa_not_enabled, invalid_credentials, invalid_mfa_code, account_locked, account_disabled, tenant_db_missing,
         tenant_db_error]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/BothFactors'}
      responses:
        204: {$ref: '#/components/responses/Done'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/mfa/recovery/rotate:
    post:
      operationId: rotateRecoveryCodes
      summary: Replace the recovery codes
      tags: [mfa]
      description: The old codes no longer work.
      security: [{owner: []}]
      x-codes:
        [insufficient_scope, mfa_not_enabled, invalid_credentials, invalid_mfa_code, account_locked, account_disabled, tenant_db_missing,
         tenant_db_error]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/BothFactors'}
      responses:
        200:
          description: The new codes. No other answer shows them.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/NewRecoveryCodes'}
        default: {$ref: '#/components/responses/Problem'}
components:
  schemas:
    BothFactors:
      type: object
      required: [password]
      additionalProperties: false
      x-minimal: [code]
      x-exclusive: [code, recovery_code]
      properties:
        password: {$ref: '#/components/schemas/Password'}
        code: {$ref: '#/components/schemas/MaybeTotpCode'}
        recovery_code: {$ref: '#/components/schemas/MaybeRecoveryCode'}
    HalfLogin:
      type: object
      description: The login needs a second factor. Send the code to `POST /v1/mfa/totp/challenge`.
      required: [mfa_required, mfa_token, methods]
      properties:
        mfa_required: {const: true}
        mfa_token: {type: string, description: Valid for five minutes.}
        methods: {type: array, items: {enum: [passkey, totp, sms, recovery_code, mail_code]}}
    SmsRequest:
      type: object
      required: [mfa_token]
      additionalProperties: false
      properties:
        mfa_token: {type: string, example: hjm_acme.token}
    TotpCode:
      type: string
      description: The six-digit TOTP code. Spaces and hyphens are ignored; full-width digits count as digits.
      example: '123456'
    MaybeTotpCode:
      anyOf: [{$ref: '#/components/schemas/TotpCode'}, {type: 'null'}]
    RecoveryCode:
      type: string
      description: One of the ten recovery codes. Each works once. Case, hyphens and spaces are ignored. Those from the account pages have twelve digits.
      example: abcd-efgh-ijkl-mnop-qrst-uvwx
    MaybeRecoveryCode:
      anyOf: [{$ref: '#/components/schemas/RecoveryCode'}, {type: 'null'}]
    RecoveryCodes:
      type: array
      minItems: 10
      maxItems: 10
      items: {type: string, pattern: '^[a-z2-7]{4}(-[a-z2-7]{4}){5}$'}
    SecondFactorStatus:
      type: object
      required: [totp_enabled, totp_enabled_at, recovery_codes_left, trusted_devices]
      properties:
        totp_enabled: {type: boolean}
        totp_enabled_at: {$ref: '#/components/schemas/MaybeTime'}
        recovery_codes_left: {type: integer, minimum: 0, maximum: 10}
        trusted_devices: {type: integer, minimum: 0}
    TotpEnrolmentRequest:
      type: object
      additionalProperties: false
      x-exclusive: [code, recovery_code]
      properties:
        password: {anyOf: [{$ref: '#/components/schemas/Password'}, {type: 'null'}]}
        code: {$ref: '#/components/schemas/MaybeTotpCode'}
        recovery_code: {$ref: '#/components/schemas/MaybeRecoveryCode'}
    TotpEnrolment:
      type: object
      required: [secret_base32, otpauth_url, qr_svg, qr_png]
      properties:
        secret_base32: {type: string, pattern: '^[A-Z2-7]{32}$'}
        otpauth_url: {type: string, pattern: '^otpauth://totp/'}
        qr_svg: {type: string, description: An SVG document.}
        qr_png: {type: string, contentEncoding: base64, contentMediaType: image/png}
    TotpVerification:
      type: object
      required: [code]
      additionalProperties: false
      properties:
        code: {$ref: '#/components/schemas/TotpCode'}
    TotpEnabled:
      type: object
      required: [enabled, recovery_codes]
      properties:
        enabled: {const: true}
        recovery_codes: {$ref: '#/components/schemas/RecoveryCodes'}
    ChallengeAnswer:
      type: object
      required: [mfa_token]
      additionalProperties: false
      x-minimal: [code]
      x-exclusive: [code, recovery_code, mail_code]
      properties:
        mfa_token: {type: string, description: Opaque., example: hjm_acme.AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA}
        code: {$ref: '#/components/schemas/MaybeTotpCode'}
        recovery_code: {$ref: '#/components/schemas/MaybeRecoveryCode'}
        mail_code:
          type: [string, 'null']
          description: The code that was mailed after the password. It does not count as MFA, and `remember_device` has no effect with it.
          example: ABCD-EFGH
        remember_device: {type: boolean}
    NewRecoveryCodes:
      type: object
      required: [recovery_codes]
      properties:
        recovery_codes: {$ref: '#/components/schemas/RecoveryCodes'}
