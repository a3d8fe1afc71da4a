# shellcheck shell=bash
# The three database machines of deployments/patroni on loopback, in HJ_HOME/patroni; sourced after lib.sh.
#
# Host N is 127.0.0.N. It has PostgreSQL at the port HJ_DATABASE_BASE, Patroni at the next one, and etcd at the three after that.
# The last of them has etcd's metrics.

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
# The distribution's Python comes first, because Patroni runs with that one on the machines of the playbook.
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
  need_command setpriv util-linux "it ties Patroni to the check of its disk"
  want_command pgbackrest pgbackrest "scripts/database archive fails without it"
  want_command cc gcc "scripts/database hang-disk fails without it"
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

# host_urls SCHEME PORT: of the three hosts, with commas.
host_urls() { echo "$1://127.0.0.1:$2,$1://127.0.0.2:$2,$1://127.0.0.3:$2"; }

# Prints the settings with which a node finds Patroni and etcd.
patroni_node_settings() {
  echo "POSTGRES_PATRONI_URLS=$(host_urls https $((HJ_DATABASE_BASE + 1)))"
  echo "POSTGRES_ETCD_URLS=$(host_urls http $((HJ_DATABASE_BASE + 4)))"
}

# move_to_host N FILE…: replaces the paths and the ports of a real machine.
move_to_host() {
  local base=$HJ_DATABASE_BASE
  sed -i -E -e "s#/(etc|var/lib)/(patroni|etcd)/#$(host_directory "$1")/\2/#" -e "s/:5432\b/:$base/g;t;s/:8008\b/:$((base + 1))/g;t" \
    -e "s/:2379\b/:$((base + 2))/g;t;s/:2380\b/:$((base + 3))/g;t;s/:2381\b/:$((base + 4))/g" "${@:2}"
}

# install_hosts DIRECTORY: writes the shipped files of the three hosts. Passwords and certificates stay.
install_hosts() {
  local n shipped=$HJ_ROOT/deployments/patroni
  for n in "${HJ_DATABASE_HOSTS[@]}"; do
    "$shipped/setup-machine" "$1" "db$n" db1=127.0.0.1 db2=127.0.0.2 db3=127.0.0.3
    move_to_host "$n" "$1/db$n"/{patroni/{cluster,machine}.yml,etcd/etcd.env}
    # The user of a trial need not be postgres, and only that user can enter the socket's directory.
    sed -i 's/local all postgres peer/local all postgres trust/' "$1/db$n/patroni/cluster.yml"
    # A trial must never reset this machine.
    printf '%s\n' 'watchdog: { mode: "off" }' \
      "postgresql: { parameters: { unix_socket_directories: \"$(host_directory "$n")\" } }" >"$1/db$n/patroni/trial.yml"
  done
  if have cc; then
    cc -std=gnu23 -shared -fPIC -o "$1/slow_fsync.so" "$HJ_ROOT/scripts/lib/slow_fsync.c" || note "scripts/database hang-disk will not work: it needs a compiler of C23"
  fi
  cp "$shipped"/{guard-lock,watch-disk} "$1/"
  if ((EUID == 0)); then chown -R "$(pg_user)" "$HJ_HOME/patroni/"; fi
}

# Makes the files of three machines once.
patroni_configure() {
  local port new=$HJ_HOME/patroni/hosts.new base=$HJ_DATABASE_BASE
  if patroni_exists; then
    # The hosts of version 0.4 lack it.
    [[ -e $HJ_HOME/patroni/hosts/guard-lock ]] || install_hosts "$HJ_HOME/patroni/hosts"
    return 0
  fi
  for ((port = base; port < base + 5; port++)); do
    if (: <"/dev/tcp/127.0.0.1/$port") 2>/dev/null; then die "port $port is in use; HJ_DATABASE_BASE chooses five other ports"; fi
  done
  [[ -e $HJ_HOME/patroni ]] || pg_make_directory "$HJ_HOME/patroni" >/dev/null
  rm -rf "$new"
  "$HJ_ROOT/deployments/patroni/setup" "$new" "${HJ_DATABASE_HOSTS[@]/#/127.0.0.}" >/dev/null
  move_to_host 1 "$new/dsn"
  echo "$base" >"$new/port"
  install_hosts "$new"
  mv "$new" "$HJ_HOME/patroni/hosts"
}

# --- processes --------------------------------------------------------------------------------------------------

# host_pid N etcd|patroni|postgres|bucket: false unless it runs. The working directory shows that the id is not another's by now.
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

# host_spawn N etcd|patroni|bucket [NAME=value]… PROGRAM [ARGUMENT]…: starts it unless it runs.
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

