# shellcheck shell=bash
# A cluster whose tenant `crowd` has a month of history, and a session in its console. Needs size.sh and crowd.sh.

# console_cluster_up SETTING…: statistics leave out events from before a tenant's creation. So the cluster first runs with a
# clock that is 31 days behind, to create the tenant.
console_cluster_up() {
  local n library='/usr/lib/*/faketime/libfaketime.so.1'
  compgen -G "$library" >/dev/null || apt_install libfaketime
  "$HJ_ROOT/scripts/setup" nodes
  find_or_build
  mkdir -p "$HJ_HOME"
  printf '#!/usr/bin/env bash\nLD_PRELOAD=%q FAKETIME=-31d FAKETIME_DONT_FAKE_MONOTONIC=1 exec %q "$@"\n' \
    "$(compgen -G "$library" | head -n 1)" "$HJ_BIN" >"$HJ_HOME/last-month"
  HJ_BIN=$HJ_HOME/last-month
  chmod +x "$HJ_BIN"
  cluster_certificates
  cluster_configure no-database
  for n in "${HJ_NODES[@]}"; do node_start "$n"; done
  cluster_wait_ready
  wait_for 60 size_token 1 || die "node1 has no signing key"
  admin /tenants/crowd -X PUT -d '{"name": "Acme"}' >/dev/null
  nodes_stop "${HJ_NODES[@]}"
  # On a busy machine its seeding can time out.
  wait_for 60 "$HJ_ROOT/scripts/up" RATE_ENABLED=0 "$@" >/dev/null
  HJ_BIN=$HJ_HOME/bin/hellojohn
  size_token 1
  admin /users -d '{"tenant_id": "crowd", "email": "template@example.com"}' >/dev/null
}

# without_indexes TABLE: runs the SQL of the standard input, and builds the table's indexes afterwards.
without_indexes() {
  {
    cat <<'SQL'
SET maintenance_work_mem = '1GB';
BEGIN;
CREATE TEMPORARY TABLE indexes AS
SELECT coalesce('ALTER TABLE ' || :'table' || ' DROP CONSTRAINT ' || conname, 'DROP INDEX ' || indexrelid::regclass) AS removal,
    coalesce('ALTER TABLE ' || :'table' || ' ADD CONSTRAINT ' || conname || ' ' || pg_get_constraintdef(c.oid), pg_get_indexdef(indexrelid)) AS creation
FROM pg_index LEFT JOIN pg_constraint c ON conindid = indexrelid WHERE indrelid = :'table'::regclass;
SELECT removal FROM indexes \gexec
SQL
    cat
    printf '%s\n' 'SELECT creation FROM indexes \gexec' 'COMMIT;'
  } | psql -v table="$1" "${@:2}"
}

