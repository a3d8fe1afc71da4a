name: service-name
settings:
  issuerMode: path
  discoveryEndpoints: tenant
  selfRegistration: true
  logins: {password: false, mailCode: true, signUpByCode: true, twoFactorRoles: ["sys:tenant-impersonator"]}
  organizations: {selfCreation: true, ownersMakeKeys: true, manageScope: true}
  apis:
    members:
      resource: {fromEnv: AUTH_URL, suffix: /api/members}
      scopes: ["members:read"]
      everybody: true
      clients: [web]
  webhooks:
    members:
      url: {fromEnv: AUTH_URL, suffix: /api/webhook}
      events: [user.*, organization.member_*]
      secret: {fromEnv: WEBHOOK_SECRET}
