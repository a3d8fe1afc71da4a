paths:
  /.well-known/openid-configuration:
    get:
      operationId: getOpenidConfiguration
      summary: Get the OpenID Connect metadata of the global issuer
      tags: [discovery]
      security: []
      parameters:
        - {$ref: '#/components/parameters/Consistency'}
        - {$ref: '#/components/parameters/MinIndex'}
      responses:
        200: {$ref: '#/components/responses/Discovery'}
        default: {$ref: '#/components/responses/Problem'}
  /.well-known/oauth-authorization-server:
    get:
      operationId: getAuthorizationServerMetadata
      summary: Get the OAuth metadata of the global issuer
      tags: [discovery]
      security: []
      parameters:
        - {$ref: '#/components/parameters/Consistency'}
        - {$ref: '#/components/parameters/MinIndex'}
      responses:
        200: {$ref: '#/components/responses/Discovery'}
        default: {$ref: '#/components/responses/Problem'}
  /.well-known/oauth-authorization-server/t/{slug}:
    get:
      operationId: getTenantAuthorizationServerMetadata
      summary: Get the OAuth metadata of a tenant in path mode
      tags: [discovery]
      description: 404 `issuer_mode_global` for a tenant that uses the global issuer.
      security: []
      x-codes: [tenant_not_found, issuer_mode_global]
      parameters:
        - {$ref: '#/components/parameters/Slug'}
        - {$ref: '#/components/parameters/Consistency'}
        - {$ref: '#/components/parameters/MinIndex'}
      responses:
        200: {$ref: '#/components/responses/Discovery'}
        default: {$ref: '#/components/responses/Problem'}
  /t/{slug}/.well-known/openid-configuration:
    get:
      operationId: getTenantOpenidConfiguration
      summary: Get the OpenID Connect metadata of a tenant in path mode
      tags: [discovery]
      description: 404 `issuer_mode_global` for a tenant that uses the global issuer.
      security: []
      x-codes: [tenant_not_found, issuer_mode_global]
      parameters:
        - {$ref: '#/components/parameters/Slug'}
        - {$ref: '#/components/parameters/Consistency'}
        - {$ref: '#/components/parameters/MinIndex'}
      responses:
        200: {$ref: '#/components/responses/Discovery'}
        default: {$ref: '#/components/responses/Problem'}
  /.well-known/jwks.json:
    get:
      operationId: getKeySet
      summary: Get the key set of the global issuer
      tags: [discovery]
      security: []
      parameters:
        - {$ref: '#/components/parameters/Consistency'}
        - {$ref: '#/components/parameters/MinIndex'}
      responses:
        200: {$ref: '#/components/responses/KeySet'}
        default: {$ref: '#/components/responses/Problem'}
  /.well-known/jwks/{file}:
    get:
      operationId: getTenantKeySet
      summary: Get the key set of a tenant
      tags: [discovery]
      description: A tenant with the global issuer has the global key set.
      security: []
      x-codes: [tenant_not_found]
      parameters:
        - name: file
          in: path
          required: true
          description: '`{slug}.json`. Other names are answered with 400 `invalid_slug`.'
          schema: {type: string, pattern: '^[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?\.json$'}
          example: acme.json
        - {$ref: '#/components/parameters/Consistency'}
        - {$ref: '#/components/parameters/MinIndex'}
      responses:
        200: {$ref: '#/components/responses/KeySet'}
        default: {$ref: '#/components/responses/Problem'}
  /.well-known/paserk.json:
    get:
      operationId: getPaserkSet
      summary: Get the PASETO keys of the global issuer
      tags: [discovery]
      security: []
      parameters:
        - {$ref: '#/components/parameters/Consistency'}
        - {$ref: '#/components/parameters/MinIndex'}
      responses:
        200: {$ref: '#/components/responses/PaserkSet'}
        default: {$ref: '#/components/responses/Problem'}
  /.well-known/paserk/{file}:
    get:
      operationId: getTenantPaserkSet
      summary: Get the PASETO keys of a tenant
      tags: [discovery]
      description: A tenant with the global issuer has the global key set.
      security: []
      x-codes: [tenant_not_found]
      parameters:
        - name: file
          in: path
          required: true
          description: '`{slug}.json`. Other names are answered with 400 `invalid_slug`.'
          schema: {type: string, pattern: '^[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?\.json$'}
          example: acme.json
        - {$ref: '#/components/parameters/Consistency'}
        - {$ref: '#/components/parameters/MinIndex'}
      responses:
        200: {$ref: '#/components/responses/PaserkSet'}
        default: {$ref: '#/components/responses/Problem'}