# crowd_history USERS EVENTS CLIENTS: logins to app1, app2, … in the last 30 days, for the users of crowd_fill. Weekends are
# quiet, and 6 % are refusals. Three of five users get a passkey, and one of ten joins the group `staff`.
crowd_history() {
  local began=$SECONDS
  say "making $2 events"
  without_indexes audit_events -v users="$1" -v events="$2" -v clients="$3" <<'SQL'
WITH weights AS (
    SELECT day, (60 + n + n * n % 17) * CASE WHEN date_part('isodow', day) > 5 THEN 0.3 ELSE 1 END AS weight
    FROM generate_series(0, 29) n, date_trunc('day', now() - (29 - n) * interval '24 hours', 'UTC') AS day
), days AS (
    SELECT day, least(now() - day, '24 hours') AS length, ceil(:events * weight / sum(weight) OVER ())::int AS events FROM weights
), logins AS (
    SELECT day + length * ((n - 1.0::float8) / events) AS at, md5(date_part('doy', day) || '/' || n) AS id, random() AS luck,
        '00000000-0000-4000-8000-' || lpad(to_hex(floor(random() * :users)::int), 12, '0') AS user_id
    FROM days, generate_series(1, events) n
)
INSERT INTO audit_events (tenant, at, id, action, outcome, reason, actor, target, client_id, request_id, ip)
SELECT 'crowd', at, id::uuid, 'user.login', CASE WHEN luck < 0.06 THEN 'refused' ELSE 'ok' END,
    CASE WHEN luck < 0.04 THEN 'wrong_password' WHEN luck < 0.053 THEN 'unknown_user' WHEN luck < 0.06 THEN 'not_allowed' END,
    'crowd/' || user_id, user_id, 'app' || 1 + floor(random() * random() * :clients), id, '203.0.113.1'
FROM logins;
SQL
  psql <<'SQL'
-- The rows are valid, so triggers and foreign keys need not check each of them.
SET session_replication_role = replica;
INSERT INTO passkeys (tenant, id, user_id, rp_id, public_key, sign_count, transports, name, address_verified, opened_alone, created_at)
SELECT tenant, uuid_send(id), id, 'localhost', '', 0, '{}', 'Phone', true, false, now() FROM users WHERE tenant = 'crowd' AND random() < 0.6;
INSERT INTO user_roles SELECT tenant, id, 'staff', now() FROM users WHERE tenant = 'crowd' AND random() < 0.1;
VACUUM ANALYZE;
CHECKPOINT;
SQL
  note "made in $((SECONDS - began)) s"
}

# crowd_divide: half of the users join the organization `large`, and the others one with five members. Another half joins the
# group `half`, and nine of a thousand the group `team`.
crowd_divide() {
  psql <<'SQL'
CREATE TEMPORARY TABLE members AS
SELECT id, CASE WHEN n % 2 = 1 THEN 'large' ELSE 'small-' || (n + 9) / 10 END AS slug, n
FROM (SELECT id, row_number() OVER (ORDER BY random()) AS n FROM users WHERE tenant = 'crowd') numbered;
INSERT INTO organizations (tenant, id, slug, name, name_key, is_active, custom, created_at, updated_at)
SELECT DISTINCT 'crowd', md5(slug)::uuid, slug, initcap(slug), slug, true, '{}'::jsonb, now(), now() FROM members;
SET session_replication_role = replica;
INSERT INTO organization_members (tenant, organization_id, user_id, roles, created_at)
SELECT 'crowd', md5(slug)::uuid, id, ARRAY[CASE WHEN n = 1 OR n % 10 = 2 THEN 'owner' ELSE 'member' END], now() FROM members ORDER BY id;
INSERT INTO user_roles SELECT tenant, id, 'half', now() FROM users WHERE tenant = 'crowd' AND random() < 0.5;
INSERT INTO user_roles SELECT tenant, id, 'team', now() FROM users WHERE tenant = 'crowd' AND random() < 0.009;
SQL
}

stats_are_fresh() { admin '/stats?tenant_id=crowd' | jq -e '.stale == false' >/dev/null; }

console_url() { echo "http://localhost:$(console_port "$1")"; }

# browse CURL_ARGUMENT…: a request of the administrator's browser. The answer goes to HJ_HOME/page.html.
browse() { curl -fsSL -b "$HJ_HOME/cookies" -c "$HJ_HOME/cookies" -o "$HJ_HOME/page.html" "$@"; }

page_has() { grep -q "$1" "$HJ_HOME/page.html"; }

# page_field NAME: the value of a hidden field of the last page.
page_field() { sed -nE "/name=\"$1\"/{s/.*name=\"$1\" value=\"([^\"]*)\".*/\\1/p;q}" "$HJ_HOME/page.html"; }

console_log_in() {
  local login
  login=$(browse -w '%{url_effective}' "$(console_url 1)/login?tenant=local")
  browse -H "Origin: $(node_url 1)" "$login" --data-urlencode "csrf_token=$(page_field csrf_token)" \
    -d email=admin@example.com --data-urlencode "password=$(admin_password)"
  browse "$(console_url 1)/login?tenant=local"
  page_has 'id="figures"' || die "the login to the console has failed"
}
