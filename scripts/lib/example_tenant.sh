# shellcheck shell=bash
# What the manual's pictures show of the tenant `crowd`, made by the command line and the API. Needs crowd.sh.

# The audit log names the subject of the token as the author of each change.
example_token() { hj 1 admin mint-token --sub admin@example.com --ttl 10m >"$HJ_HOME/token"; }

# in_crowd ARGUMENT…: a command of hellojohn for the tenant.
in_crowd() { HELLOJOHN_BEARER=$(<"$HJ_HOME/token") hj 1 "$@" --tenant crowd >/dev/null; }

crowd_settings() { admin /tenants/crowd -X PUT -d "{\"settings\": $1}" >/dev/null; }

# first_id LIST SEARCH: the id of the first match among the users or organizations.
first_id() { admin "/$1?tenant_id=crowd&search=$2" | jq -er '.items[0].id' || die "$2 is not among the $1"; }

# Nobody logs in at these providers, so their credentials are made up.
example_settings() {
  crowd_settings '{"selfRegistration": false, "passkeys": {}, "organizations": {"roles": {"billing": {}}},
    "branding": {"displayName": "Acme Cloud", "primaryColor": "#0f766e", "supportUrl": "https://acme.example/help"},
    "socialProviders": {
      "github": {"kind": "github", "clientId": "example", "clientSecret": "example"},
      "google": {"kind": "google", "clientId": "example", "clientSecret": "example"}}}'
}

# The ids app1 to app4 are those of crowd_history.
example_applications() {
  local group put=(admin clients put --scope openid --exclude-organization-accounts true
    --provider password --provider github --provider google)
  for group in engineering finance operations support; do in_crowd admin groups put "$group"; done
  in_crowd "${put[@]}" app1 --name Grafana --type confidential --redirect-uri https://grafana.example.com/login/generic_oauth \
    --access '{"allow": ["engineering", "operations"], "contact": "it@acme.example"}'
  in_crowd "${put[@]}" app2 --name Gitea --type confidential --redirect-uri https://git.example.com/user/oauth2/acme/callback
  in_crowd "${put[@]}" app3 --name kubectl --redirect-uri http://localhost:8000 --allow engineering
  in_crowd "${put[@]}" app4 --name Vault --type confidential --redirect-uri https://vault.example.com/oidc/callback --allow operations
}

# These names sort before those of crowd_fill.
example_users() {
  local user given family groups group
  while read -r given family groups; do
    user=${given,,}@example.com
    admin /users >/dev/null -d "{\"tenant_id\": \"crowd\", \"email\": \"$user\", \"email_verified\": true,
      \"given_name\": \"$given\", \"family_name\": \"$family\", \"password\": \"$CROWD_PASSWORD\"}"
    for group in $groups; do in_crowd admin groups add "$group" "$user"; done
  done <<'END'
Ann Lee engineering
Bob Stone engineering
Cy Diaz finance
Dan Novak engineering operations
Dora Moss support
Eve Costa engineering operations
Fay Wong operations
Finn Berg finance
END
}

example_organization() {
  local member
  in_crowd organizations create 'Globex Inc.' --slug globex
  for member in bob:owner cy:billing dan:member dora:member finn:member; do
    in_crowd organizations add globex "${member%:*}@example.com" --role "${member#*:}"
  done
}

# example_login USER CLIENT STATUS [PASSWORD]: a login that must get this HTTP status.
example_login() {
  local status
  status=$(curl -sS -m 60 -o /dev/null -w '%{http_code}' "$(node_url 1)/v1/auth/login" \
    -A 'Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0' \
    -d "{\"tenant_id\": \"crowd\", \"client_id\": \"$2\", \"email\": \"$1@example.com\", \"password\": \"${4:-$CROWD_PASSWORD}\"}")
  [[ $status == "$3" ]] || die "the login of $1 at $2 got $status instead of $3"
}

# Ann uses three applications, mistypes her password, and is refused at the fourth.
example_logins() {
  local user
  for user in bob dan eve fay; do example_login "$user" app1 200; done
  for user in ann cy dora finn; do example_login "$user" app2 200; done
  example_login ann app3 200
  example_login ann app1 401 'a wrong password'
  example_login ann app1 200
  example_login ann app4 403
}

example_mfa_rules() {
  crowd_settings '{"logins": {"twoFactorRoles": ["finance"]}}'
  in_crowd admin clients put app3 --two-factor-role operations
  in_crowd admin clients put app4 --require '{"level": "passkey", "maxAgeSeconds": 3600}'
}

example_tenant() {
  example_token
  example_settings
  example_applications
  example_users
  example_organization
  example_logins
  # The users have no second factor, so the rules come after their logins.
  example_mfa_rules
}
