paths:
  /v1/me/picture:
    put:
      operationId: uploadMyPicture
      summary: Upload the caller's picture
      tags: [me]
      description: The body is a JPEG, PNG or WebP file of up to 10 MiB. The account's `picture` becomes the URL of a small copy.
      security: [{owner: []}]
      x-codes: [insufficient_scope, pictures_off, upgrade_pending, tenant_db_missing, tenant_db_error]
      requestBody:
        required: true
        content:
          application/octet-stream:
            schema: {type: string, format: binary}
      responses:
        200: {$ref: '#/components/responses/Me'}
        default: {$ref: '#/components/responses/Problem'}
    delete:
      operationId: deleteMyPicture
      summary: Remove the caller's picture
      tags: [me]
      security: [{owner: []}]
      x-codes: [insufficient_scope, tenant_db_missing, tenant_db_error]
      responses:
        204: {description: The account has no picture.}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/tenants/{slug}/user-store/logos:
    parameters:
      - {$ref: '#/components/parameters/Slug'}
    post:
      operationId: uploadLogo
      summary: Upload a logo
      tags: [tenants]
      description: The body is a JPEG, PNG or WebP file of up to 10 MiB. To show the logo, write its URL to `settings.branding.logoUrl`.
      security: [{administrator: []}]
      x-codes: [tenant_not_found, pictures_off, upgrade_pending, tenant_db_missing, tenant_db_error]
      requestBody:
        required: true
        content:
          application/octet-stream:
            schema: {type: string, format: binary}
      responses:
        201:
          description: The logo is stored.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/UploadedLogo'}
        default: {$ref: '#/components/responses/Problem'}
components:
  schemas:
    UploadedLogo:
      type: object
      required: [url]
      properties:
        url: {type: string, format: uri}
