# A client of its own, because the other plans fail when a logout token arrives.
client_type: confidential
client_secret: {fromEnv: CLIENT_SECRET}
require_pkce: false
id_token_signed_response_alg: RS256
grant_types: [authorization_code, refresh_token]
scopes: [openid, profile, email, address, phone, offline_access]
redirect_uris: [{fromEnv: SUITE_CLIENT_URL, suffix: /callback}]
post_logout_redirect_uris: [{fromEnv: SUITE_CLIENT_URL, suffix: /post_logout_redirect}]
backchannel_logout_uri: {fromEnv: SUITE_CLIENT_URL, suffix: /backchannel_logout}
