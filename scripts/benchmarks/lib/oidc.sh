# shellcheck shell=bash
# What the benchmarks oidc, keycloak-server and release share: nodes with the tenant `bench`, and the checks of a turn. Needs size.sh and bench.sh.

connections=16 request_timeout=5s
if quick; then connections=2 request_timeout=60s; fi

# admin METHOD PATH BODY. It retries, because a busy machine causes refusals.
admin() {
  curl -sSf -m 60 --retry 30 --retry-all-errors --retry-delay 1 -X "$1" -H "Authorization: Bearer $(<"$HJ_HOME/token")" \
    "$(node_url "$(wait_for 60 cluster_leader)")/v1/admin/tenants/bench$2" -d "$3"
}

# start_with_tenant SETTING…: PostgreSQL and the nodes of HJ_HOME, with the cheapest password hash.
start_with_tenant() {
  local n
  cluster_certificates
  if [[ -e $HJ_HOME/patroni ]]; then
    cluster_configure ha
  else
    pg_start
    cluster_configure database
  fi
  hj 1 migrate >/dev/null
  for n in "${HJ_NODES[@]}"; do
    # The rate limits stay on, but all requests come from one IP address. A write that timed out would lose a client's secret.
    # The access tokens must last for the whole run.
    printf '%s\n' RATE_MAX_REQUESTS=10000000 RATE_LOGIN_LIMIT=1000000 CLUSTER_WRITE_TIMEOUT_MS=20000 JWT_ACCESS_TTL=1h \
      ARGON2_MEMORY_KIB=8 ARGON2_ITERATIONS=1 ARGON2_PARALLELISM=1 "$@" >>"$HJ_HOME/node$n.env"
    node_start "$n"
  done
  cluster_wait_ready
  # A node is ready a moment before its keys are on its disk.
  wait_for 60 size_token 1 2>/dev/null || die "no token for an administrator; the log of the node is in $HJ_HOME/logs"
  # The format decides which kind of refresh token a login gets.
  wait_for 60 has_newest_format || die "the new cluster did not raise its format"
  admin PUT '' '{}' >/dev/null
  admin PUT '/scopes?mode=merge' '{"scopes": [{"name": "api:read", "description": "The API"}]}' >/dev/null
}

# Autovacuum would do this in the middle of some turn. Until then PostgreSQL keeps the plans that it made for empty tables.
analyze() { pg_as "$(pg_bin)/vacuumdb" -h "$(pg_directory)/run" -p "$HJ_PG_PORT" -U postgres --all --analyze-only --quiet; }

# send_for SECONDS URL HEADER WHAT…: the load of oidc.lua; prints what came of it as JSON.
send_for() {
  local threads=1
  if [[ $4 == REFRESH || $4 == SIGN_ON ]]; then threads=$connections; fi
  wrk -t "$threads" -c "$connections" -d "${1}s" --timeout "$request_timeout" -s "$HJ_ROOT/scripts/benchmarks/lib/oidc.lua" -H "$3" "$2" -- "${@:4}" | tail -n 1
}

# time_turn SERVER PID COMMAND…: adds to the command's JSON the seconds of processor time that the process and PostgreSQL took meanwhile.
time_turn() {
  local postgres before after turn
  postgres=$(head -n 1 "$(pg_directory)/data/postmaster.pid")
  before="[$(ticks "$2"), $(ticks "$postgres")]"
  turn=$("${@:3}") || return
  after="[$(ticks "$2"), $(ticks "$postgres")]"
  jq -c --arg server "$1" --argjson before "$before" --argjson after "$after" \
    '. + {$server, cpu: (($after[0] - $before[0]) / 100), postgres: (($after[1] - $before[1]) / 100)}' <<<"$turn"
}

# sample URL HEADER WHAT…: one answer to what oidc.lua sends.
sample() {
  local code ask=(curl -sSf -m 60 -H "$2" "$1")
  case $3 in
    GET) "${ask[@]}" ;;
    POST) "${ask[@]}" -d "$4" ;;
    BEARERS) "${ask[@]}" -H "Authorization: Bearer $(head -n 1 "$4")" ;;
    BODIES) "${ask[@]}" -d "$5$(head -n 1 "$4")" ;;
    REFRESH) "${ask[@]}" -d "grant_type=refresh_token&refresh_token=$(head -n 1 "$4")" && sed -i 1d "$4" ;;
    SIGN_ON)
      code=$(curl -sSf -m 60 -o /dev/null -w '%{redirect_url}' -b "$(head -n 1 "$4")" "$6" | grep -o 'code=[^&]*')
      "${ask[@]}" -d "$7&$code"
      ;;
  esac
}

# work_of URL HEADER WHAT…: what an answer shows of the work behind it: the tokens with their algorithms, or what was found.
work_of() {
  sample "$@" | jq -r 'def alg: split(".")[0] | gsub("-"; "+") | gsub("_"; "/") | try (@base64d | fromjson.alg) catch "opaque";
    [(.access_token // empty | "access:\(alg)"), (.id_token // empty | "id:\(alg)"),
      (("refresh_token", "active", "email", "keys", "issuer") as $name | select(.[$name]) | $name)] | join(",")'
}

# check_plausible TURN: the server has answered, and took between a microsecond for each answer and all the time that the
# processors had. On the busy machine of a quick run, a turn can pass without an answer.
check_plausible() {
  quick || jq -e --argjson cores "$(nproc)" '.answers > 0 and .p50_ms > 0 and .cpu >= .answers / 1e6 and .cpu <= (.seconds + 2) * $cores' \
    <<<"$1" >/dev/null || die "the figures of a turn are not plausible: $1"
}

# Functions for jq. A turn of a quick run can take no measurable time.
# shellcheck disable=SC2034 # for the scripts that source this file
JQ_FIGURES='def median: sort | (.[(length - 1) / 2 | floor] + .[length / 2 | floor]) / 2;
  def ratio(one; other): if other > 0 then one / other else 0 end;
  def round2: . * 100 | round / 100;'
