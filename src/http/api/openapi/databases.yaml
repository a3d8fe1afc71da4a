paths:
  /v1/admin/databases:
    get:
      operationId: listDatabases
      summary: List the user databases
      tags: [tenants]
      description: >-
        The answer has the identities that the control plane has recorded. No database is asked.
      security: [{administrator: []}]
      parameters:
        - {$ref: '#/components/parameters/Consistency'}
        - {$ref: '#/components/parameters/MinIndex'}
      responses:
        200: {$ref: '#/components/responses/KnownDatabases'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/databases/accept:
    post:
      operationId: acceptDatabase
      summary: Accept another database in place of the recorded one
      tags: [tenants]
      description: >-
        The cluster then serves, migrates and backs up whatever the DSN leads to now.
      security: [{administrator: []}]
      x-gated: true
      x-codes: [tenant_not_found, tenant_db_missing, tenant_db_error, upgrade_pending]
      parameters:
        - {$ref: '#/components/parameters/IdempotencyKey'}
        - {$ref: '#/components/parameters/LeaderRedirect'}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/DatabaseChoice'}
      responses:
        200: {$ref: '#/components/responses/KnownDatabase'}
        307: {$ref: '#/components/responses/ToLeader'}
        409: {$ref: '#/components/responses/Conflict'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/tenants/{slug}/move:
    parameters:
      - {$ref: '#/components/parameters/Slug'}
    get:
      operationId: getTenantMove
      summary: Show the move of a tenant
      tags: [tenants]
      description: >-
        The numbers of rows are about two seconds old.
      security: [{administrator: []}]
      x-codes: [tenant_not_found]
      parameters:
        - {$ref: '#/components/parameters/Consistency'}
        - {$ref: '#/components/parameters/MinIndex'}
      responses:
        200: {$ref: '#/components/responses/TenantMove'}
        default: {$ref: '#/components/responses/Problem'}
    post:
      operationId: moveTenant
      summary: Move a tenant to another database
      tags: [tenants]
      description: >-
        The leader goes on after the answer. Nothing happens if the tenant uses this database or is on its way there.
      security: [{administrator: []}]
      x-gated: true
      x-codes: [tenant_not_found, tenant_db_error, master_keys_not_ready, precondition_failed, upgrade_pending]
      parameters:
        - {$ref: '#/components/parameters/IdempotencyKey'}
        - {$ref: '#/components/parameters/LeaderRedirect'}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/MoveTarget'}
      responses:
        200: {$ref: '#/components/responses/TenantMove'}
        307: {$ref: '#/components/responses/ToLeader'}
        409: {$ref: '#/components/responses/Conflict'}
        default: {$ref: '#/components/responses/Problem'}
    delete:
      operationId: cancelTenantMove
      summary: Cancel the move of a tenant
      tags: [tenants]
      description: >-
        Nothing happens if no move runs, unless `force` is set.
      security: [{administrator: []}]
      x-gated: true
      x-codes: [tenant_not_found, precondition_failed, upgrade_pending]
      parameters:
        - name: force
          in: query
          description: '`1`: skip a clean-up that a lost database holds up, or open a closed tenant that has no move.'
          schema: {type: string}
          example: '1'
        - {$ref: '#/components/parameters/IdempotencyKey'}
        - {$ref: '#/components/parameters/LeaderRedirect'}
      responses:
        200: {$ref: '#/components/responses/TenantMove'}
        307: {$ref: '#/components/responses/ToLeader'}
        409: {$ref: '#/components/responses/Conflict'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/tenants/{slug}/restore:
    parameters:
      - {$ref: '#/components/parameters/Slug'}
    post:
      operationId: restoreTenant
      summary: Restore the configuration and keys of a tenant
      tags: [tenants]
      description: >-
        `hellojohn restore --tenant` calls this, and copies the users itself. The body may have 33 MiB.
      security: [{administrator: []}]
      x-gated: true
      x-codes: [precondition_failed, limit_reached, master_keys_not_ready, upgrade_pending]
      parameters:
        - {$ref: '#/components/parameters/IdempotencyKey'}
        - {$ref: '#/components/parameters/LeaderRedirect'}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/TenantRestore'}
      responses:
        200: {$ref: '#/components/responses/RestoredTenant'}
        307: {$ref: '#/components/responses/ToLeader'}
        409: {$ref: '#/components/responses/Conflict'}
        default: {$ref: '#/components/responses/Problem'}
components:
  responses:
    KnownDatabases:
      description: The global database, and then the tenants' own.
      headers:
        X-Applied-Index: {$ref: '#/components/headers/AppliedIndex'}
        Idempotency-Replayed: {$ref: '#/components/headers/IdempotencyReplayed'}
      content:
        application/json:
          schema: {$ref: '#/components/schemas/KnownDatabases'}
    KnownDatabase:
      description: The database that was accepted.
      headers:
        X-Applied-Index: {$ref: '#/components/headers/AppliedIndex'}
        Idempotency-Replayed: {$ref: '#/components/headers/IdempotencyReplayed'}
      content:
        application/json:
          schema: {$ref: '#/components/schemas/KnownDatabase'}
    TenantMove:
      description: The state of the move.
      headers:
        X-Applied-Index: {$ref: '#/components/headers/AppliedIndex'}
        Idempotency-Replayed: {$ref: '#/components/headers/IdempotencyReplayed'}
      content:
        application/json:
          schema: {$ref: '#/components/schemas/TenantMove'}
    RestoredTenant:
      description: The result, or that of the dry run.
      headers:
        X-Applied-Index: {$ref: '#/components/headers/AppliedIndex'}
        Idempotency-Replayed: {$ref: '#/components/headers/IdempotencyReplayed'}
      content:
        application/json:
          schema: {$ref: '#/components/schemas/RestoredTenant'}
  schemas:
    KnownDatabases:
      type: object
      required: [items]
      properties:
        items:
          type: array
          items: {$ref: '#/components/schemas/KnownDatabase'}
    KnownDatabase:
      type: object
      required: [tenant_id, identity]
      properties:
        tenant_id: {type: [string, 'null'], description: '`null` for the global database.'}
        identity: {type: [string, 'null'], description: 'A UUID. `null` until it is recorded.'}
    DatabaseChoice:
      type: object
      additionalProperties: false
      properties:
        tenant_id: {type: [string, 'null'], example: acme, description: 'The tenant whose own database it is. Default: the global database.'}
    MoveTarget:
      type: object
      additionalProperties: false
      required: [dsn]
      properties:
        dsn: {type: [string, 'null'], description: 'The connection string of the new database. `null` is the global database.'}
    TenantMove:
      type: object
      required: [phase, reason, rows, total_rows]
      properties:
        phase: {type: [string, 'null'], description: '`copying`, `switched`, `undoing` or `failed`. `null` after a success, and without a move.'}
        reason: {type: [string, 'null'], description: Why the move was given up.}
        rows: {type: integer, minimum: 0, description: 'The rows that were copied, or deleted after the switch.'}
        total_rows: {type: integer, minimum: 0, description: The rows that the tenant had when the copy began.}
    TenantRestore:
      type: object
      additionalProperties: false
      required: [image, made_at, last_change, key_ids, replace, dry_run]
      properties:
        image:
          type: object
          description: The tenant as a snapshot has it.
          example:
            tenant:
              slug: globex
              name: Globex
              status: active
              settings: {issuerMode: global, discoveryEndpoints: global, signingAlgs: [EdDSA]}
              revision: 1
              created_at: '2026-01-31T12:00:00.000Z'
              updated_at: '2026-01-31T12:00:00.000Z'
            clients: []
            scopes: {scopes: [], revision: 1}
            keys: []
        made_at: {$ref: '#/components/schemas/Time'}
        last_change: {type: integer, minimum: 0, description: The number of the last change that the backup has.}
        key_ids:
          type: array
          description: The ids of the master keys that the users' rows need.
          items: {type: string}
        replace: {type: boolean, description: Allows the restore although the tenant exists.}
        dry_run: {type: boolean, description: Only checks the restore.}
    RestoredTenant:
      type: object
      required: [revision, notes]
      properties:
        revision: {type: integer, minimum: 1}
        notes:
          type: array
          description: The secrets that do not come back, because they were replaced after the backup.
          items: {type: string}
