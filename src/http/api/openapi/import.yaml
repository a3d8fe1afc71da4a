paths:
  /v1/admin/users/import:
    post:
      operationId: importUsers
      summary: Import accounts from another system
      tags: [users]
      description: >-
        A request can have 500 accounts. Each one is created, is unchanged because an earlier request has imported it, or is refused
        with the reasons. Existing accounts are never changed. Password hashes can be bcrypt, scrypt, PBKDF2, Argon2, or those of
        common frameworks; they are replaced at the next login. `null` and `""` count as absent, and values may have the forms of
        spreadsheets and databases: `"TRUE"`, `"ACTIVE"`, `"2019-05-01 09:00:00"`, milliseconds since 1970.
      security: [{administrator: []}]
      x-codes: [tenant_not_found, tenant_db_missing, tenant_db_error]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/UserImport'}
            example: {tenant_id: acme, users: [{email: cleo@example.com, email_verified: true}]}
      responses:
        200:
          description: The result for each account.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/UserImportAnswer'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/users/export:
    get:
      operationId: exportUsers
      summary: List accounts in the form that an import reads
      tags: [users]
      description: Password hashes, second factors, mapped roles and `sys:` roles are left out. Each page has an audit event.
      security: [{administrator: []}]
      x-codes: [tenant_not_found, tenant_db_missing, tenant_db_error]
      parameters:
        - {$ref: '#/components/parameters/TenantId'}
        - {$ref: '#/components/parameters/Limit'}
        - {$ref: '#/components/parameters/Cursor'}
      responses:
        200:
          description: A page of accounts, in the order of their ids.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ExportedUserPage'}
        default: {$ref: '#/components/responses/Problem'}
components:
  schemas:
    ExportedUserPage:
      type: object
      required: [items, next_cursor]
      properties:
        items: {type: array, maxItems: 200, items: {$ref: '#/components/schemas/ExportedUser'}}
        next_cursor: {$ref: '#/components/schemas/NextCursor'}
    ExportedUser:
      type: object
      required:
        [id, email, email_verified, must_confirm_email, username, given_name, family_name, picture, locale, custom, status,
         created_at, roles, groups, skip_default_groups, self_registered]
      properties:
        id: {$ref: '#/components/schemas/Id'}
        email: {type: [string, 'null']}
        email_verified: {type: boolean}
        must_confirm_email: {type: boolean}
        self_registered: {type: boolean}
        username: {type: string}
        given_name: {type: [string, 'null']}
        family_name: {type: [string, 'null']}
        picture: {type: [string, 'null']}
        locale: {type: [string, 'null']}
        custom: {$ref: '#/components/schemas/Custom'}
        status: {$ref: '#/components/schemas/UserStatus'}
        created_at: {type: string, format: date-time}
        roles: {type: array, items: {$ref: '#/components/schemas/Role'}}
        groups: {type: array, items: {$ref: '#/components/schemas/Role'}}
        skip_default_groups: {type: boolean}
    UserImport:
      type: object
      required: [tenant_id, users]
      additionalProperties: false
      properties:
        tenant_id: {$ref: '#/components/schemas/Slug'}
        users:
          type: array
          maxItems: 500
          items: {$ref: '#/components/schemas/ImportedUser'}
        dry_run: {type: boolean, description: '`true`: only check the accounts, and import nothing.'}
    UserImportAnswer:
      type: object
      required: [created, unchanged, refused, dry_run, results]
      properties:
        created: {type: integer, minimum: 0}
        unchanged: {type: integer, minimum: 0}
        refused: {type: integer, minimum: 0}
        dry_run: {type: boolean}
        results:
          type: array
          maxItems: 500
          items: {$ref: '#/components/schemas/UserImportResult'}
    UserImportResult:
      type: object
      required: [index, status]
      properties:
        index: {type: integer, minimum: 0, description: 'Index in `users`, from 0.'}
        status: {enum: [created, unchanged, refused]}
        id: {$ref: '#/components/schemas/Id'}
        errors: {type: array, items: {$ref: '#/components/schemas/FieldError'}}
    ImportedUser:
      type: object
      description: An account needs `email` or `username`. An account with an unknown field is refused.
      x-judged-alone: true
      additionalProperties: false
      example: {email: dora@example.com}
      properties:
        id: {$ref: '#/components/schemas/Id'}
        email: {$ref: '#/components/schemas/Email'}
        username: {type: string, maxLength: 200, description: The name that applications receive. It must be free.}
        roles: {type: array, items: {$ref: '#/components/schemas/Role'}, description: 'Roles that begin with `sys:` are refused.'}
        groups: {type: array, items: {$ref: '#/components/schemas/Role'}, description: Groups that the tenant has.}
        skip_default_groups: {type: boolean, description: '`true`: the user joins only the listed groups.'}
        must_confirm_email: {type: boolean, description: '`true`: the user must confirm the email address before opening an application.'}
        self_registered: {type: boolean, description: '`true`: a stranger may have registered this email address. A password reset removes the TOTP secret.'}
        totp_secret: {type: string, description: '10 to 64 bytes in Base32, for SHA-1, 6 digits and 30 seconds. Needs `sys:admin`.'}
        links:
          type: array
          maxItems: 8
          description: Links to identity providers and to a directory. Needs `sys:admin`.
          items:
            type: object
            required: [source, subject]
            additionalProperties: false
            properties:
              source: {type: string, description: The name of the identity provider or directory.}
              subject: {type: string, maxLength: 255, description: The user's permanent ID there.}
        email_verified: {type: boolean}
        password_hash: {type: string, description: 'A hash of bcrypt, scrypt, PBKDF2, Argon2, Spring, Django, Werkzeug, ASP.NET Identity, WordPress or LDAP.'}
        given_name: {type: [string, 'null'], maxLength: 200}
        family_name: {type: [string, 'null'], maxLength: 200}
        picture: {$ref: '#/components/schemas/PictureInput'}
        locale: {$ref: '#/components/schemas/LocaleInput'}
        custom: {$ref: '#/components/schemas/Custom'}
        status: {$ref: '#/components/schemas/UserStatus'}
        created_at: {type: string, format: date-time}
