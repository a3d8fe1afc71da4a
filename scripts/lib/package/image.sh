# shellcheck shell=bash disable=SC2154 # the variables are those of scripts/package
# The container image, written as a docker-archive; sourced by scripts/package. Its own files are in deployments/image.

# unpack_debian DIRECTORY ROOT: unpacks the distribution's current packages, and records them in the image's ROOT for
# scanners. The installed files would not do: they can lack security updates, and have this machine's private CAs.
unpack_debian() {
  local directory=$1 root=$2 deb packages=(base-files ca-certificates libc6 libgcc-s1)
  # This package has the copyright file of libgcc-s1.
  packages+=("$(dpkg-query -W -f '${Depends}' "libgcc-s1:$architecture" | grep -o 'gcc-[0-9]*-base')")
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
  unpack_debian "$debian" "$root"
  while read -r library; do
    found=$(find "$debian" -name "${library##*/}" -path '*-linux-gnu*' -print -quit)
    [[ -n $found ]] || die "the binary needs $library; add its package to unpack_debian in ${BASH_SOURCE[0]}"
    install -D "$found" "$root$library"
  done < <(env -u LD_LIBRARY_PATH -u LD_PRELOAD ldd "$work/hellojohn" | grep -o '/[^ ]*')
  # awk ends the last line of each file.
  LC_ALL=C awk 1 "$debian"/usr/share/ca-certificates/mozilla/*.crt |
    install -Dm644 /dev/stdin "$root/etc/ssl/certs/ca-certificates.crt"
  # The copyright files refer to these texts.
  cp -r "$debian/usr/share/common-licenses" "$root/usr/share/"
  install -m644 -t "$root/etc" "$debian/usr/lib/os-release" "$HJ_ROOT"/deployments/image/etc/*
}

make_image() {
  local image=$work/image file=$work/hellojohn-$version-image.tar from=$HJ_ROOT/deployments/image/config.json user
  user=$(jq -r .User "$from")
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

  # Images name processors as Go does.
  jq --arg version "$version" --arg architecture "${architecture/ppc64el/ppc64le}" \
    --arg created "$(date -u -d "@$SOURCE_DATE_EPOCH" +%FT%TZ)" \
    --arg base "$(sha256sum <"$image/base.tar")" --arg program "$(sha256sum <"$image/hellojohn.tar")" '{
      os: "linux", $architecture, $created,
      config: (.Labels["org.opencontainers.image.version"] = $version),
      rootfs: {type: "layers", diff_ids: [$base, $program] | map("sha256:" + .[:64])},
      history: ["libraries and certificates", "hellojohn"] | map({$created, created_by: "scripts/package", comment: .})
    }' "$from" >"$image/config.json"
  jq -n --arg tag "localhost/hellojohn:$version" \
    '[{Config: "config.json", RepoTags: [$tag], Layers: ["base.tar", "hellojohn.tar"]}]' >"$image/manifest.json"
  steady_tar -C "$image" -cf "$file" manifest.json config.json base.tar hellojohn.tar
  publish "$file"
}
