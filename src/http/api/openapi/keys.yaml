paths:
  /v1/admin/keys:
    get:
      operationId: listGlobalKeys
      summary: List the signing keys of the global issuer
      tags: [keys]
      security: [{administrator: []}]
      parameters:
        - {$ref: '#/components/parameters/Consistency'}
        - {$ref: '#/components/parameters/MinIndex'}
      responses:
        200: {$ref: '#/components/responses/Keys'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/keys/reseal:
    post:
      operationId: resealSecrets
      summary: Encrypt the stored secrets with the primary master keys
      tags: [keys]
      description: >-
        One request works for about a second. Repeat it with `next_cursor` as `cursor`, until that is `null`. Every request can be
        repeated. All cluster members must run with the same primary master keys, and the leader needs the former keys as secondary keys.
      security: [{administrator: []}]
      x-gated: true
      x-codes: [master_keys_not_ready, upgrade_pending, tenant_db_error]
      parameters:
        - {$ref: '#/components/parameters/LeaderRedirect'}
      requestBody:
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ResealRequest'}
      responses:
        200:
          description: What this request did.
          headers:
            X-Applied-Index: {$ref: '#/components/headers/AppliedIndex'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ResealStep'}
        307: {$ref: '#/components/responses/ToLeader'}
        409: {$ref: '#/components/responses/Conflict'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/keys/rotate:
    post:
      operationId: rotateGlobalKeys
      summary: Rotate the signing key of the global issuer
      tags: [keys]
      description: >-
        The new key is published first. When all nodes that answer have it, it replaces the old one. During that time another rotation of
        the same algorithm is answered with 409 `rotation_pending`.
      security: [{administrator: []}]
      x-gated: true
      x-codes: [rotation_pending, limit_reached, upgrade_pending]
      parameters:
        - {$ref: '#/components/parameters/IdempotencyKey'}
        - {$ref: '#/components/parameters/LeaderRedirect'}
      requestBody:
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Rotation'}
      responses:
        200: {$ref: '#/components/responses/RotatedKey'}
        307: {$ref: '#/components/responses/ToLeader'}
        409: {$ref: '#/components/responses/Conflict'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/keys/import:
    post:
      operationId: importGlobalKey
      summary: Import a signing key for the global issuer
      tags: [keys]
      description: >-
        A rotation to the given key. Anyone with a copy of that key can administer the installation until the key is retired.
      security: [{administrator: []}]
      x-gated: true
      x-codes: [rotation_pending, limit_reached, upgrade_pending]
      parameters:
        - {$ref: '#/components/parameters/IdempotencyKey'}
        - {$ref: '#/components/parameters/LeaderRedirect'}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/KeyImport'}
      responses:
        200: {$ref: '#/components/responses/RotatedKey'}
        307: {$ref: '#/components/responses/ToLeader'}
        409: {$ref: '#/components/responses/Conflict'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/tenants/{slug}/keys:
    parameters:
      - {$ref: '#/components/parameters/Slug'}
    get:
      operationId: listTenantKeys
      summary: List the signing keys of a tenant
      tags: [keys]
      security: [{administrator: []}]
      x-codes: [tenant_not_found]
      parameters:
        - {$ref: '#/components/parameters/Consistency'}
        - {$ref: '#/components/parameters/MinIndex'}
      responses:
        200: {$ref: '#/components/responses/Keys'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/tenants/{slug}/keys/rotate:
    parameters:
      - {$ref: '#/components/parameters/Slug'}
    post:
      operationId: rotateTenantKeys
      summary: Rotate the signing key of a tenant
      tags: [keys]
      description: As for the global issuer. The tenant must use path mode (else 404 `issuer_mode_global`).
      security: [{administrator: []}]
      x-gated: true
      x-codes: [tenant_not_found, issuer_mode_global, rotation_pending, limit_reached, upgrade_pending]
      parameters:
        - {$ref: '#/components/parameters/IdempotencyKey'}
        - {$ref: '#/components/parameters/LeaderRedirect'}
      requestBody:
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Rotation'}
      responses:
        200: {$ref: '#/components/responses/RotatedKey'}
        307: {$ref: '#/components/responses/ToLeader'}
        409: {$ref: '#/components/responses/Conflict'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/tenants/{slug}/keys/import:
    parameters:
      - {$ref: '#/components/parameters/Slug'}
    post:
      operationId: importTenantKey
      summary: Import a signing key for a tenant
      tags: [keys]
      description: >-
        A rotation to the given key. The tenant must use path mode. A key that another issuer has is refused.
      security: [{administrator: []}]
      x-gated: true
      x-codes: [tenant_not_found, issuer_mode_global, rotation_pending, limit_reached, upgrade_pending]
      parameters:
        - {$ref: '#/components/parameters/IdempotencyKey'}
        - {$ref: '#/components/parameters/LeaderRedirect'}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/KeyImport'}
      responses:
        200: {$ref: '#/components/responses/RotatedKey'}
        307: {$ref: '#/components/responses/ToLeader'}
        409: {$ref: '#/components/responses/Conflict'}
        default: {$ref: '#/components/responses/Problem'}
components:
  responses:
    Keys:
      description: All keys. There is always one page.
      headers: {X-Applied-Index: {$ref: '#/components/headers/AppliedIndex'}}
      content:
        application/json:
          schema: {$ref: '#/components/schemas/SigningKeyPage'}
    RotatedKey:
      description: The new key, and the keys that it replaces.
      headers:
        X-Applied-Index: {$ref: '#/components/headers/AppliedIndex'}
        Idempotency-Replayed: {$ref: '#/components/headers/IdempotencyReplayed'}
      content:
        application/json:
          schema: {$ref: '#/components/schemas/RotatedKey'}
  schemas:
    ResealRequest:
      type: object
      additionalProperties: false
      properties:
        cursor: {type: [string, 'null'], example: WyJhIl0, description: The `next_cursor` of the previous response.}
        skip_unreadable: {type: boolean, default: false, description: Whether to leave values that no master key decrypts.}
    ResealStep:
      type: object
      required: [resealed, unreadable, next_cursor, backups]
      properties:
        resealed: {type: integer, minimum: 0, description: The number of values that were encrypted again.}
        unreadable: {type: integer, minimum: 0, description: The number of values that were left.}
        next_cursor: {type: [string, 'null'], description: '`null` when the reseal is finished.'}
        backups:
          type: array
          description: In the last response, the recorded backups that need a secondary key.
          items:
            type: object
            required: [made_at, place]
            properties:
              made_at: {type: string, format: date-time}
              place: {type: string}
    KeyState:
      enum: [next, active, retiring, retired]
      description: '`next`: published, not yet used for signing. `retiring`: still published. `retired`: no longer published.'
    Rotation:
      type: object
      additionalProperties: false
      properties:
        graceSeconds:
          type: [integer, 'null']
          minimum: 0
          maximum: 31536000
          description: >-
            How long the old key stays published. With 0, it is removed at once. The default is `KEY_ROTATION_GRACE_SECONDS`.
            Without that setting, the key stays until its tokens expire, or for 60 seconds if `activate` is `now`.
        prepublishSeconds:
          type: integer
          minimum: 0
          maximum: 31536000
          default: 0
          description: How long the new key is published before it is used for signing.
        activate:
          enum: [when_visible, now]
          default: when_visible
          description: '`now`: do not wait for the other nodes. For use after a key was stolen.'
        alg:
          anyOf: [{$ref: '#/components/schemas/Alg'}, {type: 'null'}]
          description: 'Default: every algorithm that the keys sign with. The answer is about the first.'
    KeyImport:
      type: object
      additionalProperties: false
      required: [key]
      properties:
        key:
          type: string
          example: MIIEvQIBADANBgkq...
          description: >-
            A private key, Ed25519 or RSA with 2048 to 4096 bits. Give PKCS#8 or PKCS#1 as PEM or Base64, or the text of a JWK.
        kid:
          anyOf: [{$ref: '#/components/schemas/Kid'}, {type: 'null'}]
          description: The id under which applications know the key. It is required unless the JWK has one.
        graceSeconds:
          type: [integer, 'null']
          minimum: 0
          description: How long the replaced key stays published, as in a rotation.
    SigningKey:
      type: object
      required: [kid, alg, state, public_jwk, not_before, created_at]
      properties:
        kid: {$ref: '#/components/schemas/Kid'}
        alg: {$ref: '#/components/schemas/Alg'}
        state: {$ref: '#/components/schemas/KeyState'}
        public_jwk: {$ref: '#/components/schemas/PublicKey'}
        not_before: {$ref: '#/components/schemas/Time'}
        retire_at: {$ref: '#/components/schemas/Time'}
        created_at: {$ref: '#/components/schemas/Time'}
    PublicKey:
      description: The public key (RFC 7517).
      oneOf:
        - type: object
          required: [kty, crv, x]
          properties: {kty: {const: OKP}, crv: {const: Ed25519}, x: {type: string}}
        - type: object
          required: [kty, crv, x, y]
          properties: {kty: {const: EC}, crv: {const: P-256}, x: {type: string}, y: {type: string}}
        - type: object
          required: [kty, n, e]
          properties: {kty: {const: RSA}, n: {type: string}, e: {type: string}}
    SigningKeyPage:
      type: object
      required: [items, next_cursor]
      properties:
        items: {type: array, items: {$ref: '#/components/schemas/SigningKey'}}
        next_cursor: {type: 'null'}
    RotatedKey:
      type: object
      required: [kid, alg, state, retiring]
      properties:
        kid: {$ref: '#/components/schemas/Kid'}
        alg: {$ref: '#/components/schemas/Alg'}
        state: {$ref: '#/components/schemas/KeyState'}
        retiring:
          type: array
          items: {$ref: '#/components/schemas/RetiringKey'}
    RetiringKey:
      type: object
      required: [kid, retire_at]
      properties:
        kid: {$ref: '#/components/schemas/Kid'}
        retire_at: {$ref: '#/components/schemas/MaybeTime'}
