paths:
  /v1/admin/tenants/{slug}/export:
    parameters:
      - {$ref: '#/components/parameters/Slug'}
    get:
      operationId: exportTenantFiles
      summary: Get a tenant's configuration without its defaults
      tags: [tenants]
      security: [{administrator: []}]
      x-codes: [tenant_not_found, tenant_db_missing, tenant_db_error]
      parameters:
        - {$ref: '#/components/parameters/Consistency'}
        - {$ref: '#/components/parameters/MinIndex'}
      responses:
        200:
          description: The configuration. Each stored secret is `true`.
          headers:
            X-Applied-Index: {$ref: '#/components/headers/AppliedIndex'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/TenantFiles'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/plan:
    post:
      operationId: planTenantFiles
      summary: Compare tenants with their configuration files
      tags: [tenants]
      description: Nothing is written. Mistakes in the files are listed in `problems`.
      security: [{administrator: []}]
      x-codes: [limit_reached, upgrade_pending, tenant_db_missing, tenant_db_error]
      parameters:
        - {$ref: '#/components/parameters/Consistency'}
        - {$ref: '#/components/parameters/MinIndex'}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/PlanRequest'}
            example: {tenants: {acme: {tenant: {name: Acme}}}}
      responses:
        200:
          description: A plan for each tenant, by slug.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/TenantPlans'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/tenants/{slug}/apply:
    parameters:
      - {$ref: '#/components/parameters/Slug'}
    post:
      operationId: applyTenantFiles
      summary: Create or change a tenant from its configuration files
      tags: [tenants]
      description: >-
        The tenant, its scopes and its clients change together or not at all, with the checks and rights of their PUTs. The
        permissions of roles follow in one transaction. If that fails, another apply completes them.
      security: [{administrator: []}]
      x-gated: true
      x-codes: [precondition_failed, limit_reached, upgrade_pending, tenant_db_missing, tenant_db_error]
      parameters:
        - {$ref: '#/components/parameters/IdempotencyKey'}
        - {$ref: '#/components/parameters/LeaderRedirect'}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ApplyRequest'}
      responses:
        204:
          description: The tenant is as its files say.
          headers:
            X-Applied-Index: {$ref: '#/components/headers/AppliedIndex'}
            Idempotency-Replayed: {$ref: '#/components/headers/IdempotencyReplayed'}
        307: {$ref: '#/components/responses/ToLeader'}
        409: {$ref: '#/components/responses/Conflict'}
        default: {$ref: '#/components/responses/Problem'}
components:
  schemas:
    TenantFiles:
      type: object
      description: >-
        A field that is left out has its default. A secret is its text, `true` for the stored one, or `false` for none. A
        secret that is left out stays.
      additionalProperties: false
      x-judged-together: true
      example: {tenant: {name: Acme}}
      properties:
        tenant: {type: object, additionalProperties: true, description: The fields of `TenantPatch`.}
        scopes:
          type: array
          description: The scopes that a new tenant lacks, or that differ.
          items: {type: object, additionalProperties: true}
        without_scopes: {type: array, items: {type: string}, description: The scopes of a new tenant that this one lacks.}
        clients:
          type: object
          description: The fields of `ClientPatch`, by client ID.
          additionalProperties: {type: object, additionalProperties: true}
        roles:
          type: object
          description: The permissions of each role.
          additionalProperties: {type: array, items: {type: string}}
    PlanRequest:
      type: object
      required: [tenants]
      additionalProperties: false
      properties:
        tenants:
          type: object
          description: The files by slug.
          maxProperties: 50
          additionalProperties: {$ref: '#/components/schemas/TenantFiles'}
        prune: {type: boolean, description: Whether to delete what the files lack.}
    ApplyRequest:
      type: object
      required: [files]
      additionalProperties: false
      properties:
        files: {$ref: '#/components/schemas/TenantFiles'}
        prune: {type: boolean, description: Whether to delete what the files lack.}
        version: {type: [string, 'null'], description: The `version` of the plan. The answer is 412 if the tenant has changed since.}
        message: {type: [string, 'null'], maxLength: 200, description: The `target` of the change `tenant.apply`.}
        mark: {type: boolean, description: Whether to set `settings.managedByFiles`.}
    TenantPlans:
      type: object
      required: [items]
      properties:
        items: {type: array, items: {$ref: '#/components/schemas/TenantPlan'}}
    TenantPlan:
      type: object
      required: [tenant_id, version, managed_by_files, changes, kept, problems]
      properties:
        tenant_id: {$ref: '#/components/schemas/Slug'}
        version: {type: string, description: Names the state that the plan was made for.}
        managed_by_files: {type: boolean}
        changes: {type: array, items: {$ref: '#/components/schemas/PlannedChange'}}
        kept: {type: array, items: {type: string}, description: What only `prune` deletes.}
        problems: {type: array, items: {$ref: '#/components/schemas/DocumentProblem'}}
    PlannedChange:
      type: object
      required: [document, fate, fields]
      properties:
        document: {type: string, description: '`tenant`, `scopes`, `roles` or `clients/ID`.'}
        fate: {type: string, description: '`created`, `changed` or `deleted`.'}
        fields: {type: array, items: {$ref: '#/components/schemas/PlannedField'}}
    PlannedField:
      type: object
      required: [path, before, after]
      properties:
        path: {type: array, items: {type: string}}
        before: {description: The present value; `null` if it is not set.}
        after: {description: The new value; `null` if it is not set.}
        secret: {type: boolean, description: Whether a value is or contains a secret. The text `changed` replaces the secret.}
    DocumentProblem:
      type: object
      required: [document, field, code, message]
      properties:
        document: {type: string}
        field: {type: string, description: Empty for the document as a whole.}
        code: {type: string}
        message: {type: string}
