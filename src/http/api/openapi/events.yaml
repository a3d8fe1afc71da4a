paths:
  /v1/admin/events:
    get:
      operationId: listEvents
      summary: Read a tenant's events
      tags: [events]
      description: >-
        The oldest event comes first, and none is left out. Pass `next_cursor` as `after` to go on, at any node.
      security: [{administrator: []}]
      x-codes: [invalid_slug, tenant_not_found, events_off, cursor_expired, tenant_db_error]
      parameters:
        - name: tenant_id
          in: query
          description: The slug of the tenant. The default is the tenant of the token.
          schema: {$ref: '#/components/schemas/Slug'}
          example: acme
        - name: after
          in: query
          description: A cursor, or `now` for future events only. Without it, the answer starts at the oldest event.
          schema: {type: string, pattern: '^(?:now|[0-9]{1,18}-[0-9a-f]{32})$'}
          example: now
        - name: wait
          in: query
          description: How many seconds to wait if there is no event yet.
          schema: {type: integer, minimum: 0, maximum: 25, default: 0}
          example: 0
        - {$ref: '#/components/parameters/Limit'}
      responses:
        200:
          description: The next events.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/EventPage'}
        default: {$ref: '#/components/responses/Problem'}
components:
  schemas:
    EventPage:
      type: object
      required: [items, next_cursor]
      properties:
        items: {type: array, maxItems: 200, items: {$ref: '#/components/schemas/Event'}}
        next_cursor: {type: string, description: 'Where to go on, also after an empty page.'}
    Event:
      type: object
      required: [id, type, timestamp, tenant_id, user_id, client_id, session_id, correlation_id, data]
      properties:
        id: {$ref: '#/components/schemas/Id'}
        type: {type: string, example: user.disabled, description: '`EventData` lists the types.'}
        timestamp: {$ref: '#/components/schemas/Time'}
        tenant_id: {$ref: '#/components/schemas/Slug'}
        user_id: {type: [string, 'null'], format: uuid}
        client_id: {type: [string, 'null']}
        session_id: {type: [string, 'null'], format: uuid}
        correlation_id: {type: [string, 'null'], description: "The request's `X-Correlation-ID`, or else its request id. A job has none."}
        data: {$ref: '#/components/schemas/EventData'}
    EventData:
      description: The details of an event. The title of each schema is the event's type.
      anyOf:
        - {$ref: '#/components/schemas/UserCreatedData'}
        - {$ref: '#/components/schemas/UserUpdatedData'}
        - {$ref: '#/components/schemas/UserDisabledData'}
        - {$ref: '#/components/schemas/UserEnabledData'}
        - {$ref: '#/components/schemas/UserLockedData'}
        - {$ref: '#/components/schemas/UserUnlockedData'}
        - {$ref: '#/components/schemas/UserPasswordChangedData'}
        - {$ref: '#/components/schemas/UserDeletedData'}
        - {$ref: '#/components/schemas/RoleGrantedData'}
        - {$ref: '#/components/schemas/RoleRevokedData'}
        - {$ref: '#/components/schemas/RoleChangedData'}
        - {$ref: '#/components/schemas/GroupMemberAddedData'}
        - {$ref: '#/components/schemas/GroupMemberRemovedData'}
        - {$ref: '#/components/schemas/SessionStartedData'}
        - {$ref: '#/components/schemas/SessionEndedData'}
        - {$ref: '#/components/schemas/TokenRefreshedData'}
        - {$ref: '#/components/schemas/FactorAddedData'}
        - {$ref: '#/components/schemas/FactorUsedData'}
        - {$ref: '#/components/schemas/FactorRemovedData'}
        - {$ref: '#/components/schemas/LoginSucceededData'}
        - {$ref: '#/components/schemas/LoginFailedData'}
        - {$ref: '#/components/schemas/LoginNewDeviceData'}
        - {$ref: '#/components/schemas/LoginAttackData'}
        - {$ref: '#/components/schemas/TenantChangedData'}
        - {$ref: '#/components/schemas/ClientChangedData'}
        - {$ref: '#/components/schemas/ScopesChangedData'}
        - {$ref: '#/components/schemas/KeysChangedData'}
    UserCreatedData:
      title: user.created
      type: object
      description: "An account was made: by registration, an administrator, an import or an identity source."
      required: [email]
      properties:
        email: {type: string}
    UserUpdatedData:
      title: user.updated
      type: object
      description: "Fields of an account changed."
      required: [email, fields]
      properties:
        email: {type: string}
        fields: {type: array, items: {type: string}}
        previous_email: {type: string}
    UserDisabledData:
      title: user.disabled
      type: object
      description: "An account was disabled."
      required: [email]
      properties:
        email: {type: string}
    UserEnabledData:
      title: user.enabled
      type: object
      description: "A disabled account is active again."
      required: [email]
      properties:
        email: {type: string}
    UserLockedData:
      title: user.locked
      type: object
      description: "An account was locked: by an `administrator`, by `failed_logins`, or by `wrong_factors`."
      required: [email, reason]
      properties:
        email: {type: string}
        reason: {type: string}
    UserUnlockedData:
      title: user.unlocked
      type: object
      description: "An administrator or a password reset ended a lock. A lockout that expires has no event."
      required: [email]
      properties:
        email: {type: string}
    UserPasswordChangedData:
      title: user.password_changed
      type: object
      description: "A password was changed or reset."
      required: [email]
      properties:
        email: {type: string}
    UserDeletedData:
      title: user.deleted
      type: object
      description: "An account was deleted, with its roles and factors."
      required: [email]
      properties:
        email: {type: string}
    RoleGrantedData:
      title: role.granted
      type: object
      description: "A user was given a role."
      required: [email, role]
      properties:
        email: {type: string}
        role: {type: string}
    RoleRevokedData:
      title: role.revoked
      type: object
      description: "A role was taken from a user."
      required: [email, role]
      properties:
        email: {type: string}
        role: {type: string}
    RoleChangedData:
      title: role.changed
      type: object
      description: "An administrator set the permissions of a role."
      required: [role, permissions]
      properties:
        role: {type: string}
        permissions: {type: array, items: {type: string}}
    GroupMemberAddedData:
      title: group.member_added
      type: object
      description: "A user joined a group. `roles` are those that the group lists."
      required: [email, group, roles]
      properties:
        email: {type: string}
        group: {type: string}
        roles: {type: array, items: {type: string}}
    GroupMemberRemovedData:
      title: group.member_removed
      type: object
      description: "A user left a group."
      required: [email, group, roles]
      properties:
        email: {type: string}
        group: {type: string}
        roles: {type: array, items: {type: string}}
    SessionStartedData:
      title: session.started
      type: object
      description: "A session began. Its `kind` is `browser` or `tokens`."
      required: [email, kind, amr]
      properties:
        email: {type: string}
        kind: {type: string}
        amr: {type: array, items: {type: string}}
    SessionEndedData:
      title: session.ended
      type: object
      description: "A session ended, whatever ended it. `sid` is that of its ID tokens."
      required: [kind, reason]
      properties:
        email: {type: string}
        kind: {type: string}
        reason: {type: string}
        sid: {type: string}
    TokenRefreshedData:
      title: token.refreshed
      type: object
      description: "A refresh token was exchanged. It is written only where somebody subscribes to it."
      required: [ip, user_agent]
      properties:
        email: {type: string}
        ip: {type: string}
        user_agent: {type: [string, 'null']}
    FactorAddedData:
      title: factor.added
      type: object
      description: "A `totp`, `passkey` or `sms` factor was added or replaced."
      required: [email, factor]
      properties:
        email: {type: string}
        factor: {type: string}
    FactorUsedData:
      title: factor.used
      type: object
      description: "A second factor or a passkey was used at a login."
      required: [email, amr, ip, user_agent]
      properties:
        email: {type: string}
        amr: {type: array, items: {type: string}}
        ip: {type: string}
        user_agent: {type: [string, 'null']}
    FactorRemovedData:
      title: factor.removed
      type: object
      description: "A factor was removed."
      required: [email, factor]
      properties:
        email: {type: string}
        factor: {type: string}
    LoginSucceededData:
      title: login.succeeded
      type: object
      description: "A user logged in."
      required: [ip, user_agent]
      properties:
        email: {type: string}
        ip: {type: string}
        user_agent: {type: [string, 'null']}
    LoginFailedData:
      title: login.failed
      type: object
      description: "A login or its second factor was refused."
      required: [reason, ip, user_agent]
      properties:
        email: {type: string}
        reason: {type: string}
        ip: {type: string}
        user_agent: {type: [string, 'null']}
    LoginNewDeviceData:
      title: login.new_device
      type: object
      description: "A user logged in from a device that the account has not used before."
      required: [email, ip, user_agent]
      properties:
        email: {type: string}
        ip: {type: string}
        user_agent: {type: [string, 'null']}
    LoginAttackData:
      title: login.attack
      type: object
      description: "Many logins from one IP address failed."
      required: [ip, failures, window_seconds]
      properties:
        ip: {type: string}
        failures: {type: integer}
        window_seconds: {type: integer}
    TenantChangedData:
      title: tenant.changed
      type: object
      description: "The tenant or its settings changed. This includes the groups' definitions."
      required: [action, actor, change_id, fields]
      properties:
        action: {type: string}
        actor: {type: string}
        change_id: {type: string}
        fields: {type: array, items: {type: string}}
    ClientChangedData:
      title: client.changed
      type: object
      description: "A client was made, changed or deleted, or got a new secret."
      required: [action, actor, change_id, fields]
      properties:
        action: {type: string}
        actor: {type: string}
        change_id: {type: string}
        fields: {type: array, items: {type: string}}
    ScopesChangedData:
      title: scopes.changed
      type: object
      description: "The tenant's scopes changed."
      required: [action, actor, change_id, fields]
      properties:
        action: {type: string}
        actor: {type: string}
        change_id: {type: string}
        fields: {type: array, items: {type: string}}
    KeysChangedData:
      title: keys.changed
      type: object
      description: "The tenant's own signing keys changed."
      required: [action, actor, change_id, fields]
      properties:
        action: {type: string}
        actor: {type: string}
        change_id: {type: string}
        fields: {type: array, items: {type: string}}
