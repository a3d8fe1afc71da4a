# shellcheck shell=bash disable=SC2154 # $work is that of scripts/try-install
# A podman with its own images, containers and networks below $work; sourced by the ways of installing.

# podman's helpers for networks are not on PATH, and its package does not depend on them.
has_podman_helper() { [[ -n $(find /usr/{,local/}{lib,libexec}/podman -name "$1" 2>/dev/null) ]]; }
has_podman() { have podman && have runc && have iptables && has_podman_helper netavark && has_podman_helper aardvark-dns; }

# use_podman WAY: false, after a SKIPPED line, when this machine cannot have it. Call podman_remove_all at the end.
use_podman() {
  if ((EUID != 0)); then
    skip "install by $1: containers need root here; run scripts/try-install with sudo"
    return 1
  fi
  has_podman || apt_install podman runc netavark aardvark-dns iptables || true
  if ! has_podman; then
    skip "install by $1: podman, runc, netavark, aardvark-dns and iptables could not all be installed"
    return 1
  fi
  # Not below $work: podman wants a short path for its sockets.
  podman_run=$(mktemp -d /run/hellojohn.XXXXXX)
  export CONTAINERS_CONF=$work/containers.conf CONTAINERS_STORAGE_CONF=$work/storage.conf
  # podman leaves health checks to timers of systemd, which this machine may lack. The ways run them.
  export DISABLE_HC_SYSTEMD=true
  cat >"$CONTAINERS_STORAGE_CONF" <<END
[storage]
driver = "overlay"
graphroot = "$work/storage"
runroot = "$podman_run/storage"
END
  # Works without systemd, and where the limits of this process may not be raised.
  cat >"$CONTAINERS_CONF" <<END
[containers]
default_ulimits = ["nofile=$(ulimit -Hn):$(ulimit -Hn)", "nproc=4096:4096"]
log_driver = "k8s-file"
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "file"
tmp_dir = "$podman_run/engine"
lock_type = "file"
[network]
network_backend = "netavark"
network_config_dir = "$work/networks"
END
}

# podman_remove_all STATUS: after a failure it shows the end of each container's log first.
podman_remove_all() {
  local name
  if (($1)); then
    for name in $(podman ps -a --format '{{.Names}}'); do
      note "the end of the log of $name:"
      podman logs --tail 8 "$name" >&2 || true
    done
  fi
  podman rm --all --force --time 0 >/dev/null || true
  podman network prune --force >/dev/null || true
  umount "$work/storage/overlay" 2>/dev/null || true
  rm -rf --one-file-system "$podman_run"
}

inspect() { podman inspect --format "{{$2}}" "$1"; }
