# shellcheck shell=bash disable=SC2154 # scripts/test sets $work
# The steps of a run of the tests, in the foreground and in the background; sourced by scripts/test.

background=

# step NAME COMMAND…: runs it; goes on after a failure, so that one run shows everything.
step() {
  local name=$1 start=$SECONDS running=$work/step.$BASHPID
  shift
  say "$name"
  echo "$start $name" >"$running"
  if "$@"; then
    note "$name: ok ($((SECONDS - start)) s)"
  else
    echo "$name" >>"$work/failed"
    note "$name: FAILED ($((SECONDS - start)) s)"
  fi
  rm -f "$running"
}

# start_background COMMAND…: runs its steps on the processor time that the next steps leave, until finish_background.
# The next steps must not build, because cargo locks the target directory.
start_background() {
  : >"$work/background"
  # In a process group of its own, so that cargo can be ended with it.
  set -m
  (
    set +m
    renice -n 19 -p "$BASHPID" >/dev/null || true
    "$@"
  ) >>"$work/background" 2>&1 </dev/null &
  background=$!
  set +m
}

# Shows the output of the steps in the background, and waits for them.
finish_background() {
  tail -n +1 -f --pid "$background" "$work/background" >&2 &
  wait "$background" || echo "the steps in the background" >>"$work/failed"
  background=
  wait $!
}

# Names a long step every 30 s. It ends by itself with the script.
report_long_steps() {
  local running start name
  local -A reported=()
  while sleep 1 && [[ -d $work ]] && kill -0 $$ 2>/dev/null; do
    for running in "$work"/step.*; do
      if read -r start name 2>/dev/null <"$running" && ((SECONDS - ${reported[$name]:-$start} >= 30)); then
        note "$name: running ($((SECONDS - start)) s)"
        reported[$name]=$SECONDS
      fi
    done
  done
}
