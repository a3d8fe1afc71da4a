# shellcheck shell=bash
# Functions that the scripts share: messages and waits; in lib/ packages, builds, PostgreSQL and a cluster of three local nodes.
#
# Sourced by scripts under `set -euo pipefail`, never run. A cluster lives in HJ_HOME and listens on HJ_HTTP_BASE+1..3 and HJ_RAFT_BASE+1..3, so a
# drill or a test can have one of its own beside the one that scripts/up made. Nothing here waits without a bound.

HJ_ROOT=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd -P)
HJ_HOME=${HJ_HOME:-$HJ_ROOT/.local}
HJ_HTTP_BASE=${HJ_HTTP_BASE:-8080}
HJ_RAFT_BASE=${HJ_RAFT_BASE:-8200}
HJ_PG_PORT=${HJ_PG_PORT:-54380}
HJ_NODES=(1 2 3)
# Seconds that three nodes may take until all of them are ready.
HJ_READY_SECONDS=${HJ_READY_SECONDS:-60}

# --- messages ---------------------------------------------------------------------------------------------------

say() { printf '==> %s\n' "$*" >&2; }
note() { printf '    %s\n' "$*" >&2; }
# What was not done and why. scripts/test repeats these lines at its end.
skip() {
  printf 'SKIPPED: %s\n' "$*" >&2
  if [[ -n ${HJ_SKIPS:-} ]]; then printf 'SKIPPED: %s\n' "$*" >>"$HJ_SKIPS"; fi
}
# Ends the script with the aims for speed or size that it has missed, one for each line of the standard input.
# scripts/release repeats these lines at its end, and goes on.
missed_aims() {
  tee -a "${HJ_MISSED_AIMS:-/dev/null}" | sed 's/^/MISSED AIM: /' >&2
  exit 3
}
die() {
  printf 'error: %s\n' "$*" >&2
  exit 1
}

# Prints the comment at the top of the running script.
show_help() { sed -n '2,/^set -euo/{/^#/{s/^# \{0,1\}//;p;}}' "$0"; }

have() { command -v "$1" >/dev/null 2>&1; }

# Milliseconds since the epoch.
now_ms() {
  local now=$EPOCHREALTIME
  echo $((${now/[.,]/} / 1000))
}

# What figures were measured on.
machine() {
  echo "$(nproc) CPUs ($(sed -n 's/^model name[[:space:]]*: //p' /proc/cpuinfo | head -n 1)), $(
    awk '/^MemTotal/ {printf "%.0f GiB", $2 / 1048576}' /proc/meminfo
  ), $(. /etc/os-release && echo "$PRETTY_NAME"), data on $(stat -f -c %T "$HJ_HOME")"
}

# wait_for SECONDS COMMAND…: polls until the command succeeds; false when the time is over.
wait_for() {
  local deadline=$((SECONDS + $1))
  shift
  until "$@"; do
    if ((SECONDS >= deadline)); then return 1; fi
    sleep 0.1
  done
}

# shellcheck source=scripts/lib/apt.sh
. "$HJ_ROOT/scripts/lib/apt.sh"
# shellcheck source=scripts/lib/tools.sh
. "$HJ_ROOT/scripts/lib/tools.sh"
# shellcheck source=scripts/lib/build.sh
. "$HJ_ROOT/scripts/lib/build.sh"
# shellcheck source=scripts/lib/dependency_cache.sh
. "$HJ_ROOT/scripts/lib/dependency_cache.sh"
# shellcheck source=scripts/lib/postgres.sh
. "$HJ_ROOT/scripts/lib/postgres.sh"
# shellcheck source=scripts/lib/cluster.sh
. "$HJ_ROOT/scripts/lib/cluster.sh"
