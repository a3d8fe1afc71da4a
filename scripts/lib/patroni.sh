# shellcheck shell=bash
# The three database machines of deployments/patroni on loopback, in HJ_HOME/patroni; sourced after lib.sh.
#
# Host N is 127.0.0.N. It has PostgreSQL at the port HJ_DATABASE_BASE, Patroni at the next one, and etcd at the two after that.

# The first start decides the ports, because etcd stores them.
HJ_DATABASE_BASE=$(cat "$HJ_HOME/patroni/hosts/port" 2>/dev/null || echo "${HJ_DATABASE_BASE:-5540}")
# Seconds that the hosts may take until a primary has two standbys.
HJ_DATABASE_SECONDS=${HJ_DATABASE_SECONDS:-180}
HJ_DATABASE_HOSTS=(1 2 3)

# --- programs ---------------------------------------------------------------------------------------------------

# All homes share it. Root's is outside its home directory, which PostgreSQL's user cannot enter.
patroni_venv() {
  local cache=/var/cache
  if ((EUID != 0)); then cache=${XDG_CACHE_HOME:-$HOME/.cache}; fi
  echo "$cache/hellojohn-patroni/$(cksum <"$HJ_ROOT/deployments/patroni/requirements.txt" | cut -d' ' -f1)"
}

# Prints a Python that PostgreSQL's user can run.
patroni_python() {
  local python
  for python in /usr/bin/python3 python3; do
    pg_as "$python" -c 'import ensurepip, sys; assert sys.version_info >= (3, 11); print(sys.executable)' 2>/dev/null && return 0
  done
  return 1
}

patroni_install() (
  need_command etcd etcd-server "Patroni elects the primary in it"
  need_command openssl openssl "it makes the certificates of the database servers"
  need_command pgrep procps "it finds the processes of PostgreSQL"
  venv=$(patroni_venv)
  umask 022
  mkdir -p "${venv%/*}"
  exec 8>"$venv.lock"
  flock -w 900 8 || die "another script is still installing Patroni in $venv"
  # An upgrade of Python breaks a venv.
  if [[ -e $venv/complete ]] && "$venv/bin/python" -Ic 'import psycopg2' 2>/dev/null; then return 0; fi
  patroni_python >/dev/null || apt_install python3 python3-venv || true
  python=$(patroni_python) || die "Patroni needs Python 3.11 or newer with venv, as in Debian 12 and Ubuntu 24.04"
  say "installing Patroni with pip in $venv"
  "$python" -m venv --clear "$venv"
  output=$(timeout 900 "$venv/bin/pip" install -q -r "$HJ_ROOT/deployments/patroni/requirements.txt" 2>&1) ||
    die "pip could not install Patroni: $output"
  touch "$venv/complete"
)

# --- settings ---------------------------------------------------------------------------------------------------

patroni_exists() { [[ -e $HJ_HOME/patroni/hosts ]]; }
# `scripts/database up` can also run beside a cluster with a single PostgreSQL.
cluster_is_ha() { patroni_exists && [[ ! -e $HJ_HOME/postgres ]]; }
patroni_dsn() { cat "$HJ_HOME/patroni/hosts/dsn"; }
host_directory() { realpath -m "$HJ_HOME/patroni/hosts/db$1"; }

