# shellcheck shell=bash disable=SC2154 # the variables are those of scripts/try-install
# The archive's compose.ha.yaml with Docker Compose against podman: logins before and after the loss of the primary;
# sourced by scripts/try-install.

# shellcheck source=scripts/lib/install/compose.sh
. "$HJ_ROOT/scripts/lib/install/compose.sh"
# shellcheck source=scripts/lib/install/package_mirror.sh
. "$HJ_ROOT/scripts/lib/install/package_mirror.sh"

# The shipped Dockerfile on the stand-in for Debian's image.
build_patroni_image() {
  fetch_wheels ../patroni/requirements.txt "$work/wheels"
  printf '%s\n' '[install]' 'no-index = true' 'find-links = /wheels' >"$work/pip.conf"
  quietly timeout 900 podman build --network host --layers=false --ulimit nofile=4096:4096 --ulimit nproc=4096:4096 \
    -v "$work/wheels:/wheels:ro" -v "$work/pip.conf:/etc/pip.conf:ro" \
    --build-arg DEBIAN_IMAGE=localhost/debian:stand-in -t localhost/hellojohn-patroni ../patroni
}

# members_with ROLE STATE
members_with() {
  compose exec -T db1 patronictl list -f json |
    jq -r --arg role "$1" --arg state "$2" '.[] | select(.Role == $role and .State == $state).Member'
}

has_two_standbys() { (($(members_with 'Quorum Standby' streaming | wc -l) == 2)); }
login_succeeds() { curl -fs -m 40 -o /dev/null "$1/v1/auth/login" -d "@$work/login.json"; }

try_cluster() {
  local url=http://localhost:$HJ_INSTALL_PORT primary began
  find_compose || return 0
  use_podman cluster || return 0
  trap 'remove_compose $?' EXIT
  use_debian_root cluster || return 0
  prepare_compose
  build_patroni_image
  export COMPOSE_FILE=compose.ha.yaml
  quietly ./setup --ha
  quietly compose up -d --wait
  compose exec -T node1 hellojohn seed --output json | keep_login
  log_in "$url"
  see_console "http://localhost:$((HJ_INSTALL_PORT + 1))"

  wait_for 60 has_two_standbys || die "the primary lacks a standby 60 s after the start"
  doctor_finds_nothing compose exec -T node1 hellojohn
  primary=$(members_with Leader running) began=$SECONDS
  quietly podman kill "try-install-$primary-1" "try-install-etcd${primary#db}-1"
  wait_for 90 login_succeeds "$url" || die "no login succeeds 90 s after the kill of $primary"
  note "killed the primary, $primary, and its etcd member; a login succeeded after $((SECONDS - began)) s"
  quietly compose up -d --wait
  wait_for 120 has_two_standbys || die "$primary is no standby 120 s after its start"
  note "$primary is back as a standby"
  doctor_finds_nothing compose exec -T node1 hellojohn
}
