paths:
  /v1/admin/tenants/{slug}/clients:
    parameters:
      - {$ref: '#/components/parameters/Slug'}
    get:
      operationId: listClients
      summary: List the clients of a tenant
      tags: [clients]
      security: [{administrator: []}]
      x-codes: [tenant_not_found]
      parameters:
        - name: q
          in: query
          description: Part of the client_id or the name, in any case.
          schema: {type: string, maxLength: 200}
          example: we
        - {$ref: '#/components/parameters/Limit'}
        - {$ref: '#/components/parameters/Cursor'}
        - {$ref: '#/components/parameters/Consistency'}
        - {$ref: '#/components/parameters/MinIndex'}
      responses:
        200:
          description: A page of clients.
          headers: {X-Applied-Index: {$ref: '#/components/headers/AppliedIndex'}}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ClientPage'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/tenants/{slug}/clients/{client_id}:
    parameters:
      - {$ref: '#/components/parameters/Slug'}
      - {$ref: '#/components/parameters/ClientId'}
    get:
      operationId: getClient
      summary: Get a client
      tags: [clients]
      security: [{administrator: []}]
      x-codes: [tenant_not_found, client_not_found]
      parameters:
        - {$ref: '#/components/parameters/Consistency'}
        - {$ref: '#/components/parameters/MinIndex'}
      responses:
        200: {$ref: '#/components/responses/Client'}
        default: {$ref: '#/components/responses/Problem'}
    put:
      operationId: putClient
      summary: Create or change a client
      tags: [clients]
      description: >-
        The body is a merge patch (RFC 7396), as for tenants. When a client becomes `confidential`, this answer has its
        `client_secret`; no other answer shows it. Disabling a client ends its sessions.
      security: [{administrator: []}]
      x-gated: true
      x-codes: [tenant_not_found, precondition_failed, limit_reached, upgrade_pending]
      parameters:
        - {$ref: '#/components/parameters/IfMatch'}
        - {$ref: '#/components/parameters/IfNoneMatch'}
        - {$ref: '#/components/parameters/IdempotencyKey'}
        - {$ref: '#/components/parameters/LeaderRedirect'}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ClientPatch'}
            example: {name: Web, redirect_uris: ['https://app.example.com/callback'], scopes: [openid, profile]}
      responses:
        200: {$ref: '#/components/responses/Client'}
        201: {$ref: '#/components/responses/Client'}
        307: {$ref: '#/components/responses/ToLeader'}
        409: {$ref: '#/components/responses/Conflict'}
        default: {$ref: '#/components/responses/Problem'}
    delete:
      operationId: deleteClient
      summary: Delete a client
      tags: [clients]
      description: A client that an API names in `clients` is refused (`client_in_use`).
      security: [{administrator: []}]
      x-gated: true
      x-codes: [tenant_not_found, client_not_found, validation_failed, precondition_failed, upgrade_pending, tenant_db_missing, tenant_db_error]
      parameters:
        - name: soft
          in: query
          description: >-
            `true`: keep the client, and only revoke its refresh tokens. This cannot be combined with `Idempotency-Key`. The
            request is safe to repeat.
          schema: {type: boolean}
        - {$ref: '#/components/parameters/IfMatch'}
        - {$ref: '#/components/parameters/IdempotencyKey'}
        - {$ref: '#/components/parameters/LeaderRedirect'}
      responses:
        200: {$ref: '#/components/responses/CleanupPending'}
        204: {$ref: '#/components/responses/Written'}
        307: {$ref: '#/components/responses/ToLeader'}
        409: {$ref: '#/components/responses/Conflict'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/tenants/{slug}/clients/{client_id}/revoke:
    parameters:
      - {$ref: '#/components/parameters/Slug'}
      - {$ref: '#/components/parameters/ClientId'}
    post:
      operationId: revokeClientTokens
      summary: Revoke the refresh tokens of a client
      tags: [clients]
      description: This also revokes the tokens that the client got for itself. Every node accepts this request.
      security: [{administrator: []}]
      x-codes: [tenant_not_found, client_not_found, tenant_db_missing, tenant_db_error]
      responses:
        204: {$ref: '#/components/responses/Written'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/tenants/{slug}/clients/{client_id}/secret:
    parameters:
      - {$ref: '#/components/parameters/Slug'}
      - {$ref: '#/components/parameters/ClientId'}
    post:
      operationId: rotateClientSecret
      summary: Create a new secret for a confidential client
      tags: [clients]
      description: Only this answer shows the new `client_secret`. A secret that you supply is not shown.
      security: [{administrator: []}]
      x-gated: true
      x-codes: [tenant_not_found, client_not_found, precondition_failed, limit_reached, upgrade_pending]
      parameters:
        - {$ref: '#/components/parameters/IfMatch'}
        - {$ref: '#/components/parameters/IdempotencyKey'}
        - {$ref: '#/components/parameters/LeaderRedirect'}
      requestBody:
        content:
          application/json:
            schema: {$ref: '#/components/schemas/NewSecret'}
      responses:
        200: {$ref: '#/components/responses/Client'}
        307: {$ref: '#/components/responses/ToLeader'}
        409: {$ref: '#/components/responses/Conflict'}
        default: {$ref: '#/components/responses/Problem'}
components:
  responses:
    Client:
      description: The client; 201 if it is new.
      headers:
        ETag: {$ref: '#/components/headers/ETag'}
        X-Applied-Index: {$ref: '#/components/headers/AppliedIndex'}
        Idempotency-Replayed: {$ref: '#/components/headers/IdempotencyReplayed'}
      content:
        application/json:
          schema: {$ref: '#/components/schemas/OAuthClient'}
  schemas:
    NewSecret:
      type: object
      additionalProperties: false
      properties:
        overlapSeconds:
          type: integer
          minimum: 0
          maximum: 31536000
          default: 0
          description: How long the current secrets stay valid.
        client_secret: {$ref: '#/components/schemas/BroughtSecret'}
    BroughtSecret:
      type: [string, 'null']
      minLength: 32
      maxLength: 256
      writeOnly: true
      description: >-
        A secret from another system. It must be random, and consist of printable ASCII characters without spaces. By default,
        a new secret is generated and shown in the answer.
      example: 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08
    ClientJwk:
      type: object
      description: >-
        A public key. A validation error names the whole key, such as `jwks.keys[0]`. Private key fields are refused. Unknown
        fields are dropped.
      x-judged-together: true
      required: [kty]
      additionalProperties: true
      properties:
        kty: {enum: [RSA, EC, OKP]}
        kid: {type: string, minLength: 1, maxLength: 200, example: key-1}
        alg: {$ref: '#/components/schemas/Alg'}
        use: {enum: [sig], description: "Accepted in a request, and left out of answers."}
        crv: {enum: [P-256, Ed25519]}
        x: {type: string, example: 11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo}
        y: {type: string}
        n: {type: string, description: 2048 to 4096 bits.}
        e: {type: string, example: AQAB}
    ClientJwks:
      type: object
      description: >-
        Public keys (RFC 7517) of a client that authenticates with `private_key_jwt`, or of a workload issuer. A client
        with that method requires them. Other methods do not allow them.
      required: [keys]
      additionalProperties: false
      example: {keys: [{kty: OKP, crv: Ed25519, kid: key-1, x: 11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo}]}
      properties:
        keys: {type: array, minItems: 1, maxItems: 10, items: {$ref: '#/components/schemas/ClientJwk'}}
    OAuthClient:
      type: object
      description: A client.
      required: [id, client_id, secrets, version, revision, created_at, updated_at]
      properties:
        id: {$ref: '#/components/schemas/Id'}
        client_id: {$ref: '#/components/schemas/ClientId'}
        client_secret: {type: string, description: The new secret. It appears only in the answer to the request that created it.}
        secrets:
          type: array
          description: The valid secrets, without their values.
          maxItems: 5
          items:
            type: object
            required: [id, created_at]
            properties:
              id: {$ref: '#/components/schemas/Id'}
              created_at: {$ref: '#/components/schemas/Time'}
              expires_at: {$ref: '#/components/schemas/Time'}
        version: {type: integer, minimum: 1, description: Counts the changes of the client.}
        revision: {type: integer, minimum: 1}
        created_at: {$ref: '#/components/schemas/Time'}
        updated_at: {$ref: '#/components/schemas/Time'}
    ClientPatch:
      type: object
      description: A merge patch of a client.
      properties:
        client_id:
          type: string
          description: 'The name in the path, or absent. Another name is answered with 422 `mismatch`.'
          x-ignored: true
        client_secret: {$ref: '#/components/schemas/BroughtSecret'}
        id: {$ref: '#/components/schemas/Ignored'}
        version: {$ref: '#/components/schemas/Ignored'}
        secrets: {$ref: '#/components/schemas/Ignored'}
        revision: {$ref: '#/components/schemas/Ignored'}
        created_at: {$ref: '#/components/schemas/Ignored'}
        updated_at: {$ref: '#/components/schemas/Ignored'}