patroni_spawn() {
  local host settings
  host=$(host_directory "$1")
  settings=("PGBACKREST_CONFIG=$host/pgbackrest.conf")
  if [[ -e $host/../slow_fsync.so ]]; then settings+=("LD_PRELOAD=${host%/*}/slow_fsync.so" "HJ_SLOW_FSYNC=$host/slow-disk"); fi
  host_spawn "$1" patroni "${settings[@]}" "$(patroni_venv)/bin/python" -I "${host%/*}/watch-disk" "$host/patroni"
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
  if archive_is_on; then archive_set work; fi
  for n in "${HJ_DATABASE_HOSTS[@]}"; do
    rm -f "$(host_directory "$n")/slow-disk"
    host_signal CONT "$n"
    etcd_start "$n"
  done
  for n in "${HJ_DATABASE_HOSTS[@]}"; do
    wait_for 60 etcd_is_healthy "$n" || die "etcd of db$n is not healthy after 60 s; see $HJ_HOME/logs/db$n-etcd.log"
    patroni_spawn "$n"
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
  host_signal KILL 1 bucket
  for n in "${HJ_DATABASE_HOSTS[@]}"; do
    rm -f "$(host_directory "$n")/slow-disk"
    host_signal CONT "$n"
    if pid=$(host_pid "$n" patroni); then pids+=("$pid"); fi
  done
  kill -TERM "${pids[@]}" 2>/dev/null || true
  wait_for 30 all_gone "${pids[@]}" || note "Patroni did not stop in 30 s; killing it"
  # etcd has synced all that it acknowledged. On SIGTERM its leader would wait for a successor.
  for n in "${HJ_DATABASE_HOSTS[@]}"; do host_signal KILL "$n"; done
}

# --- the WAL archive --------------------------------------------------------------------------------------------

archive_is_on() { [[ -e $(host_directory 3)/patroni/archive.yml ]]; }
archive_directory() { realpath -m "$HJ_HOME/patroni/hosts/archive"; }

# archive_set work|refuse|hang: an archive that works is a directory. The others are a bucket at 127.0.0.4.
archive_set() {
  local n host repository=("repo1-path=$(archive_directory)")
  host_signal KILL 1 bucket
  if [[ $1 != work ]]; then
    repository=(repo1-type=s3 repo1-path=/archive repo1-s3-{bucket,region,key,key-secret}"=trial" repo1-s3-uri-style=path
      repo1-s3-endpoint=127.0.0.4 "repo1-storage-port=$HJ_DATABASE_BASE")
  fi
  if [[ $1 == hang ]]; then
    # The kernel accepts the connections, and nobody reads them.
    host_spawn 1 bucket "$(patroni_venv)/bin/python" -Ic \
      "import signal, socket; bucket = socket.create_server(('127.0.0.4', $HJ_DATABASE_BASE), backlog=4096); signal.pause()"
  fi
  for n in "${HJ_DATABASE_HOSTS[@]}"; do
    host=$(host_directory "$n")
    printf '%s\n' '[global]' "${repository[@]}" repo1-retention-full=7 repo1-bundle=y compress-type=lz4 start-fast=y "lock-path=$host" \
      log-level-file=off '[hellojohn]' "pg1-path=$host/patroni/data" "pg1-socket-path=$host" "pg1-port=$HJ_DATABASE_BASE" pg1-user=postgres |
      pg_as tee "$host/pgbackrest.new" >/dev/null
    mv "$host/pgbackrest.new" "$host/pgbackrest.conf"
  done
}

# host_run N PROGRAM [ARGUMENT]…: as a unit of systemd on that host would.
host_run() { PATH=$(pg_bin):$PATH pg_as env "PGBACKREST_CONFIG=$(host_directory "$1")/pgbackrest.conf" timeout 300 "${@:2}"; }

# base_backup N [--if-gap]
base_backup() { host_run "$1" bash "$(host_directory "$1")"/patroni/{base-backup,data} "${@:2}"; }

host_needs_restart() { patroni_request "$1" /patroni | jq -e .pending_restart >/dev/null; }

# Installs the shipped settings, restarts the servers, and makes the first base backup.
archive_switch_on() {
  local n files primary
  have pgbackrest || die "pgbackrest is missing; install it and run this again"
  primary=$(patroni_primary) || die "there is no primary now; scripts/database heal waits for one"
  archive_set work
  host_run "$primary" pgbackrest --stanza=hellojohn stanza-create >&2
  for n in "${HJ_DATABASE_HOSTS[@]}"; do
    files=$(host_directory "$n")/patroni
    cp "$HJ_ROOT"/deployments/patroni/{restore,archive}.yml "$files/"
    move_to_host "$n" "$files"/{restore,archive}.yml
    chmod a+r "$files"/{restore,archive}.yml
    kill -HUP "$(host_pid "$n" patroni)"
  done
  for n in "${HJ_DATABASE_HOSTS[@]}"; do
    wait_for 60 host_needs_restart "$n" || die "Patroni of db$n has not read archive.yml"
    patroni_request "$n" /restart -m 120 -d '{}' >/dev/null || die "db$n did not restart; see $HJ_HOME/logs/db$n-patroni.log"
  done
  patroni_heal
  base_backup "$(patroni_primary)" >&2
}

# archiver_reports archived|failed: ends a WAL segment, and waits until the primary has archived all, or has failed.
archiver_reports() {
  local primary condition
  primary=$(patroni_primary) || die "there is no primary now; scripts/database heal waits for one"
  condition="last_failed_time > '$(host_psql "$primary" -Atc 'SELECT now()')'"
  if [[ $1 == archived ]]; then
    condition="${condition/failed/archived} AND NOT EXISTS (SELECT FROM pg_ls_archive_statusdir() WHERE name LIKE '%.ready')"
  fi
  host_psql "$primary" -q -c 'SET synchronous_commit = local' -c "SELECT pg_logical_emit_message(true, 'archive', '')" \
    -c 'SELECT pg_switch_wal()' >/dev/null
  wait_for 150 archiver_shows "$primary" "$condition" || die "db$primary has not $1 after 150 s; see $HJ_HOME/logs/db$primary-patroni.log"
}
archiver_shows() { [[ $(host_psql "$1" -Atc "SELECT $2 FROM pg_stat_archiver") == t ]]; }
