# shellcheck shell=bash
# Many accounts in the tenant `crowd`, made in PostgreSQL itself. Sourced by the benchmarks that need them.

CROWD_PASSWORD='correct horse battery staple'
CROWD_LOGIN='{"tenant_id": "crowd", "client_id": "web", "email": "template@example.com", "password": "'$CROWD_PASSWORD'"}'

# admin PATH CURL_ARGUMENT…: a call of the administrators' API at the leader. The retries outlast an election.
admin() {
  curl -fsS -m 60 --retry 5 --retry-all-errors -H "Authorization: Bearer $(<"$HJ_HOME/token")" \
    "$(node_url "$(cluster_leader || echo 1)")/v1/admin$1" "${@:2}"
}

# Creates the tenant, its client `web` and the account template@example.com.
crowd_create() {
  admin /tenants/crowd -X PUT -d '{}' >/dev/null
  admin /tenants/crowd/clients/web -X PUT -d '{"scopes": ["openid", "profile", "email"]}' >/dev/null
  wait_for 30 curl -fsS -m 60 -o /dev/null "$(node_url 1)/v1/auth/register" -d "$CROWD_LOGIN" || die "no user can register at node1"
}

psql() {
  local directory bin
  directory=$(pg_directory)
  bin=$(pg_bin)
  pg_as "$bin/psql" -h "$directory/run" -p "$HJ_PG_PORT" -U postgres -X -q -t -A -v ON_ERROR_STOP=1 -d hellojohn "$@"
}

# crowd_fill N [--usernames | --real-names]: copies of the account template@example.com. One without a username gets it at its
# next login. The real names are those of the aged fixture.
crowd_fill() {
  local users=$1 began=$SECONDS more_columns='' more_values='' functions=/dev/null
  local names="(VALUES ('Given' || n % 1000, 'given' || n % 1000, 'Family' || n % 5000, 'family' || n % 5000))"
  case ${2:-} in
    --usernames) more_columns=', username' more_values=", 'user' || n" ;;
    --real-names) names='pg_temp.aged_names(n)' functions=$HJ_ROOT/tests/it/growth/aged_tenant.sql ;;
  esac
  say "making $users accounts"
  cat "$functions" - <<'SQL' | psql -v users="$users" -v names="$names" -v more_columns="$more_columns" -v more_values="$more_values"
-- With the hash of the one account that was made properly.
INSERT INTO users (tenant, id, email, email_key, password_hash, given_name, given_key, family_name, family_key, status,
    email_verified, created_at, updated_at, last_login_at :more_columns)
SELECT 'crowd', ('00000000-0000-4000-8000-' || lpad(to_hex(n), 12, '0'))::uuid, 'user' || n || '@example.com',
    'user' || n || '@example.com', t.password_hash, names.*, CASE WHEN n % 1000 = 999 THEN 'disabled' ELSE 'active' END, true,
    now(), now(), now() - random() ^ 4 * interval '45 days' :more_values
FROM generate_series(0, :users - 1) AS n, LATERAL :names names, users t
WHERE t.tenant = 'crowd' AND t.email_key = 'template@example.com';
VACUUM ANALYZE;
CHECKPOINT;
SQL
  note "made in $((SECONDS - began)) s; the database has $(psql -c "SELECT pg_size_pretty(pg_database_size('hellojohn'))")"
}
