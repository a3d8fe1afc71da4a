# shellcheck shell=bash disable=SC2154 # the variables are those of scripts/try-install
# The archive's Compose file with Docker Compose against podman: a login, and logins while the leader is killed and
# stopped; sourced by scripts/try-install.

# shellcheck source=scripts/lib/install/checks.sh
. "$HJ_ROOT/scripts/lib/install/checks.sh"
# shellcheck source=scripts/lib/install/podman.sh
. "$HJ_ROOT/scripts/lib/install/podman.sh"
# shellcheck source=scripts/lib/install/debian_root.sh
. "$HJ_ROOT/scripts/lib/install/debian_root.sh"
# shellcheck source=scripts/lib/install/stand_ins.sh
. "$HJ_ROOT/scripts/lib/install/stand_ins.sh"

login_connections=4

# Sets $compose_program. Debian 12 has version 1 only, which cannot read the file.
find_compose() {
  local tools=${CARGO_TARGET_DIR:-$HJ_ROOT/target}/try-install/compose
  compose_program=docker-compose
  if [[ $("$compose_program" version --short 2>/dev/null) == [2-9].* ]]; then return 0; fi
  # The build of conda-forge calls its version `dev`.
  compose_program=$tools/bin/docker-compose
  [[ ! -x $compose_program ]] || return 0
  have micromamba && quietly timeout 600 micromamba create -y -q -p "$tools" -c conda-forge docker-compose && return 0
  skip "install by compose: docker-compose 2 or newer is not on the PATH, and there is no micromamba to install it"
  return 1
}

# The project has a name of its own, so that its network is not that of somebody's trial.
compose() { DOCKER_HOST=unix://$podman_run/api timeout 300 "$compose_program" -p try-install "$@" </dev/null; }

run_health_checks() {
  local name
  while sleep 2; do
    for name in $(podman ps -q --filter health=starting); do podman healthcheck run "$name" || true; done
  done >/dev/null 2>&1
}

# ask_node NODE PATH
ask_node() { answers "http://$(inspect "try-install-$1-1" '(index .NetworkSettings.Networks "try-install_default").IPAddress'):8080$2"; }

find_leader() {
  for leader in node1 node2 node3; do
    if ask_node "$leader" '/readyz?role=leader'; then return 0; fi
  done
  return 1
}

logins_reach() { (($(wc -l <"$work/logins") >= $1)); }
more_logins() {
  wait_for 120 logins_reach $(($(wc -l <"$work/logins") + 100)) || die "fewer than 100 logins were answered in 120 s"
}

start_again() {
  quietly podman start "try-install-$1-1"
  wait_for 120 ask_node "$1" /readyz || die "$1 was not ready 120 s after its start"
  more_logins
}

# A login may fail only if it was under way at the kill. It must get a 502, or its client would repeat it.
judge_logins() {
  awk -v from="$1" -v to="$2" -v most="$login_connections" '
    $2 - $1 > slowest { slowest = $2 - $1 }
    $3 == 200 { next }
    $3 == 502 && $1 <= to && $2 >= from { in_flight++; next }
    { wrong++; if (wrong <= 10) printf "    status %d for a login that began %d ms after the kill\n", $3, $1 - from }
    END {
      printf "    %d logins: %d in flight at the kill got 502, %d others failed; the slowest took %d ms\n",
        NR, in_flight, wrong, slowest
      exit (wrong > 0 || in_flight > most)
    }' "$work/logins" >&2 || die "logins failed that were not in flight on the killed node"
}

lose_the_leader_under_logins() {
  local leader logins process from to began
  # It is counted at once, perhaps before the job has opened it.
  : >"$work/logins"
  python3 "$HJ_ROOT/scripts/lib/install/logins.py" "$HJ_INSTALL_PORT" "$work/login.json" "$login_connections" \
    >"$work/logins" &
  logins=$!
  more_logins

  wait_for 10 find_leader || die "no node leads"
  process=$(inspect "try-install-$leader-1" .State.Pid)
  from=$(now_ms)
  quietly podman kill "try-install-$leader-1"
  wait_for 10 all_gone "$process" || die "$leader runs 10 s after the kill"
  to=$(now_ms)
  more_logins
  note "killed the leader, $leader"
  start_again "$leader"

  wait_for 10 find_leader || die "no node leads after the kill"
  began=$SECONDS
  quietly compose stop "$leader"
  expect "the exit code after a stop" 0 "$(inspect "try-install-$leader-1" .State.ExitCode)"
  note "stopped the next leader, $leader, in $((SECONDS - began)) s with exit code 0"
  start_again "$leader"

  kill -TERM "$logins"
  wait "$logins"
  judge_logins "$from" "$to"
}

remove_compose() {
  local jobs
  mapfile -t jobs < <(jobs -p)
  kill "${jobs[@]}" 2>/dev/null || true
  podman_remove_all "$1"
}

# Makes the images, starts podman's API, and enters the archive's Compose directory.
prepare_compose() {
  make_stand_ins
  podman system service --time 0 "unix://$podman_run/api" 2>"$work/podman.log" &
  run_health_checks &
  wait_for 10 test -S "$podman_run/api" || die "podman's API did not start: $(tail -n 3 "$work/podman.log")"

  quietly podman load -i "$image_file"
  tar -C "$work" -xf "$packages"/hellojohn-*.tar.gz
  cd "$work"/hellojohn-*/share/hellojohn/deployments/compose || exit
  printf '%s\n' "HELLOJOHN_PORT=$HJ_INSTALL_PORT" "HELLOJOHN_CONSOLE_PORT=$((HJ_INSTALL_PORT + 1))" HELLOJOHN_NETWORK=172.29.81 \
    POSTGRES_IMAGE=localhost/postgres:stand-in REDIS_IMAGE=localhost/redis:stand-in \
    HAPROXY_IMAGE=localhost/haproxy:stand-in >.env
  # Quick hashes, so that many logins meet the kill.
  printf '%s\n' ARGON2_MEMORY_KIB=19456 ARGON2_ITERATIONS=2 ARGON2_PARALLELISM=1 RATE_MAX_REQUESTS=100000 >>.env
}

try_compose() {
  local url=http://localhost:$HJ_INSTALL_PORT keys
  use_podman compose || return 0
  trap 'remove_compose $?' EXIT
  find_compose || return 0
  use_debian_root compose || return 0
  need_command python3 python3 "it sends the logins"
  prepare_compose
  quietly ./setup
  quietly compose up -d --wait
  compose exec -T node1 hellojohn seed --output json | keep_login
  log_in "$url"
  see_console "http://localhost:$((HJ_INSTALL_PORT + 1))"

  expect "the status of /readyz at HAProxy" 403 "$(curl -s -m 10 -o /dev/null -w '%{http_code}' "$url/readyz")"
  # shellcheck disable=SC2016 # the container's shell expands it
  keys=$(compose exec -T redis sh -c 'REDISCLI_AUTH=$REDIS_PASSWORD redis-cli dbsize')
  [[ $keys == [1-9]* ]] || die "the nodes keep no counters in Redis: dbsize is $keys"
  lose_the_leader_under_logins
}
