# shellcheck shell=bash
# `scripts/failover-drill --database`: starts the database hosts, runs the drill, and cleans up. Sourced after lib.sh.

# This directory is removed in the end, so it is never that of the user's own cluster.
export HJ_HOME=$HJ_ROOT/.local/database-drill HJ_DATABASE_BASE=17240
# shellcheck source=scripts/lib/patroni.sh
. "$HJ_ROOT/scripts/lib/patroni.sh"

database_drill_end() {
  local status=$? pid
  for pid in $(jobs -pr); do
    kill "$pid" 2>/dev/null || true
    wait_for 30 all_gone "$pid" || kill -KILL "$pid" 2>/dev/null || true
  done
  "$HJ_ROOT/scripts/database" down
  if ((status == 0)); then cluster_wipe; else note "the logs of the failed drill are in $HJ_HOME/nodes and $HJ_HOME/logs"; fi
  exit "$status"
}

database_drill() {
  local profile=dist defaults=(--svg "$HJ_ROOT/.local/database-failover.svg") options=() json=() dsn setting
  while (($#)); do
    case $1 in
      --database) ;;
      --quick) profile=dev defaults+=(--faults 'switchover,crash,lost-machine' --rounds 1 --rate 10 --absence 15 --cheap-hashes --busy-machine) ;;
      --cheap-hashes) options+=("$1") ;;
      --faults | --rounds | --rate | --svg) options+=("$1" "${2:?$1 needs a value}") && shift ;;
      --json) json=("$1" "${2:?--json needs a file}") && shift ;;
      *) die "unknown argument $1; see scripts/failover-drill --help" ;;
    esac
    shift
  done

  "$HJ_ROOT/scripts/setup" ha
  # Debian puts servers where only root looks.
  PATH=$PATH:/usr/sbin
  HJ_PROFILE=${HJ_PROFILE:-$profile} find_or_build
  find_or_build_drill

  # The lock of scripts/drill, whose nodes and proxy have the same ports.
  exec 7>"${TMPDIR:-/tmp}/hellojohn-drill.lock"
  flock -n 7 || die "another drill runs on this machine; wait for it, or end it"
  trap database_drill_end EXIT
  trap 'note "interrupted (SIGINT)"; exit 130' INT
  trap 'note "told to end (SIGTERM)"; exit 143' TERM

  "$HJ_ROOT/scripts/database" down
  cluster_wipe
  mkdir -p "$HJ_HOME"
  install -m 600 /dev/null "$HJ_HOME/dsn"
  dsn=$("$HJ_ROOT/scripts/database" up 7>&-)
  # `doctor` trusts this CA at Patroni too.
  echo "$dsn?sslmode=verify-full&sslrootcert=$("$HJ_ROOT/scripts/database" ca)" >"$HJ_HOME/dsn"
  for setting in $(patroni_node_settings); do options+=(--setting "$setting"); done
  say "starting the nodes and HAProxy"
  # In the background, so that a signal is heard at once. Servers must not hold the lock.
  "$HJ_DRILL" --bin "$HJ_BIN" --work "$HJ_HOME" --loopback "${json[@]}" database --script "$HJ_ROOT/scripts/database" \
    --dsn-file "$HJ_HOME/dsn" "${defaults[@]}" "${options[@]}" 7>&- </dev/null &
  wait $!
}
