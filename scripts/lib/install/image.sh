# shellcheck shell=bash disable=SC2154 # the variables are those of scripts/try-install
# The image as a single node, with a PostgreSQL of this machine; sourced by scripts/try-install.

# shellcheck source=scripts/lib/install/checks.sh
. "$HJ_ROOT/scripts/lib/install/checks.sh"
# shellcheck source=scripts/lib/install/podman.sh
. "$HJ_ROOT/scripts/lib/install/podman.sh"

# The size that the image had when this was set, and a tenth.
max_compressed_image_bytes=46900000

# A registry serves the layers compressed with gzip, so this is the size of the download.
check_image_size() {
  local bytes
  bytes=$(gzip -n <"$image_file" | wc -c)
  note "the image has $bytes bytes compressed, and $(stat -c %s "$image_file") bytes unpacked"
  if [[ -n $binary ]]; then
    note "the size is not judged: the limit is for the dist profile, and --binary may name another build"
  elif ((bytes > max_compressed_image_bytes)); then
    die "the compressed image may have at most $max_compressed_image_bytes bytes"
  fi
}

try_image() {
  local url=http://localhost:$HJ_INSTALL_PORT began
  # shellcheck disable=SC2034 # for pg_start
  HJ_HOME=$work HJ_PG_PORT=$((HJ_INSTALL_PORT + 1))
  check_image_size
  use_podman image || return 0
  trap 'podman_remove_all $?; pg_stop' EXIT
  pg_bin >/dev/null || apt_install postgresql
  pg_start
  (umask 077 && cat >"$work/node.env") <<END
SERVER_ADDR=127.0.0.1:$HJ_INSTALL_PORT
STORAGE_DSN=postgres://postgres:$(<"$work/postgres/password")@localhost:$HJ_PG_PORT/hellojohn
FLAGS_MIGRATE=1
SIGNING_MASTER_KEY=$(random_base64 48)
SECRETBOX_MASTER_KEY=$(random_base64 32)
END
  local run=(podman run -d --replace --name hellojohn --network host --env-file "$work/node.env" -v hellojohn:/data
    --read-only --read-only-tmpfs=false --cap-drop ALL --security-opt no-new-privileges --stop-timeout 60 "$image")

  quietly podman load -i "$image_file"
  quietly "${run[@]}"
  wait_for 120 answers "$url/readyz" || die "the node was not ready in 120 s"
  quietly podman healthcheck run hellojohn
  expect "the node's user" 65532 "$(stat -c %u "/proc/$(inspect hellojohn .State.Pid)")"
  podman exec hellojohn hellojohn seed --output json | keep_login
  log_in "$url"

  began=$SECONDS
  quietly podman stop hellojohn
  expect "the exit code after a stop" 0 "$(inspect hellojohn .State.ExitCode)"
  note "stopped in $((SECONDS - began)) s with exit code 0"

  # A new container finds the client and the keys in the volume.
  quietly "${run[@]}"
  wait_for 120 answers "$url/readyz" || die "the second container was not ready in 120 s"
  log_in "$url"
}