components:
  responses:
    Discovery:
      description: The metadata. All URLs come from `JWT_ISSUER`.
      headers: {X-Applied-Index: {$ref: '#/components/headers/AppliedIndex'}}
      content:
        application/json:
          schema: {$ref: '#/components/schemas/Discovery'}
    KeySet:
      description: The public keys for verifying tokens (RFC 7517).
      headers: {X-Applied-Index: {$ref: '#/components/headers/AppliedIndex'}}
      content:
        application/json:
          schema: {$ref: '#/components/schemas/KeySet'}
    PaserkSet:
      description: The public keys for verifying PASETO access tokens. A token's footer names the `kid`.
      headers: {X-Applied-Index: {$ref: '#/components/headers/AppliedIndex'}}
      content:
        application/json:
          schema: {$ref: '#/components/schemas/PaserkSet'}
  schemas:
    Discovery:
      type: object
      description: Provider metadata (OpenID Connect Discovery §3, RFC 8414 §2).
      required:
        - issuer
        - authorization_endpoint
        - token_endpoint
        - userinfo_endpoint
        - jwks_uri
        - revocation_endpoint
        - introspection_endpoint
        - end_session_endpoint
        - scopes_supported
        - id_token_signing_alg_values_supported
        - response_types_supported
        - response_modes_supported
        - grant_types_supported
        - subject_types_supported
        - acr_values_supported
        - token_endpoint_auth_methods_supported
        - token_endpoint_auth_signing_alg_values_supported
        - revocation_endpoint_auth_methods_supported
        - revocation_endpoint_auth_signing_alg_values_supported
        - introspection_endpoint_auth_methods_supported
        - introspection_endpoint_auth_signing_alg_values_supported
        - code_challenge_methods_supported
        - prompt_values_supported
        - claim_types_supported
        - claims_supported
        - ui_locales_supported
        - claims_parameter_supported
        - request_parameter_supported
        - request_uri_parameter_supported
        - authorization_response_iss_parameter_supported
        - backchannel_logout_supported
        - backchannel_logout_session_supported
      properties:
        issuer: {type: string, format: uri}
        authorization_endpoint: {type: string, format: uri}
        token_endpoint: {type: string, format: uri}
        device_authorization_endpoint: {type: string, format: uri}
        userinfo_endpoint: {type: string, format: uri}
        jwks_uri: {type: string, format: uri}
        revocation_endpoint: {type: string, format: uri}
        introspection_endpoint: {type: string, format: uri}
        end_session_endpoint: {type: string, format: uri}
        scopes_supported: {type: array, items: {$ref: '#/components/schemas/ScopeName'}}
        id_token_signing_alg_values_supported:
          type: array
          description: Algorithms for which there is a key.
          items: {$ref: '#/components/schemas/Alg'}
        response_types_supported: {type: array, items: {const: code}}
        response_modes_supported: {type: array, items: {enum: [query, form_post]}}
        grant_types_supported:
          type: array
          items: {enum: [authorization_code, refresh_token, client_credentials, 'urn:ietf:params:oauth:grant-type:device_code']}
        subject_types_supported: {type: array, items: {const: public}}
        acr_values_supported: {type: array, items: {enum: ['loa:1', 'loa:2']}}
        token_endpoint_auth_methods_supported: {type: array, items: {$ref: '#/components/schemas/AuthMethod'}}
        token_endpoint_auth_signing_alg_values_supported: {type: array, items: {$ref: '#/components/schemas/AssertionAlg'}}
        revocation_endpoint_auth_methods_supported: {type: array, items: {$ref: '#/components/schemas/AuthMethod'}}
        revocation_endpoint_auth_signing_alg_values_supported: {type: array, items: {$ref: '#/components/schemas/AssertionAlg'}}
        introspection_endpoint_auth_methods_supported: {type: array, items: {$ref: '#/components/schemas/AuthMethod'}}
        introspection_endpoint_auth_signing_alg_values_supported: {type: array, items: {$ref: '#/components/schemas/AssertionAlg'}}
        code_challenge_methods_supported: {type: array, items: {const: S256}}
        registration_endpoint: {type: string, format: uri, description: Present if an API of the tenant is open to agents.}
        client_id_metadata_document_supported: {type: boolean, description: Present if an API of the tenant is open to agents.}
        prompt_values_supported: {type: array, items: {enum: [none, login, consent, select_account, create]}}
        claim_types_supported: {type: array, items: {const: normal}}
        claims_supported: {type: array, items: {type: string}}
        ui_locales_supported: {type: array, items: {type: string}}
        claims_parameter_supported: {type: boolean}
        request_parameter_supported: {type: boolean}
        request_uri_parameter_supported: {type: boolean}
        authorization_response_iss_parameter_supported: {type: boolean}
        backchannel_logout_supported: {type: boolean}
        backchannel_logout_session_supported: {type: boolean}
    AssertionAlg:
      description: Algorithms for assertions of clients (`private_key_jwt`).
      enum: [EdDSA, Ed25519, ES256, RS256]
    KeySet:
      type: object
      required: [keys]
      properties:
        keys:
          type: array
          items: {$ref: '#/components/schemas/JsonWebKey'}
    PaserkSet:
      type: object
      required: [keys]
      properties:
        keys:
          type: array
          items: {$ref: '#/components/schemas/PaserkEntry'}
    PaserkEntry:
      type: object
      required: [kid, paserk]
      properties:
        kid: {$ref: '#/components/schemas/Kid'}
        paserk: {type: string, description: The public key as a PASERK of the type `k4.public`.}
    JsonWebKey:
      type: object
      required: [kty, kid, alg, use]
      properties:
        kty: {enum: [OKP, EC, RSA]}
        kid: {$ref: '#/components/schemas/Kid'}
        alg: {$ref: '#/components/schemas/Alg'}
        use: {const: sig}
        crv: {type: string}
        x: {type: string}
        y: {type: string}
        n: {type: string}
        e: {type: string}
