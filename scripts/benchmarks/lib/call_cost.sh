# shellcheck shell=bash
# The processor time that node 1 and PostgreSQL take for one call. Needs bench_cluster.sh.

# cost_turn NAME CALLS LEAST_BYTES H2LOAD_ARGUMENT…: records one turn. Errors of gRPC and inactive tokens have the status
# 200, so the mean body must also have LEAST_BYTES.
cost_turn() {
  local name=$1 calls=$2 report=$HJ_HOME/h2load node postgres postgres_pid bytes
  postgres_pid=$(head -n 1 "$(pg_directory)/data/postmaster.pid")
  node=$(ticks "$(node_pid 1)") postgres=$(ticks "$postgres_pid")
  timeout 300 h2load -n "$calls" "${@:4}" >"$report"
  node=$(($(ticks "$(node_pid 1)") - node)) postgres=$(($(ticks "$postgres_pid") - postgres))
  bytes=$(sed -n 's/.*(\([0-9]*\)) data.*/\1/p' "$report")
  if ! grep -q " $calls 2xx" "$report" || ((bytes < calls * $3)); then
    note "$name: calls failed: $(<"$report")"
    return 1
  fi
  quick || ((node > 0)) || die "$name: the node took no processor time"
  jq -nc --arg name "$name" "{\$name, node: ($node * 10000 / $calls), both: (($node + $postgres) * 10000 / $calls)}" >>"$HJ_HOME/turns"
}

# The median microseconds of each name, sorted by name.
cost_medians() {
  jq -s 'def median: sort[length / 2 | floor] | round;
    group_by(.name) | map({name: .[0].name, node: (map(.node) | median), both: (map(.both) | median)})' "$HJ_HOME/turns"
}

cost_rows() { cost_medians | jq -r '.[] | "| \(.name) | \(.node) | \(.both) |"'; }
