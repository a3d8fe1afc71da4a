paths:
  /v1/admin/tenants/{slug}/webhooks:
    parameters:
      - {$ref: '#/components/parameters/Slug'}
    get:
      operationId: listWebhooks
      summary: List the webhooks with their state and backlog
      tags: [webhooks]
      security: [{administrator: []}]
      x-codes: [tenant_not_found, tenant_db_error]
      responses:
        200:
          description: All webhooks, by name.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/WebhookStatusList'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/tenants/{slug}/webhooks/{name}/messages:
    parameters:
      - {$ref: '#/components/parameters/Slug'}
      - {$ref: '#/components/parameters/WebhookName'}
    get:
      operationId: listWebhookMessages
      summary: List a webhook's messages with their attempts
      tags: [webhooks]
      security: [{administrator: []}]
      x-codes: [tenant_not_found, webhook_not_found, tenant_db_error]
      parameters:
        - name: only
          in: query
          description: Lists only the messages that were tried and are not delivered.
          schema: {type: string, enum: [failing]}
          example: failing
        - {$ref: '#/components/parameters/Limit'}
        - {$ref: '#/components/parameters/Cursor'}
      responses:
        200:
          description: A page of messages, newest first.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/WebhookDeliveryPage'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/tenants/{slug}/webhooks/{name}/test:
    parameters:
      - {$ref: '#/components/parameters/Slug'}
      - {$ref: '#/components/parameters/WebhookName'}
    post:
      operationId: testWebhook
      summary: Send a test event
      tags: [webhooks]
      description: >-
        The event has the type `webhook.test`. A log collector receives the audit row of this request instead.
      security: [{administrator: []}]
      x-codes: [tenant_not_found, webhook_not_found, tenant_db_error]
      responses:
        200:
          description: The messages are sent in the background.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/WebhookQueued'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/tenants/{slug}/webhooks/{name}/resend:
    parameters:
      - {$ref: '#/components/parameters/Slug'}
      - {$ref: '#/components/parameters/WebhookName'}
    post:
      operationId: resendWebhookMessages
      summary: Send messages again
      tags: [webhooks]
      description: >-
        Without `id`, it queues up to 10,000 messages that have failed or wait for a retry. An unknown `id` queues none.
      security: [{administrator: []}]
      x-codes: [tenant_not_found, webhook_not_found, tenant_db_error]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/WebhookResend'}
            example: {}
      responses:
        200:
          description: The messages are sent in the background.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/WebhookQueued'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/tenants/{slug}/webhooks/{name}/enable:
    parameters:
      - {$ref: '#/components/parameters/Slug'}
      - {$ref: '#/components/parameters/WebhookName'}
    post:
      operationId: enableWebhook
      summary: Switch a webhook on again
      tags: [webhooks]
      description: >-
        The webhook receives its backlog, and the messages that have failed.
      security: [{administrator: []}]
      x-codes: [tenant_not_found, webhook_not_found, tenant_db_error]
      responses:
        200:
          description: The messages are sent in the background.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/WebhookQueued'}
        default: {$ref: '#/components/responses/Problem'}
components:
  parameters:
    WebhookName:
      name: name
      in: path
      required: true
      schema: {type: string, maxLength: 32}
      example: siem
  schemas:
    WebhookStatusList:
      type: object
      required: [items]
      properties:
        items: {type: array, items: {$ref: '#/components/schemas/WebhookStatus'}}
    WebhookStatus:
      type: object
      required: [name, url, kind, state, backlog, oldest_waiting_at, dropped, failing_since, disabled_reason]
      properties:
        name: {type: string}
        url: {type: string}
        kind: {$ref: '#/components/schemas/WebhookKind'}
        state: {type: string, enum: [active, failing, disabled]}
        backlog: {type: integer, description: The events or audit rows that wait.}
        oldest_waiting_at: {type: [string, 'null'], format: date-time}
        dropped: {type: integer, description: The events or audit rows that were lost because of `maxBacklog`.}
        failing_since: {type: [string, 'null'], format: date-time}
        disabled_reason: {type: [string, 'null'], description: '`gone` after the status 410, or `failing` after three days of failures.'}
    WebhookDeliveryPage:
      type: object
      required: [items, next_cursor]
      properties:
        items: {type: array, maxItems: 200, items: {$ref: '#/components/schemas/WebhookDelivery'}}
        next_cursor: {type: [string, 'null']}
    WebhookDelivery:
      type: object
      required: [id, type, size, state, created_at, next_attempt_at, attempts]
      properties:
        id: {$ref: '#/components/schemas/Id'}
        type: {type: string, description: "The event's type, or `audit`."}
        size: {type: integer, description: The events or audit rows in the message.}
        state: {type: string, enum: [waiting, delivered, failed]}
        created_at: {$ref: '#/components/schemas/Time'}
        next_attempt_at: {type: [string, 'null'], format: date-time}
        attempts: {type: array, maxItems: 20, description: The newest comes first., items: {$ref: '#/components/schemas/WebhookAttempt'}}
    WebhookAttempt:
      type: object
      required: [at, status, error]
      properties:
        at: {$ref: '#/components/schemas/Time'}
        status: {type: [integer, 'null'], description: The HTTP status of the answer.}
        error: {type: [string, 'null']}
    WebhookResend:
      type: object
      additionalProperties: false
      properties:
        id: {type: [string, 'null'], format: uuid, example: 6f1c2a54-0000-4000-8000-000000000001}
    WebhookQueued:
      type: object
      required: [queued]
      properties:
        queued: {type: integer, description: How many messages were queued.}
