paths:
  /v1/admin/tenants/{slug}/scopes:
    parameters:
      - {$ref: '#/components/parameters/Slug'}
    get:
      operationId: getScopes
      summary: Get the scopes of a tenant
      tags: [scopes]
      security: [{administrator: []}]
      x-codes: [tenant_not_found]
      parameters:
        - {$ref: '#/components/parameters/Consistency'}
        - {$ref: '#/components/parameters/MinIndex'}
      responses:
        200: {$ref: '#/components/responses/Scopes'}
        default: {$ref: '#/components/responses/Problem'}
    put:
      operationId: putScopes
      summary: Replace or extend the scopes of a tenant
      tags: [scopes]
      description: A scope cannot be removed while a client or a consent uses it (409 `scope_in_use`).
      security: [{administrator: []}]
      x-gated: true
      x-codes: [tenant_not_found, scope_in_use, precondition_failed, upgrade_pending, tenant_db_missing, tenant_db_error]
      parameters:
        - name: mode
          in: query
          description: '`replace` (default): the body has all scopes. `merge`: add or change the scopes in the body.'
          schema: {type: string, enum: [replace, merge]}
          example: merge
        - {$ref: '#/components/parameters/IfMatch'}
        - {$ref: '#/components/parameters/IdempotencyKey'}
        - {$ref: '#/components/parameters/LeaderRedirect'}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ScopeCatalogueInput'}
            example: {scopes: [{name: 'orders:read', description: See your orders, claims: []}]}
      responses:
        200: {$ref: '#/components/responses/Scopes'}
        307: {$ref: '#/components/responses/ToLeader'}
        409: {$ref: '#/components/responses/Conflict'}
        default: {$ref: '#/components/responses/Problem'}
components:
  responses:
    Scopes:
      description: The scopes.
      headers:
        ETag: {$ref: '#/components/headers/ETag'}
        X-Applied-Index: {$ref: '#/components/headers/AppliedIndex'}
        Idempotency-Replayed: {$ref: '#/components/headers/IdempotencyReplayed'}
      content:
        application/json:
          schema: {$ref: '#/components/schemas/ScopeCatalogue'}
  schemas:
    ScopeCatalogue:
      type: object
      required: [scopes]
      additionalProperties: false
      properties:
        scopes:
          type: array
          maxItems: 500
          items:
            type: object
            required: [name, description, claims]
            additionalProperties: false
            properties:
              name: {$ref: '#/components/schemas/ScopeName'}
              description: {type: string, maxLength: 200}
              claims: {type: array, maxItems: 100, uniqueItems: true, items: {type: string}}
              claim_sources: {$ref: '#/components/schemas/ClaimSources'}
    ScopeCatalogueInput:
      type: object
      required: [scopes]
      additionalProperties: false
      properties:
        scopes:
          type: array
          maxItems: 500
          items:
            type: object
            required: [name]
            additionalProperties: false
            properties:
              name: {$ref: '#/components/schemas/ScopeName'}
              description: {type: string, maxLength: 200, default: '', description: The text that users see on the consent page.}
              claims:
                description: Without it, a standard scope such as `email` has its standard claims, and any other has none.
                type: array
                maxItems: 100
                uniqueItems: true
                items: {type: string, minLength: 1, maxLength: 200, example: email}
              claim_sources: {$ref: '#/components/schemas/ClaimSources'}
    ClaimSources:
      type: object
      maxProperties: 100
      description: >-
        Claims that the scope adds to ID tokens, access tokens and userinfo, under names that applications expect. Each
        contains the user's `roles`, `groups`, `permissions`, or an attribute: `custom.NAME`. Claims with a fixed meaning, such as `sub`
        and `email`, cannot be among them.
      additionalProperties: {type: string, pattern: '^(roles|groups|permissions|keycloak\.(realm_access|resource_access|realm_roles|client_roles|group_paths|group_names)|custom\..+)$'}
      example: {groups: roles}
