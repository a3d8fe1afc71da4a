paths:
  /v1/admin/ping:
    get:
      operationId: ping
      summary: Test an administrator's token
      tags: [tenants]
      security: [{administrator: []}]
      parameters:
        - {$ref: '#/components/parameters/Consistency'}
        - {$ref: '#/components/parameters/MinIndex'}
      responses:
        200:
          description: The node that answered, and the caller.
          headers: {X-Applied-Index: {$ref: '#/components/headers/AppliedIndex'}}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Ping'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/tenants:
    get:
      operationId: listTenants
      summary: List tenants
      tags: [tenants]
      security: [{administrator: []}]
      parameters:
        - name: q
          in: query
          description: Part of the slug or the name, in any case.
          schema: {type: string, maxLength: 200}
          example: ac
        - {$ref: '#/components/parameters/Limit'}
        - {$ref: '#/components/parameters/Cursor'}
        - {$ref: '#/components/parameters/Consistency'}
        - {$ref: '#/components/parameters/MinIndex'}
      responses:
        200:
          description: A page of tenants.
          headers: {X-Applied-Index: {$ref: '#/components/headers/AppliedIndex'}}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/TenantPage'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/tenants/{slug}:
    parameters:
      - {$ref: '#/components/parameters/Slug'}
    get:
      operationId: getTenant
      summary: Get a tenant
      tags: [tenants]
      security: [{administrator: []}]
      x-codes: [tenant_not_found]
      parameters:
        - {$ref: '#/components/parameters/Consistency'}
        - {$ref: '#/components/parameters/MinIndex'}
      responses:
        200: {$ref: '#/components/responses/Tenant'}
        default: {$ref: '#/components/responses/Problem'}
    put:
      operationId: putTenant
      summary: Create or change a tenant
      tags: [tenants]
      description: >-
        The body is a merge patch (RFC 7396): an absent field does not change, `null` resets a field to its default, and an
        array replaces the old one. The answer of a GET can be sent back. The first `issuerMode: path` also creates signing
        keys for the tenant. A tenant in `ADMIN_TENANTS` cannot be suspended, cannot use path mode and cannot have its own
        database (422 `admin_tenant`). `issuerOverride` cannot be another issuer of this installation (422 `reserved_issuer`).
        The host of `publicUrl` cannot be that of the installation (422 `reserved_domain`) or of another tenant (422 `domain_in_use`).
        The database of a new `userStore.dsn` must answer (`tenant_db_error`).
      security: [{administrator: []}]
      x-gated: true
      x-codes: [precondition_failed, limit_reached, upgrade_pending, tenant_db_error]
      parameters:
        - name: force
          in: query
          description: '`1`: accept a new `userStore.dsn` although its database does not answer, or lacks the users of the tenant.'
          schema: {type: string}
          example: '1'
        - {$ref: '#/components/parameters/IfMatch'}
        - {$ref: '#/components/parameters/IfNoneMatch'}
        - {$ref: '#/components/parameters/IdempotencyKey'}
        - {$ref: '#/components/parameters/LeaderRedirect'}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/TenantPatch'}
            example: {name: Acme, settings: {issuerMode: path, tokens: {accessTtlSeconds: 600}}}
      responses:
        200: {$ref: '#/components/responses/Tenant'}
        201: {$ref: '#/components/responses/Tenant'}
        307: {$ref: '#/components/responses/ToLeader'}
        409: {$ref: '#/components/responses/Conflict'}
        default: {$ref: '#/components/responses/Problem'}
    delete:
      operationId: deleteTenant
      summary: Delete a tenant
      tags: [tenants]
      description: >-
        This also deletes its clients, scopes and keys. The users stay in the database, but cannot log in. A later tenant with
        the same slug does not get them: they are deleted when it is first used. A tenant in `ADMIN_TENANTS` cannot be deleted
        (422 `admin_tenant`).
      security: [{administrator: []}]
      x-gated: true
      x-codes: [tenant_not_found, precondition_failed, upgrade_pending]
      parameters:
        - {$ref: '#/components/parameters/IfMatch'}
        - {$ref: '#/components/parameters/IdempotencyKey'}
        - {$ref: '#/components/parameters/LeaderRedirect'}
      responses:
        200: {$ref: '#/components/responses/CleanupPending'}
        204: {$ref: '#/components/responses/Written'}
        307: {$ref: '#/components/responses/ToLeader'}
        409: {$ref: '#/components/responses/Conflict'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/tenants/{slug}/user-store/test-connection:
    parameters:
      - {$ref: '#/components/parameters/Slug'}
    post:
      operationId: testUserStore
      summary: Test the tenant's own database
      tags: [tenants]
      description: The node that gets the request makes the test.
      security: [{administrator: []}]
      x-codes: [tenant_not_found, tenant_db_missing, tenant_db_error]
      responses:
        200:
          description: The database answers.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/UserStoreTest'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/tenants/{slug}/user-store/migrate:
    parameters:
      - {$ref: '#/components/parameters/Slug'}
    post:
      operationId: migrateUserStore
      summary: Migrate the tenant's own database
      tags: [tenants]
      security: [{administrator: []}]
      x-codes: [tenant_not_found, tenant_db_missing, tenant_db_error]
      responses:
        200:
          description: The database has all migrations.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/UserStoreMigration'}
        default: {$ref: '#/components/responses/Problem'}
components:
  responses:
    Tenant:
      description: The tenant; 201 if it is new.
      headers:
        ETag: {$ref: '#/components/headers/ETag'}
        X-Applied-Index: {$ref: '#/components/headers/AppliedIndex'}
        Idempotency-Replayed: {$ref: '#/components/headers/IdempotencyReplayed'}
      content:
        application/json:
          schema: {$ref: '#/components/schemas/Tenant'}
    Written:
      description: Done. There is no body.
      headers:
        X-Applied-Index: {$ref: '#/components/headers/AppliedIndex'}
        Idempotency-Replayed: {$ref: '#/components/headers/IdempotencyReplayed'}
    CleanupPending:
      description: >-
        The deletion is done, and all affected tokens are invalid. The user database did not answer; the leader deletes the
        rows there later.
      headers:
        X-Applied-Index: {$ref: '#/components/headers/AppliedIndex'}
        Idempotency-Replayed: {$ref: '#/components/headers/IdempotencyReplayed'}
      content:
        application/json:
          schema: {$ref: '#/components/schemas/CleanupPending'}
  schemas:
    Tenant:
      type: object
      description: A tenant. An answer shows only whether each secret is set.
      required: [slug, revision, created_at, updated_at]
      properties:
        slug: {$ref: '#/components/schemas/Slug'}
        revision: {type: integer, minimum: 1}
        created_at: {$ref: '#/components/schemas/Time'}
        updated_at: {$ref: '#/components/schemas/Time'}
    TenantPatch:
      type: object
      description: A merge patch of a tenant.
      properties:
        slug:
          type: string
          description: 'The name in the path, or absent. Another name is answered with 422 `mismatch`.'
          x-ignored: true
        revision: {$ref: '#/components/schemas/Ignored'}
        created_at: {$ref: '#/components/schemas/Ignored'}
        updated_at: {$ref: '#/components/schemas/Ignored'}
