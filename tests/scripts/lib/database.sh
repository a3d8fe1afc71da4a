# shellcheck shell=bash
# What the tests of the database hosts share. Set HJ_DATABASE_BASE before you source it.

# shellcheck source=tests/scripts/lib/check.sh
. "$(dirname "${BASH_SOURCE[0]}")/check.sh"
export HJ_HOME=$work/home
# shellcheck source=scripts/lib/patroni.sh
. "$HJ_ROOT/scripts/lib/patroni.sh"
cd "$HJ_ROOT" || exit

end_database_test() {
  if (($?)); then tail -n 25 "$HJ_HOME"/logs/db?-patroni.log >&2 || true; fi
  jobs -p | xargs -r kill 2>/dev/null || true
  scripts/database down
  cluster_wipe
  rm -rf "$work"
}
trap end_database_test EXIT

sql() { scripts/database psql <<<"\\set QUIET on \\\\ \\pset tuples_only on \\\\ \\pset format unaligned \\\\ $1"; }
is_true() { [[ $(sql "SELECT $1") == t ]]; }
is_not_primary() { local primary && primary=$(patroni_primary) && ((primary != $1)); }
commits() { timeout 3 scripts/database psql <<<"SELECT pg_logical_emit_message(true, 'test', '')" &>/dev/null; }
has_logged() { grep -q "$2" "$HJ_HOME/logs/db$1-patroni.log"; }

# write_segments COUNT
write_segments() {
  local n
  for ((n = 0; n < $1; n++)); do sql "SELECT pg_logical_emit_message(true, 'test', ''); SELECT pg_switch_wal()" >/dev/null; done
}

# commits_within SECONDS COMMAND…: counts from the start of the command of scripts/database.
commits_within() {
  local began=$SECONDS
  run 0 scripts/database "${@:2}"
  wait_for "$1" commits || true
  ((SECONDS - began < $1)) || die "no commit within $1 s after '${*:2}'"
  note "a commit succeeded $((SECONDS - began)) s after '${*:2}'"
}
