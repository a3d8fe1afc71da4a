paths:
  /v1/admin/consents:
    get:
      operationId: listConsents
      summary: List the consents of a tenant
      tags: [consents]
      security: [{administrator: []}]
      x-codes: [tenant_not_found, client_not_found, tenant_db_missing, tenant_db_error]
      parameters:
        - {$ref: '#/components/parameters/TenantIdOrOwn'}
        - name: client_id
          in: query
          description: Only consents for this client, by its name or the UUID of its document.
          schema: {$ref: '#/components/schemas/ClientId'}
          example: web
        - {name: user_id, in: query, description: Only consents of this user., schema: {$ref: '#/components/schemas/Id'}}
        - {name: active_only, in: query, description: Leaves revoked consents out., schema: {type: boolean}}
        - {$ref: '#/components/parameters/Limit'}
        - {$ref: '#/components/parameters/Cursor'}
      responses:
        200: {$ref: '#/components/responses/Consents'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/consents/by-user/{user_id}:
    get:
      operationId: listUserConsents
      summary: List the consents of a user
      tags: [consents]
      security: [{administrator: []}]
      x-codes: [tenant_not_found, user_not_found, tenant_db_missing, tenant_db_error]
      parameters:
        - {$ref: '#/components/parameters/UserId'}
        - {$ref: '#/components/parameters/TenantIdOrOwn'}
        - {name: active_only, in: query, description: Leaves revoked consents out., schema: {type: boolean}}
        - {$ref: '#/components/parameters/Limit'}
        - {$ref: '#/components/parameters/Cursor'}
      responses:
        200: {$ref: '#/components/responses/Consents'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/consents/upsert:
    post:
      operationId: upsertConsent
      summary: Grant scopes on behalf of a user
      tags: [consents]
      description: >-
        Adds the scopes to the consent. A revoked consent is granted again with only these scopes. A scope that the client may not have is
        answered with 422 `not_allowed`.
      security: [{administrator: []}]
      x-codes: [tenant_not_found, user_not_found, client_not_found, tenant_db_missing, tenant_db_error]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ConsentInput'}
            example: {tenant_id: acme, user_id: 6f1c2a54-0000-4000-8000-000000000001, client_id: web, scopes: [openid]}
      responses:
        200:
          description: The consent after the change.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ConsentAnswer'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/consents/revoke:
    post:
      operationId: revokeConsent
      summary: Revoke a consent
      tags: [consents]
      description: This also ends the user's sessions at the client.
      security: [{administrator: []}]
      x-codes: [tenant_not_found, user_not_found, client_not_found, tenant_db_missing, tenant_db_error]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ConsentPair'}
            example: {tenant_id: acme, user_id: 6f1c2a54-0000-4000-8000-000000000001, client_id: web}
      responses:
        204: {$ref: '#/components/responses/Done'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/consents/{user_id}/{client_id}:
    delete:
      operationId: deleteConsent
      summary: Delete a consent
      tags: [consents]
      security: [{administrator: []}]
      x-codes: [tenant_not_found, user_not_found, client_not_found, tenant_db_missing, tenant_db_error]
      parameters:
        - {$ref: '#/components/parameters/UserId'}
        - {$ref: '#/components/parameters/ClientId'}
        - {$ref: '#/components/parameters/TenantIdOrOwn'}
      responses:
        204: {$ref: '#/components/responses/Done'}
        default: {$ref: '#/components/responses/Problem'}
components:
  responses:
    Consents:
      description: A page of consents, with revoked ones.
      content:
        application/json:
          schema: {$ref: '#/components/schemas/ConsentPage'}
  schemas:
    Consent:
      type: object
      required: [user_id, client_id, scopes, granted_at, updated_at, revoked_at]
      properties:
        user_id: {$ref: '#/components/schemas/Id'}
        client_id: {$ref: '#/components/schemas/ClientId'}
        scopes: {type: array, uniqueItems: true, items: {$ref: '#/components/schemas/ScopeName'}}
        granted_at: {$ref: '#/components/schemas/Time'}
        updated_at: {$ref: '#/components/schemas/Time'}
        revoked_at: {$ref: '#/components/schemas/MaybeTime'}
    ConsentPair:
      type: object
      required: [user_id, client_id]
      additionalProperties: false
      properties:
        tenant_id: {anyOf: [{$ref: '#/components/schemas/Slug'}, {type: 'null'}]}
        user_id: {$ref: '#/components/schemas/Id'}
        client_id: {$ref: '#/components/schemas/ClientId'}
    ConsentInput:
      type: object
      required: [user_id, client_id, scopes]
      additionalProperties: false
      properties:
        tenant_id: {anyOf: [{$ref: '#/components/schemas/Slug'}, {type: 'null'}]}
        user_id: {$ref: '#/components/schemas/Id'}
        client_id: {$ref: '#/components/schemas/ClientId'}
        scopes: {type: array, minItems: 1, maxItems: 256, items: {$ref: '#/components/schemas/ScopeName'}}
    ConsentAnswer:
      type: object
      required: [consent]
      properties:
        consent: {$ref: '#/components/schemas/Consent'}
    ConsentPage:
      type: object
      required: [items, next_cursor]
      properties:
        items: {type: array, maxItems: 200, items: {$ref: '#/components/schemas/Consent'}}
        next_cursor: {$ref: '#/components/schemas/NextCursor'}
