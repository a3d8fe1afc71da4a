client_type: confidential
client_secret: {fromEnv: CLIENT_SECRET}
require_pkce: false
id_token_signed_response_alg: RS256
grant_types: [authorization_code, refresh_token]
scopes: [openid, profile, email, address, phone, offline_access]
redirect_uris: [{fromEnv: SUITE_CLIENT_URL, suffix: /callback}]
