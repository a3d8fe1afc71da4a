paths:
  /v1/admin/explain:
    post:
      operationId: explain
      summary: Explain a token, a request id or an authorization request
      tags: [audit]
      description: >-
        Reports what the text is, whether it would be accepted now, and what to do. A token stays usable. The text is neither
        stored nor logged. Each node remembers its last 10,000 refusals until it restarts. A request id is looked up on all
        nodes. A caller with a tenant role sees the refusals of that tenant's OAuth clients, and of URLs below `/t/{slug}`.
      security: [{administrator: []}]
      x-codes: [invalid_slug, tenant_not_found, tenant_db_missing, tenant_db_error]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ExplainRequest'}
            example: {text: 0f9c6a3e5b0d4c7f8a1b2c3d4e5f6071}
      responses:
        200:
          description: The explanation. `summary`, `remedy` and `meaning` follow `Accept-Language`.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Explanation'}
        default: {$ref: '#/components/responses/Problem'}
components:
  schemas:
    ExplainRequest:
      type: object
      required: [text]
      additionalProperties: false
      properties:
        text:
          type: string
          maxLength: 32768
          example: 0f9c6a3e5b0d4c7f8a1b2c3d4e5f6071
          description: A token, a request id, or the URL of an authorization request, of its login page or of its answer.
    Explanation:
      type: object
      required: [kind, summary, verdict, reason, remedy, values, refusals, silent_nodes]
      properties:
        kind:
          type: string
          description: >-
            `access_token`, `id_token`, `refresh_token`, `authorization_code`, `other_token`, `jwt` (of another issuer or tenant),
            `request_id`, `authorization_request` or `authorization_response`. More may follow.
        summary: {type: string}
        verdict: {type: string, enum: [valid, refused, unknown]}
        reason: {type: [string, 'null'], description: 'Why it is refused, in English.'}
        remedy: {type: [string, 'null'], description: 'What to do, unless `reason` says it.'}
        values: {type: array, items: {$ref: '#/components/schemas/ExplainedValue'}}
        refusals: {type: array, items: {$ref: '#/components/schemas/RefusedRequest'}}
        silent_nodes: {type: array, items: {type: string}, description: The nodes that could not be asked.}
    ExplainedValue:
      type: object
      description: A claim or a parameter.
      required: [name, value, meaning]
      properties:
        name: {type: string}
        value: {type: string}
        meaning: {type: string, description: Empty for a name that hellojohn does not know.}
    RefusedRequest:
      type: object
      required: [node, at, request_id, route, tenant_id, client_id, status, code, detail, cause]
      properties:
        node: {type: string}
        at: {$ref: '#/components/schemas/Time'}
        request_id: {type: string}
        route: {type: string, example: POST /oauth2/token}
        tenant_id: {type: [string, 'null']}
        client_id: {type: [string, 'null']}
        status: {type: integer, description: The status that `code` has outside the OAuth endpoints.}
        code: {type: string, example: invalid_grant}
        detail: {type: string, description: The message that the caller received.}
        cause: {type: [string, 'null'], description: "The cause, which was written only to the log. A caller with a tenant role does not receive it for server errors."}
