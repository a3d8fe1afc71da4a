# shellcheck shell=bash
# shellcheck disable=SC2154 # it shares variables with oidc.sh
# What a refresh costs PostgreSQL in bytes. Needs company.sh, and an aged company in HJ_HOME.
#
# At full speed, many refreshes would share the image of one page. So the sessions refresh as they do with access tokens of
# 15 minutes and a checkpoint every five: a third of them once after each checkpoint.

# The aged tables hold about 100 refresh tokens and audit rows for each of these sessions.
paced_sessions=1500
if quick; then paced_sessions=3; fi

# refresh_next COUNT: refreshes the first COUNT sessions of the file `paced`, and puts them at its end.
refresh_next() {
  local responses=$HJ_HOME/responses
  rm -rf "$responses"
  mkdir "$responses"
  head -n "$1" "$HJ_HOME/paced" | jq -Rr --arg url "$(node_url 1)/oauth2/token" --arg header "$(basic "$HJ_HOME" web)" --arg to "$responses" '
    "next", "fail", "retry 5", "max-time 60", "url \($url | @json)", "header \($header | @json)",
    "data grant_type=refresh_token&refresh_token=\(.)", "output \("\($to)/\(input_line_number)" | @json)"' | sed 1d |
    curl --no-progress-meter --parallel --parallel-max "$connections" --fail-early --config - || die "a refresh failed"
  sed -i "1,$1d" "$HJ_HOME/paced"
  jq -er .refresh_token "$responses"/* >>"$HJ_HOME/paced"
}

# Takes the sessions out of the company's, and refreshes each once, because only the later refreshes are alike.
begin_paced_refreshes() {
  head -n "$paced_sessions" "$HJ_HOME/web.refresh" >"$HJ_HOME/paced"
  sed -i "1,${paced_sessions}d" "$HJ_HOME/web.refresh"
  refresh_next "$paced_sessions"
}

# stop_auditing_refreshes old|new: call it after all other work, because a change of the tenant starts jobs.
stop_auditing_refreshes() {
  local audit='{"refreshes": false}'
  if [[ $1 == new ]]; then audit='{"hourlyRefreshes": true}'; fi
  admin PUT '' "{\"settings\": {\"audit\": $audit}}" >/dev/null
  # The hour may have changed since the last refresh.
  refresh_next "$paced_sessions"
  wait_for_sweep
  company_sql -c VACUUM
}

has_cleared_successors() { [[ $(company_sql -c 'SELECT count(*) FROM refresh_tokens WHERE overlap_until IS NOT NULL') == 0 ]]; }

# A stored token's row is written once more after its overlap. That belongs to the refresh.
wait_for_sweep() {
  quick || wait_for 60 has_cleared_successors || die "the sweep has not cleared the successors of refresh tokens"
}

written_bytes() {
  company_sql <<'SQL'
SELECT json_build_object('wal', pg_current_wal_insert_lsn() - '0/0',
    'session_rows', (SELECT sum(pg_column_size(f.*)) FROM token_families f) + (SELECT sum(pg_column_size(t.*)) FROM refresh_tokens t),
    'session_files', pg_total_relation_size('token_families') + pg_total_relation_size('refresh_tokens'),
    'audit_files', pg_total_relation_size('audit_events'));
SQL
}

# Prints the bytes for one refresh after a checkpoint, as JSON.
measure_paced_refreshes() {
  local before count=$((paced_sessions / 3))
  wait_for_sweep
  company_sql -c CHECKPOINT
  before=$(written_bytes)
  refresh_next "$count"
  wait_for_sweep
  written_bytes | jq -c --argjson before "$before" --argjson count "$count" 'with_entries(.value = (.value - $before[.key]) / $count)'
}
