# shellcheck shell=bash disable=SC2154 # the variables are those of scripts/package
# The container images, written as docker-archives; sourced by scripts/package. Their own files are in deployments/image.

# unpack_debian DIRECTORY ROOT PACKAGE…: unpacks the distribution's current packages, and records them in ROOT for
# scanners. The installed files would not do: they can lack security updates, and have this machine's private CAs.
unpack_debian() {
  local directory=$1 root=$2 deb packages=("${@:3}")
  mkdir -p "$directory" "$root/var/lib/dpkg/status.d"
  (
    cd "$directory" || exit
    apt-get download -qq "${packages[@]}" || { apt_update && apt-get download -qq "${packages[@]}"; }
  ) >"$work/apt.log" 2>&1 || die "apt-get cannot download ${packages[*]}: $(tail -n 3 "$work/apt.log")"
  for deb in "$directory"/*.deb; do
    dpkg-deb --fsys-tarfile "$deb" | tar -C "$directory" --no-same-owner --keep-directory-symlink -x
    dpkg-deb --field "$deb" >"$root/var/lib/dpkg/status.d/$(dpkg-deb --field "$deb" Package)"
  done
  for deb in "${packages[@]}"; do
    install -Dm644 "$directory/usr/share/doc/$deb/copyright" "$root/usr/share/doc/$deb/copyright"
  done
}

# fill_base ROOT: everything but the binary.
fill_base() {
  local root=$1 debian=$work/debian library found
  # The last package has the copyright file of libgcc-s1.
  unpack_debian "$debian" "$root" base-files ca-certificates libc6 libgcc-s1 \
    "$(dpkg-query -W -f '${Depends}' "libgcc-s1:$architecture" | grep -o 'gcc-[0-9]*-base')"
  while read -r library; do
    found=$(find "$debian" -name "${library##*/}" -path '*-linux-gnu*' -print -quit)
    [[ -n $found ]] || die "the binary needs $library; add its package to fill_base in ${BASH_SOURCE[0]}"
    install -D "$found" "$root$library"
  done < <(env -u LD_PRELOAD LD_LIBRARY_PATH="$system_libraries" ldd "$work/hellojohn" | grep -o '/[^ ]*')
  # awk ends the last line of each file.
  LC_ALL=C awk 1 "$debian"/usr/share/ca-certificates/mozilla/*.crt |
    install -Dm644 /dev/stdin "$root/etc/ssl/certs/ca-certificates.crt"
  # The copyright files refer to these texts.
  cp -r "$debian/usr/share/common-licenses" "$root/usr/share/"
  install -m644 -t "$root/etc" "$debian/usr/lib/os-release" "$HJ_ROOT"/deployments/image/etc/*
}

# copy_libraries FILE ROOT: what the file links, directly or not, unless the base has it.
copy_libraries() {
  local name found
  for name in $(LC_ALL=C readelf -d "$1" | sed -n 's/.*(NEEDED).*\[\(.*\)\]/\1/p'); do
    [[ -z $(find "$work/base" "$2" -name "$name") ]] || continue
    found=$(find "$work"/debian{,-postgres} -path "*-linux-gnu*/$name" -print -quit)
    [[ -n $found ]] || die "${1##*/} needs $name; add its package to fill_postgres in ${BASH_SOURCE[0]}"
    install -D "$found" "$2/usr/lib/${found##*/lib/}"
    copy_libraries "$found" "$2"
  done
}

# library_packages OPTION… PACKAGE…: the libraries among their dependencies, but for the base's and psql's.
library_packages() {
  LC_ALL=C apt-cache depends --important "$@" |
    awk '/Depends: z?lib/ && $2 !~ /^lib(c6|gcc|readline|edit)/ {print $2}' | sort -u
}

# fill_postgres ROOT: pg_dump and pg_restore.
fill_postgres() {
  local root=$1 debian=$work/debian-postgres client=postgresql-client-${HJ_POSTGRES_VERSION:-} libraries program
  [[ -n ${HJ_POSTGRES_VERSION:-} ]] || client=$(apt-cache depends --important postgresql-client | grep -o 'postgresql-client-[0-9]\+')
  mapfile -t libraries < <(library_packages "$client")
  ((${#libraries[@]})) || die "apt does not know $client; add the apt repository of the PostgreSQL project"
  mapfile -t libraries < <({ printf '%s\n' "${libraries[@]}" && library_packages --recurse "${libraries[@]}"; } | sort -u)
  unpack_debian "$debian" "$root" "$client" "${libraries[@]}"
  for program in pg_dump pg_restore; do
    install -D "$debian"/usr/lib/postgresql/*/bin/"$program" "$root/usr/bin/$program"
    copy_libraries "$root/usr/bin/$program" "$root"
  done
  note "it has the tools of PostgreSQL ${client##*-}"
}

# The layers of both images.
make_layers() {
  local image=$work/image user
  [[ ! -e $image ]] || return 0
  user=$(jq -r .User "$HJ_ROOT/deployments/image/config.json")
  mkdir -p "$image" "$work/volume"
  # Two layers, so that a new release shares the first one with the release before it.
  fill_base "$work/base"
  steady_tar -C "$work/base" --mtime=@0 -cf "$image/base.tar" .
  # A new volume takes the owner and the mode of this directory.
  mkdir -m 700 "$work/volume/data"
  steady_tar -C "$work/volume" --mtime=@0 --owner="${user%:*}" --group="${user#*:}" -rf "$image/base.tar" ./data
  install -D "$work/hellojohn" "$work/program/usr/bin/hellojohn"
  fill_notices "$work/program/usr/share/doc/hellojohn"
  steady_tar -C "$work/program" -cf "$image/hellojohn.tar" .
}

# publish_image NAME FILE LAYER…
publish_image() {
  local image=$work/image file=$work/$2
  # Images name processors as Go does.
  jq --arg version "$version" --arg architecture "${architecture/ppc64el/ppc64le}" \
    --arg created "$(date -u -d "@$SOURCE_DATE_EPOCH" +%FT%TZ)" --arg sums "$(cd "$image" && sha256sum "${@:3}")" '{
      os: "linux", $architecture, $created,
      config: (.Labels["org.opencontainers.image.version"] = $version),
      rootfs: {type: "layers", diff_ids: $sums | split("\n") | map("sha256:" + .[:64])},
      history: $sums | split("\n") | map({$created, created_by: "scripts/package", comment: .[66:]})
    }' "$HJ_ROOT/deployments/image/config.json" >"$image/config.json"
  jq -n --arg tag "localhost/$1:$version" '[{Config: "config.json", RepoTags: [$tag], Layers: $ARGS.positional}]' \
    --args "${@:3}" >"$image/manifest.json"
  steady_tar -C "$image" -cf "$file" manifest.json config.json "${@:3}"
  publish "$file"
}

make_image() {
  make_layers
  publish_image hellojohn "hellojohn-$version-image.tar" base.tar hellojohn.tar
}

make_backup_image() {
  make_layers
  fill_postgres "$work/postgres"
  steady_tar -C "$work/postgres" --mtime=@0 -cf "$work/image/postgres.tar" .
  publish_image hellojohn-backup "hellojohn-$version-image-backup.tar" base.tar hellojohn.tar postgres.tar
}
