# shellcheck shell=bash
# What the tests of the scripts share: scripts/lib.sh, a directory `work` that is removed at the end, and checks.

# shellcheck source=scripts/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../../scripts/lib.sh"

work=$(mktemp -d)
trap 'jobs -p | xargs -r kill 2>/dev/null || true; wait; rm -rf "$work"' EXIT

# run STATUS COMMAND…: the command must end so. Sets OUTPUT to all that it printed.
run() {
  local expected=$1 status=0
  shift
  OUTPUT=$("$@" 2>&1 </dev/null) || status=$?
  ((status == expected)) || die "$* ended with $status, not $expected: $OUTPUT"
}

printed() { [[ $OUTPUT == *"$1"* ]] || die "'$1' is not in: $OUTPUT"; }
not_printed() { [[ $OUTPUT != *"$1"* ]] || die "'$1' is in: $OUTPUT"; }
same() { [[ $1 == "$2" ]] || die "expected '$2', found '$1'"; }
ok() { note "ok  $*"; }
