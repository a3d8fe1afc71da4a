# shellcheck shell=bash
# The cluster of a benchmark that measures one build. Sourced after lib.sh.

# shellcheck source=scripts/benchmarks/lib/bench.sh
. "$HJ_ROOT/scripts/benchmarks/lib/bench.sh"
# shellcheck source=scripts/lib/size.sh
. "$HJ_ROOT/scripts/lib/size.sh"
# shellcheck source=scripts/lib/crowd.sh
. "$HJ_ROOT/scripts/lib/crowd.sh"

case ${1:-} in -h | --help) show_help && exit ;; esac
BENCH_COMMAND="scripts/bench ${0##*/}${*:+ $*}"
# shellcheck disable=SC2034 # for the scripts that source this file
CHEAP_HASHES=(ARGON2_MEMORY_KIB=8 ARGON2_ITERATIONS=1 ARGON2_PARALLELISM=1)
MISSED_AIMS=''
# A single node stays the leader however busy the machine is.
if quick; then HJ_NODES=(1); fi

# bench_begin PORT: takes an empty directory and the 20 ports from PORT, and cleans up at the script's end.
bench_begin() {
  export HJ_HOME=$HJ_ROOT/.local/bench-${0##*/} HJ_HTTP_BASE=$1 HJ_RAFT_BASE=$(($1 + 5)) HJ_PG_PORT=$(($1 + 10))
  export HJ_PROFILE=${HJ_PROFILE:-dist} LOG_LEVEL=warn
  # Linux shares the processors between sessions first. Nodes with machines of their own do not compete like that.
  export HJ_ONE_SESSION=1
  "$HJ_ROOT/scripts/setup" nodes
  trap bench_end EXIT
  trap 'exit 130' INT
  trap 'exit 143' TERM
  bench_reset
}

# bench_end [STATUS]
bench_end() {
  local status=${1:-$?} pid
  for pid in $(jobs -pr); do kill "$pid" 2>/dev/null || true; done
  cluster_stop
  if ((status == 0 || status == 3)); then cluster_wipe; else note "logs and data of the failed run are in $HJ_HOME"; fi
  exit "$status"
}

bench_reset() {
  cluster_stop
  cluster_wipe
  mkdir -p "$HJ_HOME"
  # A repeated write then succeeds at a node that has stopped leading.
  bench_set CLUSTER_WRITE_MODE=forward
  if quick; then
    bench_set CLUSTER_WRITE_TIMEOUT_MS=20000
    if ((${#HJ_NODES[@]} > 1)); then bench_set RAFT_ELECTION_MIN_MS=4000 RAFT_ELECTION_MAX_MS=4600; fi
  fi
}

# bench_set SETTING…: for all nodes, from the next cluster_configure on.
bench_set() { printf '%s\n' "$@" >>"$HJ_HOME/settings"; }

# bench_start SETTING…: starts PostgreSQL and the nodes, and waits until `admin` can write everything.
bench_start() {
  local n
  bench_set "$@"
  cluster_certificates
  pg_start
  cluster_configure database
  patiently hj 1 migrate >/dev/null
  for n in "${HJ_NODES[@]}"; do node_start "$n"; done
  cluster_wait_ready
  wait_for 60 size_token 1 || die "node1 has no signing key"
  wait_for 60 has_newest_format || die "the new cluster did not raise its format"
}

# patiently COMMAND…: a quick run repeats it until it succeeds, because a busy machine causes refusals and timeouts.
patiently() {
  if quick; then wait_for 60 "$@"; else "$@"; fi
}

# bench_section TITLE: the heading, the command, and the method from the standard input as one paragraph.
bench_section() {
  printf '## %s\n\n' "$1"
  echo "\`$BENCH_COMMAND\`. $(paste -sd' ')" | fold -s -w 125 | sed 's/ $//'
  echo
}

# record_miss MESSAGE: keeps a missed aim for report_misses.
record_miss() { MISSED_AIMS+=${MISSED_AIMS:+; }$1; }

report_misses() { [[ -z $MISSED_AIMS ]] || missed "$MISSED_AIMS"; }

# check_statuses FILE [STATUSES]: each run of `hellojohn-load users` in the file got 200, and otherwise only STATUSES.
check_statuses() {
  local allowed="200 ${2:-}" served=all
  # On a busy machine, a run of a second can get nothing but refusals and timeouts.
  if quick; then allowed+=' 503 0' served=any; fi
  jq -se --arg allowed "$allowed" "map(.statuses) | $served"'(has("200")) and all(keys - ($allowed / " ") == [])' "$1" >/dev/null ||
    die "requests failed: $(<"$1")"
}
