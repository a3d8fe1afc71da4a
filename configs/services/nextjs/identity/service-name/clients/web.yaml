name: service-name
client_type: confidential
client_secret: {fromEnv: AUTH_HELLOJOHN_SECRET}
redirect_uris: [{fromEnv: AUTH_URL, suffix: /api/auth/callback/hellojohn}]
post_logout_redirect_uris: [{fromEnv: AUTH_URL}]
initiate_login_uri: {fromEnv: AUTH_URL, suffix: /login}
scopes: [openid, email, organizations, "organizations:manage"]
organizations: required
claims: {plan: org_custom.plan, org_display_name: org_display_name}
resources: [{fromEnv: AUTH_URL, suffix: /api/members}]
api_key_max_days: 90
password_api: false
# Needed to list and switch organizations, and to skip the consent page.
first_party: true
# Auth.js cannot store a new refresh token while it renders a page.
rotate_refresh_tokens: false
# Users with the role sys:tenant-impersonator can open the product as a customer.
impersonation: true
