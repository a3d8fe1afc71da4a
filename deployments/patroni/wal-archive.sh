# shellcheck shell=bash
# What archive-with-pgbackrest, base-backup and reinit-without-wal share. They run in PostgreSQL's data directory.

# The time that the archive gets for one file.
ARCHIVE_SECONDS=30

# run_pgbackrest LOCK CHECK ARGUMENT…: gives up with the status 124 when the time is over, or when the command CHECK fails.
# A process on a hung mount may outlive even SIGKILL. So nothing waits for its end, and LOCK keeps a second one from starting.
run_pgbackrest() {
  local pid deadline=$((SECONDS + ARCHIVE_SECONDS))
  "$2" || return 124
  # timeout makes a process group, and ends it even if this script is killed.
  timeout -s KILL $((ARCHIVE_SECONDS + 5)) flock -n -E 124 "$1" pgbackrest --stanza=hellojohn "${@:3}" </dev/null >&2 &
  pid=$!
  while kill -0 "$pid" 2>/dev/null; do
    if ((SECONDS >= deadline)) || ! "$2"; then
      disown "$pid"
      kill -KILL -- "-$pid" "$pid" 2>/dev/null
      return 124
    fi
    sleep 0.05
  done
  wait "$pid"
}

# Runs the SQL of the standard input at this machine's server. It waits for no standby.
run_sql() {
  local server
  mapfile -t server <postmaster.pid
  PGOPTIONS='-c synchronous_commit=local -c statement_timeout=3s' timeout 5 \
    psql -XAtqw -v ON_ERROR_STOP=1 -h "${server[4]}" -p "${server[3]}" -U postgres -d postgres
}

# set_mark NAME SECONDS_SINCE_1970: the nodes read the marks. None goes back in time.
set_mark() {
  run_sql <<END
SELECT format('ALTER DATABASE postgres SET hellojohn.$1 = %L', greatest($2, current_setting('hellojohn.$1', true)::bigint)) \\gexec
END
}

segment_bytes() { find pg_wal/ -maxdepth 1 -name '????????????????????????' -printf '%s\n' -quit; }

# segment_name TIMELINE NUMBER SEGMENT_BYTES: the file with this segment in the history of a timeline, which is given in hex.
segment_name() {
  local timeline=$((16#$1)) parent switched_at per_log=$((2 ** 32 / $3))
  if [[ -e pg_wal/$1.history ]]; then
    while read -r parent switched_at _; do
      if [[ $switched_at == */* ]] && ((($2 + 1) * $3 <= (16#${switched_at%/*} << 32) + 16#${switched_at#*/})); then
        timeline=$parent
        break
      fi
    done <"pg_wal/$1.history"
  fi
  printf '%08X%08X%08X\n' "$timeline" $(($2 / per_log)) $(($2 % per_log))
}
