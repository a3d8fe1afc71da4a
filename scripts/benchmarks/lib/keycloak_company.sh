# shellcheck shell=bash
# shellcheck disable=SC2034,SC2154 # it shares variables with company.sh and keycloak-server
# The company of company.sh as the realm `bench` of the Keycloak at keycloak_url. Needs company.sh.

KEYCLOAK_PATHS=(/realms/bench/protocol/openid-connect/{auth,token,token/introspect,userinfo})

keycloak_sql() { company_sql -d keycloak "$@"; }

# keycloak_admin METHOD PATH BODY. An administrator's token lasts only a minute.
keycloak_admin() {
  local token
  token=$(curl -sSf -m 120 "$keycloak_url/realms/master/protocol/openid-connect/token" \
    -d 'grant_type=password&client_id=admin-cli&username=admin&password=admin' | jq -r .access_token)
  curl -sS --fail-with-body -m 300 -X "$1" -H "Authorization: Bearer $token" -H 'Content-Type: application/json' \
    "$keycloak_url/admin/realms$2" -d "$3" >&2
}

# keycloak_realm SECRET: with one user, who is in no group, and the cheapest password hash. Tokens and sessions last for the whole run.
# Keycloak restricts an application by a step of the login flow. It introspects a token only for a client in its audience.
keycloak_realm() {
  jq -nc --arg secret "$1" --arg password "$company_password" '
    def step($name; $requirement): {authenticator: $name, $requirement};
    def subflow($alias; $requirement): {flowAlias: $alias, authenticatorFlow: true, $requirement};
    def flow($alias; $steps): {$alias, providerId: "basic-flow", topLevel: ($alias == "restricted"),
      authenticationExecutions: ($steps | to_entries | map(.value + {priority: .key}))};
    {
      realm: "bench", enabled: true, accessTokenLifespan: 7200, ssoSessionIdleTimeout: 7200,
      passwordPolicy: "hashAlgorithm(pbkdf2-sha256) and hashIterations(1)",
      roles: {realm: [{name: "staff"}]},
      groups: ([{name: "staff", realmRoles: ["staff"]}] + [{name: ('"$company_group_names"') | select(. != "staff")}]),
      users: [{username: "template", email: "template@example.com", firstName: "Ada", lastName: "Lovelace", enabled: true,
        realmRoles: ["default-roles-bench"], credentials: [{type: "password", value: $password}]}],
      clients: [
        {id: "web", clientId: "web", $secret, redirectUris: ["https://app.example.com/callback"], protocolMappers: [
          {name: "audience", protocol: "openid-connect", protocolMapper: "oidc-audience-mapper",
            config: {"included.client.audience": "web", "access.token.claim": "true", "introspection.token.claim": "true"}}]},
        {id: "service", clientId: "service", $secret, standardFlowEnabled: false, serviceAccountsEnabled: true}],
      browserFlow: "restricted",
      authenticationFlows: [
        flow("restricted"; [subflow("log in"; "REQUIRED"), subflow("refuse others"; "CONDITIONAL")]),
        flow("log in"; [step("auth-cookie"; "ALTERNATIVE"), step("auth-username-password-form"; "ALTERNATIVE")]),
        flow("refuse others"; [step("conditional-user-role"; "REQUIRED") + {authenticatorConfig: "not staff"},
          step("deny-access-authenticator"; "REQUIRED")])],
      authenticatorConfig: [{alias: "not staff", config: {condUserRole: "staff", negate: "true"}}]
    }'
}

# keycloak_company_create DIRECTORY USERS: the users are copies of one, as ours are. An import of them would take minutes.
keycloak_company_create() {
  mkdir -p "$1"
  cp "$HJ_HOME/web" "$1/web"
  cp "$HJ_HOME/web" "$1/service"
  keycloak_admin POST '' "$(keycloak_realm "$(<"$1/web")")"
  keycloak_sql <<SQL
CREATE TEMP TABLE template AS SELECT * FROM user_entity WHERE username = 'template';
CREATE TEMP TABLE copies AS SELECT n, md5(n::text)::uuid::text AS id, 'user' || n || '@example.com' AS email FROM generate_series(0, $2 - 1) AS n;
INSERT INTO user_entity (id, realm_id, username, email, email_constraint, email_verified, enabled, first_name, last_name, created_timestamp)
SELECT copies.id, realm_id, copies.email, copies.email, copies.email, true, true, 'Ada', 'Lovelace', created_timestamp FROM copies, template;
INSERT INTO credential (id, user_id, type, created_date, secret_data, credential_data, priority, version)
SELECT copies.id, copies.id, type, created_date, secret_data, credential_data, priority, version
FROM copies, credential WHERE user_id = (SELECT id FROM template);
INSERT INTO user_role_mapping (user_id, role_id) SELECT copies.id, role_id FROM copies, user_role_mapping WHERE user_id = (SELECT id FROM template);
INSERT INTO user_group_membership (user_id, group_id, membership_type)
SELECT copies.id, keycloak_group.id, 'UNMANAGED' FROM copies, unnest($company_groups) AS name JOIN keycloak_group USING (name) ORDER BY name;
VACUUM ANALYZE user_entity, credential, user_role_mapping, user_group_membership;
SQL
}

# keycloak_extra_claims PUT|DELETE: the default scopes that put roles and origins into each token. Our tokens have neither.
keycloak_extra_claims() {
  local scope client
  for scope in $(keycloak_sql -c "SELECT client_scope.id FROM client_scope JOIN realm ON realm.id = realm_id
    WHERE realm.name = 'bench' AND client_scope.name IN ('roles', 'web-origins')"); do
    for client in web service; do keycloak_admin "$1" "/bench/clients/$client/default-client-scopes/$scope" '{}'; done
  done
}
