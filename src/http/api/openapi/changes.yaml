paths:
  /v1/admin/changes:
    get:
      operationId: listChanges
      summary: List writes to the control plane
      tags: [audit]
      description: >-
        The newest change comes first. Refused writes appear only as security events. Changes are kept as long as security
        events.
      security: [{administrator: []}]
      x-codes: [invalid_slug]
      parameters:
        - name: tenant_id
          in: query
          description: Changes of this tenant, also after it was deleted.
          schema: {$ref: '#/components/schemas/Slug'}
          example: acme
        - name: target
          in: query
          description: Changes of this client, key or node.
          schema: {type: string, maxLength: 512}
          example: web
        - name: action
          in: query
          description: Changes of this kind.
          schema: {type: string, maxLength: 512}
          example: client.put
        - {$ref: '#/components/parameters/Limit'}
        - {$ref: '#/components/parameters/Cursor'}
        - {$ref: '#/components/parameters/Consistency'}
        - {$ref: '#/components/parameters/MinIndex'}
      responses:
        200:
          description: A page of changes.
          headers:
            X-Applied-Index: {$ref: '#/components/headers/AppliedIndex'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ChangePage'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/changes/{change_id}:
    parameters:
      - {$ref: '#/components/parameters/ChangeId'}
    get:
      operationId: getChange
      summary: Get a write to the control plane
      tags: [audit]
      security: [{administrator: []}]
      x-codes: [change_not_found]
      parameters:
        - {$ref: '#/components/parameters/Consistency'}
        - {$ref: '#/components/parameters/MinIndex'}
      responses:
        200: {$ref: '#/components/responses/Change'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/changes/{change_id}/revert:
    parameters:
      - {$ref: '#/components/parameters/ChangeId'}
    post:
      operationId: revertChange
      summary: Revert the fields that a change touched
      tags: [audit]
      description: >-
        The revert is a new change, with the checks and rights of a PUT. It is refused with 409 `changed_again` if one of the
        fields no longer has the value that the change gave it; `detail` names the later change. Sessions that the change has
        ended stay ended.
      security: [{administrator: []}]
      x-gated: true
      x-codes: [change_not_found, changed_again, no_revert, scope_in_use, validation_failed, precondition_failed, tenant_db_missing, tenant_db_error]
      parameters:
        - {$ref: '#/components/parameters/IdempotencyKey'}
        - {$ref: '#/components/parameters/LeaderRedirect'}
      responses:
        200: {$ref: '#/components/responses/Change'}
        307: {$ref: '#/components/responses/ToLeader'}
        409: {$ref: '#/components/responses/Conflict'}
        default: {$ref: '#/components/responses/Problem'}
components:
  parameters:
    ChangeId:
      name: change_id
      in: path
      required: true
      description: The id of a change.
      schema: {$ref: '#/components/schemas/ChangeId'}
      example: 42-9f3ac1
  responses:
    Change:
      description: The change that the path names.
      headers:
        X-Applied-Index: {$ref: '#/components/headers/AppliedIndex'}
        Idempotency-Replayed: {$ref: '#/components/headers/IdempotencyReplayed'}
      content:
        application/json:
          schema: {$ref: '#/components/schemas/Change'}
  schemas:
    ChangeId:
      type: string
      description: '`seq` of the security event, and the first six digits of its `hash`.'
      pattern: '^[0-9]{1,19}-[0-9a-f]{6}$'
      example: 42-9f3ac1
    Change:
      type: object
      required: [id, at, tenant_id, action, target, actor, ip, request_id, document, members, no_revert]
      properties:
        id: {$ref: '#/components/schemas/ChangeId'}
        at: {$ref: '#/components/schemas/Time'}
        tenant_id: {$ref: '#/components/schemas/EventTenant'}
        action: {type: string, maxLength: 64, example: client.put}
        target: {type: [string, 'null'], maxLength: 512, description: 'The client, key or node, or the message of `tenant.apply`.'}
        actor: {type: string, maxLength: 512, description: '`tenant/subject`, or `system`.'}
        ip: {type: [string, 'null'], maxLength: 64}
        request_id: {type: string, maxLength: 256}
        document:
          type: [string, 'null']
          description: >-
            `created`, `changed` or `deleted`. `null` if no fields were recorded. That applies to keys, to the cluster, to
            `tenant.apply`, whose writes are changes of their own, to
            changes before format 5 and to changes above 128 KiB. It also applies while 32 MiB of differences waited for
            PostgreSQL.
        members:
          type: array
          description: For a document that was created or deleted, the fields that differ from the defaults.
          items: {$ref: '#/components/schemas/ChangedMember'}
        no_revert:
          type: [string, 'null']
          description: 'Why the change has no revert: `not_recorded`, `created`, `deleted`, `secret` or `empty`. `null` if it has one.'
        undone: {type: boolean, description: Whether a restore of the control plane has undone the change.}
    ChangedMember:
      type: object
      required: [member, before, after, secret]
      properties:
        member: {type: string, example: settings.smtp.host}
        before: {description: The former value; `null` if it was not set.}
        after: {description: The new value; `null` if it is not set.}
        secret: {type: boolean, description: Whether a value is or contains a secret. The text `changed` replaces the secret.}
    ChangePage:
      type: object
      required: [items, next_cursor]
      properties:
        items: {type: array, maxItems: 200, items: {$ref: '#/components/schemas/Change'}}
        next_cursor: {$ref: '#/components/schemas/NextCursor'}