# Makes the files of three machines once, and moves their paths and ports.
patroni_configure() {
  if patroni_exists; then return 0; fi
  local n host port new=$HJ_HOME/patroni/hosts.new base=$HJ_DATABASE_BASE
  local ports="s/:5432\b/:$base/g;t;s/:8008\b/:$((base + 1))/g;t;s/:2379\b/:$((base + 2))/g;t;s/:2380\b/:$((base + 3))/g"
  for ((port = base; port < base + 4; port++)); do
    if (: <"/dev/tcp/127.0.0.1/$port") 2>/dev/null; then die "port $port is in use; HJ_DATABASE_BASE chooses four other ports"; fi
  done
  [[ -e $HJ_HOME/patroni ]] || pg_make_directory "$HJ_HOME/patroni" >/dev/null
  rm -rf "$new"
  "$HJ_ROOT/deployments/patroni/setup" "$new" "${HJ_DATABASE_HOSTS[@]/#/127.0.0.}" >/dev/null
  for n in "${HJ_DATABASE_HOSTS[@]}"; do
    host=$(host_directory "$n")
    sed -i -E -e "s#/(etc|var/lib)/(patroni|etcd)/#$host/\2/#" -e "$ports" "$new/db$n"/{patroni/*.yml,etcd/etcd.env}
    # A trial must never reset this machine. The three sockets would have the same path.
    printf '%s\n' 'watchdog: { mode: "off" }' \
      'postgresql: { use_unix_socket: false, parameters: { unix_socket_directories: "" } }' >"$new/db$n/patroni/trial.yml"
  done
  sed -i "$ports" "$new/dsn"
  echo "$base" >"$new/port"
  if ((EUID == 0)); then chown -R "$(pg_user)" "$HJ_HOME/patroni/"; fi
  mv "$new" "$HJ_HOME/patroni/hosts"
}

# --- processes --------------------------------------------------------------------------------------------------

# host_pid N etcd|patroni|postgres: false unless it runs. The working directory shows that the id is not another's by now.
host_pid() {
  local host file pid
  host=$(host_directory "$1")
  file=$host/$2.pid
  if [[ $2 == postgres ]]; then file=$host/patroni/data/postmaster.pid; fi
  read -r pid 2>/dev/null <"$file" || return 1
  # PostgreSQL negates its id in single-user mode, in which Patroni recovers from a crash.
  pid=${pid#-}
  [[ $(pg_as readlink "/proc/$pid/cwd") == "$host"* ]] && echo "$pid"
}

# host_spawn N etcd|patroni [NAME=value]… PROGRAM [ARGUMENT]…: starts it unless it runs.
host_spawn() {
  if host_pid "$1" "$2" >/dev/null; then return 0; fi
  local log=$HJ_HOME/logs/db$1-$2.log
  # shellcheck disable=SC2016 # the inner shell expands them
  PATH=$(pg_bin):$(patroni_venv)/bin:$PATH pg_as setsid --fork sh -c 'cd "$1" && echo $$ >"$2.pid" && shift 2 && exec env "$@"' sh \
    "$(host_directory "$1")" "${@:2}" >>"$log" 2>&1 </dev/null
  wait_for 20 host_pid "$1" "$2" >/dev/null || die "$2 of db$1 did not start; see $log"
}

etcd_start() {
  local settings
  mapfile -t settings < <(grep ^ETCD_ "$(host_directory "$1")/etcd/etcd.env")
  host_spawn "$1" etcd "${settings[@]}" etcd
}

# with_descendants PID…: each process of PostgreSQL has a process group of its own, so they are found by their parents.
with_descendants() {
  local children IFS=,
  printf '%s\n' "$@"
  mapfile -t children < <(pgrep -P "$*")
  if ((${#children[@]})); then with_descendants "${children[@]}"; fi
}

# host_signal STOP|CONT|KILL N [PROGRAM]…: to the whole host, unless programs are named.
host_signal() {
  local program programs=("${@:3}") pid pids=()
  ((${#programs[@]})) || programs=(patroni postgres etcd)
  for program in "${programs[@]}"; do
    if pid=$(host_pid "$2" "$program"); then pids+=("$pid"); fi
  done
  ((${#pids[@]})) || return 0
  # A stopped parent starts no further child, and does not react to the end of one.
  if [[ $1 != CONT ]]; then kill -STOP "${pids[@]}" 2>/dev/null || true; fi
  mapfile -t pids < <(with_descendants "${pids[@]}")
  kill "-$1" "${pids[@]}" 2>/dev/null || true
  if [[ $1 == KILL ]]; then wait_for 30 all_gone "${pids[@]}" || die "processes of db$2 run 30 s after kill -9"; fi
}

# --- the cluster ------------------------------------------------------------------------------------------------

# host_request N PORT PATH [OPTION OF CURL]…
host_request() {
  local files=$HJ_HOME/patroni/hosts/db$1/patroni
  curl -s --fail-with-body -m 3 --noproxy '*' --cacert "$files/ca.pem" --cert "$files/cert.pem" --key "$files/key.pem" \
    "${@:4}" "https://127.0.0.$1:$2$3"
}

# patroni_request N PATH [OPTION OF CURL]…
patroni_request() { host_request "$1" $((HJ_DATABASE_BASE + 1)) "${@:2}"; }
etcd_is_healthy() { host_request "$1" $((HJ_DATABASE_BASE + 2)) /health >/dev/null; }
patroni_ctl() { pg_as env LC_ALL=C.UTF-8 timeout 120 "$(patroni_venv)/bin/patronictl" -c "$(host_directory 1)/patroni" "$@"; }

# host_psql N ARGUMENT…: as the superuser.
host_psql() {
  local files
  files=$(host_directory "$1")/patroni
  PGPASSWORD=$(sed -n 's/^ *superuser: { password: "\(.*\)" }$/\1/p' "$files"/*.yml) PGSSLMODE=verify-ca \
    PGSSLROOTCERT=$files/ca.pem PGSSLCERT=$files/cert.pem PGSSLKEY=$files/key.pem \
    "$(pg_bin)/psql" -X -v ON_ERROR_STOP=1 -h "127.0.0.$1" -p "$HJ_DATABASE_BASE" -U postgres "${@:2}"
}

# Prints the number of the primary; false while there is none.
patroni_primary() {
  local n pid
  for n in "${HJ_DATABASE_HOSTS[@]}"; do
    # A frozen host would cost the request's whole timeout.
    pid=$(host_pid "$n" patroni) || continue
    if grep -qs '^State:.T' "/proc/$pid/status"; then continue; fi
    if patroni_request "$n" /primary | jq -en 'input.role == "primary"' >/dev/null 2>&1; then
      echo "$n"
      return 0
    fi
  done
  return 1
}

# Both PostgreSQL and etcd must count the two standbys. Patroni promotes only a standby that etcd lists.
patroni_is_whole() {
  local primary
  primary=$(patroni_primary) || return 1
  { patroni_request "$primary" /patroni && patroni_request "$primary" /cluster; } | jq -es '
    [(.[0].replication[] | select(.sync_state == "quorum")), (.[1].members[] | select(.role == "quorum_standby"))]
    | map(select(.state == "streaming")) | length == 4' >/dev/null 2>&1
}

# Thaws or starts what is missing, and waits for a primary with two standbys.
patroni_heal() {
  local n deadline=$((SECONDS + HJ_DATABASE_SECONDS))
  mkdir -p "$HJ_HOME/logs"
  for n in "${HJ_DATABASE_HOSTS[@]}"; do
    host_signal CONT "$n"
    etcd_start "$n"
  done
  for n in "${HJ_DATABASE_HOSTS[@]}"; do
    wait_for 60 etcd_is_healthy "$n" || die "etcd of db$n is not healthy after 60 s; see $HJ_HOME/logs/db$n-etcd.log"
    host_spawn "$n" patroni "$(patroni_venv)/bin/patroni" "$(host_directory "$n")/patroni"
  done
  until patroni_is_whole; do
    if ((SECONDS >= deadline)); then
      tail -n 8 "$HJ_HOME"/logs/db?-patroni.log >&2
      die "no primary has two standbys after $HJ_DATABASE_SECONDS s; the ends of the logs are above"
    fi
    sleep 0.5
  done
}

patroni_start() {
  patroni_configure
  patroni_is_whole || say "starting three PostgreSQL servers with Patroni and etcd on 127.0.0.1 to 127.0.0.3"
  patroni_heal
}

patroni_stop() {
  patroni_exists || return 0
  local n pid pids=()
  for n in "${HJ_DATABASE_HOSTS[@]}"; do
    host_signal CONT "$n"
    if pid=$(host_pid "$n" patroni); then pids+=("$pid"); fi
  done
  kill -TERM "${pids[@]}" 2>/dev/null || true
  wait_for 30 all_gone "${pids[@]}" || note "Patroni did not stop in 30 s; killing it"
  # etcd has synced all that it acknowledged. On SIGTERM its leader would wait for a successor.
  for n in "${HJ_DATABASE_HOSTS[@]}"; do host_signal KILL "$n"; done
}
