# shellcheck shell=bash disable=SC2154 # $work is that of scripts/try-install
# Packages for containers that cannot reach a registry; sourced by ssh_machines.sh and cluster.sh.

mirrored_packages=(haproxy openssl curl jq postgresql-common postgresql postgresql-client procps python3-venv udev kmod
  etcd-server etcd-client nftables chrony keepalived pgbackrest libc6 libgcc-s1 ca-certificates systemd)

# fetch_wheels REQUIREMENTS DIRECTORY: this machine fetches them, because only it knows its index.
fetch_wheels() {
  /usr/bin/python3 -c 'import ensurepip' 2>/dev/null || apt_install python3-venv
  quietly /usr/bin/python3 -m venv "$work/venv"
  quietly timeout 600 "$work/venv/bin/pip" wheel --use-pep517 -w "$2" -r "$1"
}

# fetch_debs DIRECTORY PACKAGE…: from the sources of $debian_root, with all dependencies that it lacks.
fetch_debs() {
  local apt=(timeout 600 apt-get -y -o "Dir::Etc::SourceList=$debian_root/etc/apt/sources.list" -o Dir::Etc::SourceParts=-
    -o "Dir::State=$work/apt" -o "Dir::State::status=$debian_root/var/lib/dpkg/status" -o "Dir::Cache=$work/apt"
    -o Debug::NoLocking=true)
  mkdir -p "$1" "$work"/apt/{lists,archives}/partial
  quietly "${apt[@]}" update
  quietly "${apt[@]}" install --download-only --no-install-recommends "${@:2}"
  mv "$work"/apt/archives/*.deb "$1"
  rm -r "$work/apt"
}

# decompress_deb FILE: once here, instead of once on each machine.
decompress_deb() (
  cd "$work" || exit
  dpkg-deb --ctrl-tarfile "$1" >control.tar
  dpkg-deb --fsys-tarfile "$1" >data.tar
  echo 2.0 >debian-binary
  rm "$1"
  ar rcS "$1" debian-binary control.tar data.tar
  rm debian-binary control.tar data.tar
)

# index_debs DIRECTORY: makes it a repository of apt.
index_debs() (
  cd "$1" || exit
  quietly sh -c 'dpkg-scanpackages . >Packages'
  printf 'Date: %s\nSHA256:\n %s %s Packages\n' "$(date -Ru)" "$(sha256sum <Packages | cut -d' ' -f1)" "$(wc -c <Packages)" >Release
)

# use_package_mirror: sets $package_mirror, with debian/ and wheels/ for $debian_root. It is kept as long as that root.
use_package_mirror() {
  local deb requirements=$HJ_ROOT/deployments/patroni/requirements.txt
  package_mirror=$debian_root-mirror-$(cksum <<<"${mirrored_packages[*]} $(<"$requirements")" | cut -d' ' -f1)
  if [[ $package_mirror.made -nt $debian_root.made ]]; then return 0; fi
  need_command dpkg-scanpackages dpkg-dev "it lists the packages for the machines"
  note "fetching the packages for the machines; this takes a minute"
  rm -rf "$package_mirror" "$package_mirror.made"
  fetch_debs "$package_mirror/debian" "${mirrored_packages[@]}"
  for deb in "$package_mirror"/debian/*.deb; do decompress_deb "$deb"; done
  index_debs "$package_mirror/debian"
  fetch_wheels "$requirements" "$package_mirror/wheels"
  touch "$package_mirror.made"
}

# point_at_mirror ROOT: its apt and pip take everything from $package_mirror, mounted at /srv/mirror.
point_at_mirror() {
  echo 'deb [trusted=yes] file:/srv/mirror/debian ./' >"$1/etc/apt/sources.list"
  printf '%s\n' '[global]' 'no-index = true' 'find-links = /srv/mirror/wheels' >"$1/etc/pip.conf"
  # These only save time. The bitcode is for PostgreSQL's JIT compiler, which works without it.
  printf '%s\n' force-unsafe-io 'path-exclude=/usr/share/'{doc,locale,man}'/*' 'path-include=/usr/share/doc/hellojohn*' \
    'path-exclude=/usr/lib/postgresql/*/lib/bitcode/*' >"$1/etc/dpkg/dpkg.cfg.d/quick"
}
