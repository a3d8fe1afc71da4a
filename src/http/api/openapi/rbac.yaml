paths:
  /v1/admin/rbac/users/{user_id}/roles:
    parameters:
      - {$ref: '#/components/parameters/UserId'}
      - {$ref: '#/components/parameters/TenantIdOrOwn'}
    get:
      operationId: getUserRoles
      summary: List the roles of an account
      tags: [rbac]
      security: [{administrator: []}]
      x-codes: [tenant_not_found, user_not_found, tenant_db_missing, tenant_db_error]
      responses:
        200: {$ref: '#/components/responses/Roles'}
        default: {$ref: '#/components/responses/Problem'}
    post:
      operationId: changeUserRoles
      summary: Add and remove roles of an account
      tags: [rbac]
      description: >-
        An account can have 64 roles. A token has them in `roles` if its scope has `roles`. In a tenant in `ADMIN_TENANTS`,
        the role `sys:admin` makes the user an administrator, starting with the next token. Removing the role affects existing
        tokens at once. In all other tenants, adding or removing `sys:tenant-admin`, `sys:tenant-support` or
        `sys:tenant-auditor` takes effect at once. Other names that begin with `sys:` are refused (`reserved`).
      security: [{administrator: []}]
      x-codes: [tenant_not_found, user_not_found, upgrade_pending, tenant_db_missing, tenant_db_error]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/RoleChange'}
            example: {add: [editor], remove: [viewer]}
      responses:
        200: {$ref: '#/components/responses/Roles'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/admin/rbac/roles/{role}/perms:
    parameters:
      - name: role
        in: path
        required: true
        schema: {$ref: '#/components/schemas/Role'}
        example: editor
      - {$ref: '#/components/parameters/TenantIdOrOwn'}
    get:
      operationId: getRolePermissions
      summary: List the permissions of a role
      tags: [rbac]
      description: An unknown role has no permissions.
      security: [{administrator: []}]
      x-codes: [tenant_not_found, tenant_db_missing, tenant_db_error]
      responses:
        200: {$ref: '#/components/responses/Permissions'}
        default: {$ref: '#/components/responses/Problem'}
    post:
      operationId: changeRolePermissions
      summary: Add and remove permissions of a role
      tags: [rbac]
      description: >-
        A role can have 256 permissions. A token has the permissions of all roles of the account in `permissions`, if its scope has
        `permissions` and there are at most 256.
      security: [{administrator: []}]
      x-codes: [tenant_not_found, upgrade_pending, tenant_db_missing, tenant_db_error]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/PermissionChange'}
            example: {add: ['posts:write']}
      responses:
        200: {$ref: '#/components/responses/Permissions'}
        default: {$ref: '#/components/responses/Problem'}
components:
  responses:
    Roles:
      description: The roles of the account.
      content:
        application/json:
          schema: {$ref: '#/components/schemas/UserRoles'}
    Permissions:
      description: The permissions of the role.
      content:
        application/json:
          schema: {$ref: '#/components/schemas/RolePermissions'}
  schemas:
    Role:
      type: string
      description: >-
        A name that the tenant chooses to match its applications, such as `consoleAdmin` or `Domain Admins`. It has at most 64
        bytes. It cannot begin or end with a space. In a path it is percent-encoded.
      minLength: 1
      maxLength: 64
      pattern: '^[^,\s](?:[^,]*[^,\s])?$'
      example: editor
    Permission:
      type: string
      description: A name that the tenant chooses.
      pattern: '^[a-z0-9](?:[a-z0-9:_.-]{0,62}[a-z0-9])?$'
      example: posts:write
    RoleChange:
      type: object
      additionalProperties: false
      properties:
        add: {type: array, maxItems: 64, items: {$ref: '#/components/schemas/Role'}}
        remove: {type: array, maxItems: 64, items: {$ref: '#/components/schemas/Role'}}
    PermissionChange:
      type: object
      additionalProperties: false
      properties:
        add: {type: array, maxItems: 256, items: {$ref: '#/components/schemas/Permission'}}
        remove: {type: array, maxItems: 256, items: {$ref: '#/components/schemas/Permission'}}
    UserRoles:
      type: object
      required: [roles]
      properties:
        roles: {type: array, uniqueItems: true, items: {$ref: '#/components/schemas/Role'}}
    RolePermissions:
      type: object
      required: [permissions]
      properties:
        permissions: {type: array, uniqueItems: true, items: {$ref: '#/components/schemas/Permission'}}
