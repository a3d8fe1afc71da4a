# shellcheck shell=bash
# shellcheck disable=SC2034,SC2154 # it shares variables with oidc.sh and the scripts that source it
# The load of a company: many users in five groups each, restricted clients, a token for each user, and events on.
# Needs oidc.sh. The credentials for a server are files in one directory, as company.py describes them.

company_users=10000
if quick; then company_users=12; fi
# The groups of user number n, for PostgreSQL.
company_groups="ARRAY['staff', 'level' || n % 5, 'site' || n % 10, 'team' || n % 50, 'project' || n % 100]"
# All of their names, for jq.
company_group_names='"staff", "level\(range(5))", "site\(range(10))", "team\(range(50))", "project\(range(100))"'
company_password='correct horse battery staple'
# The verifier and its challenge are from RFC 7636 appendix B.
authorize_query='redirect_uri=https://app.example.com/callback&response_type=code&scope=openid+profile+email'
authorize_query+='&code_challenge=E9Melhoa2OwvFrEMTJguCHaoeK1t8URWbuGJSstw-cM&code_challenge_method=S256'
code_body='grant_type=authorization_code&redirect_uri=https://app.example.com/callback'
code_body+='&code_verifier=dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk'

company_sql() { pg_as "$(pg_bin)/psql" -h "$(pg_directory)/run" -p "$HJ_PG_PORT" -U postgres -XqAt -v ON_ERROR_STOP=1 -d hellojohn "$@"; }

# create_client NAME FIELDS: a confidential client. Its secret goes into a file of its name.
create_client() { admin PUT "/clients/$1" "$(jq -c '. + {client_type: "confidential"}' <<<"$2")" | jq -r .client_secret >"$HJ_HOME/$1"; }

# company_create USERS CLIENT…: the accounts and their applications. The client web-eddsa signs its ID tokens with EdDSA.
company_create() {
  local client fields
  for client in "${@:2}"; do
    fields='"grant_types": ["authorization_code", "refresh_token"], "redirect_uris": ["https://app.example.com/callback"],
      "scopes": ["openid", "profile", "email", "offline_access"]'
    if [[ $client == web-eddsa ]]; then fields+=', "id_token_signed_response_alg": "EdDSA"'; fi
    create_client "$client" "{$fields}"
  done
  wait_for 60 curl -sSf -o /dev/null "$(node_url 1)/v1/auth/register" -d "$(jq -nc --arg client_id "$2" --arg password "$company_password" \
    '{tenant_id: "bench", $client_id, email: "template@example.com", $password}')" || die "no user can register at $(node_url 1)"
  company_sql <<SQL
-- Skips triggers and the checks of foreign keys.
SET session_replication_role = replica;
INSERT INTO users (tenant, id, email, email_key, password_hash, given_name, family_name, given_key, family_key, status,
    email_verified, created_at, updated_at)
SELECT tenant, md5(n::text)::uuid, 'user' || n || '@example.com', 'user' || n || '@example.com', password_hash,
    'Ada', 'Lovelace', 'ada', 'lovelace', 'active', true, created_at, updated_at
FROM generate_series(0, $1 - 1) AS n, users WHERE tenant = 'bench' AND email_key = 'template@example.com';
-- Groups are filled one after the other, so the rows of a user lie on different pages.
INSERT INTO user_roles (tenant, user_id, role, granted_at)
SELECT 'bench', md5(n::text)::uuid, role, now() FROM generate_series(0, $1 - 1) AS n, unnest($company_groups) AS role ORDER BY role;
VACUUM ANALYZE users, user_roles;
SQL
}

# company_restrict CLIENT…: declares the groups, lets only `staff` use the clients, and switches events on.
company_restrict() {
  local client
  admin PUT '' "$(jq -nc "[$company_group_names]"' |
    {settings: {groups: (map({(.): {}}) | add), events: {enabled: true}}}')" >/dev/null
  for client in "$@"; do admin PUT "/clients/$client" '{"access": {"allow": ["staff"]}}' >/dev/null; done
}

# company_age USERS: adds as many users of the aged fixture, with their sessions at the client `web` and their history.
company_age() {
  local client_uuid
  say "adding $1 aged users"
  client_uuid=$(company_sql -c "SELECT client_uuid FROM consents WHERE client_id = 'web' LIMIT 1")
  cat "$HJ_ROOT/tests/it/growth/aged_tenant.sql" - <<SQL | company_sql >/dev/null
BEGIN;
SELECT pg_temp.age_tenant('bench', $1, 'web', '$client_uuid');
-- Without the group, a job would end their sessions during the turns.
SET LOCAL session_replication_role = replica;
INSERT INTO user_roles (tenant, user_id, role, granted_at)
SELECT 'bench', pg_temp.aged_id('user', n), 'staff', now() FROM generate_series(1, $1) AS n;
COMMIT;
-- Autovacuum would write its WAL during a measurement.
VACUUM ANALYZE;
SQL
}

# company_log_in USERS CLIENT…: gives each user a browser session, and a consent and tokens at each client.
company_log_in() {
  say "logging $1 users in"
  company_act "$HJ_HOME" "$(node_url 1)" "${OUR_PATHS[@]}" log-in "$@"
}

# company_act DIRECTORY URL AUTHORIZE TOKEN INTROSPECTION USERINFO COMMAND ARGUMENT…: a command of company.py, or of
# the company_program that takes the same arguments.
company_act() {
  python3 -B "$HJ_ROOT/scripts/benchmarks/lib/${company_program:-company.py}" "$1" "$2$3?$authorize_query" "$2$4" "$2$6" \
    "$company_password" "$code_body" "${@:7}"
}

# basic DIRECTORY CLIENT: the header that authenticates the client.
basic() { printf 'Authorization: Basic %s' "$(printf '%s:%s' "$2" "$(<"$1/$2")" | base64 -w 0)"; }

# company_request WHAT DIRECTORY URL AUTHORIZE TOKEN INTROSPECTION USERINFO COMMAND…: runs the command with the URL, the header
# and the arguments of oidc.lua. The four paths are those of the server. WHAT can end in ", EdDSA".
company_request() {
  local what=$1 files=$2 authorize=$3$4 token=$3$5 introspection=$3$6 userinfo=$3$7 client=web
  shift 7
  if [[ $what == *', EdDSA' ]]; then client='web-eddsa'; fi
  case $what in
    introspection) "$@" "$introspection" "$(basic "$files" web)" BODIES "$files/access" 'token_type_hint=access_token&token=' ;;
    userinfo) "$@" "$userinfo" 'Accept: application/json' BEARERS "$files/access" ;;
    refresh*) "$@" "$token" "$(basic "$files" "$client")" REFRESH "$files/$client.refresh" "$connections" ;;
    'single sign-on'*)
      "$@" "$token" "$(basic "$files" "$client")" SIGN_ON "$files/cookies" "$connections" \
        "$authorize?client_id=$client&$authorize_query" "$code_body"
      ;;
  esac
}

OUR_PATHS=(/oauth2/authorize /oauth2/token /oauth2/introspect /userinfo)
