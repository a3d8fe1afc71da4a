# shellcheck shell=bash disable=SC2154 # the variables are those of scripts/package
# The Debian package; sourced by scripts/package. Its control files are in deployments/debian.

# A newer GCC beside the distribution's can put its own libgcc first. The packages must name the one that users have.
find_system_libraries() { dpkg -L "libgcc-s1:$(dpkg --print-architecture)" | sed -n 's|/libgcc_s\.so\.1$||p'; }

make_deb() {
  need_command dpkg-shlibdeps dpkg-dev "it finds the package's dependencies"
  # dpkg-shlibdeps wants the layout of a source package.
  local root=$work/source/debian/hellojohn from=$HJ_ROOT/deployments/debian
  local file=$work/hellojohn_${version}_$architecture.deb maintainer libraries control
  maintainer="${DEBFULLNAME:-$(git -C "$HJ_ROOT" log -1 --format=%an)} <${DEBEMAIL:-$(git -C "$HJ_ROOT" log -1 --format=%ae)}>"

  fill_prefix "$root/usr"
  # Debian's zsh looks for the completions of packages there.
  mv "$root/usr/share/zsh/site-functions" "$root/usr/share/zsh/vendor-completions"
  # The README links to it.
  ln -s ../../common-licenses/Apache-2.0 "$root/usr/share/doc/hellojohn/LICENSE"
  install -Dm644 "$from/lintian-overrides" "$root/usr/share/lintian/overrides/hellojohn"
  printf 'hellojohn (%s) unstable; urgency=medium\n\n  * Release %s.\n\n -- %s  %s\n' \
    "$version" "$version" "$maintainer" "$(date -uR -d "@$SOURCE_DATE_EPOCH")" |
    gzip -9n >"$root/usr/share/doc/hellojohn/changelog.gz"

  install -Dt "$root/DEBIAN" "$from"/{postinst,prerm,postrm}
  touch "$root/../control"
  libraries=$(cd "$work/source" && dpkg-shlibdeps -l"$system_libraries" -O "$root/usr/bin/hellojohn" | sed -n 's/^shlibs:Depends=//p')
  control=$(<"$from/control")
  control=${control/@VERSION@/"$version"}
  control=${control/@ARCHITECTURE@/"$architecture"}
  control=${control/@MAINTAINER@/"$maintainer"}
  control=${control/@LIBRARIES@/"$libraries"}
  control=${control/@SIZE@/"$(du -sk --apparent-size "$root" | cut -f1)"}
  echo "$control" >"$root/DEBIAN/control"
  (cd "$root" && find usr -type f -print0 | LC_ALL=C sort -z | xargs -0 md5sum >DEBIAN/md5sums)
  dpkg-deb --root-owner-group -Zgzip -z6 --build "$root" "$file" >/dev/null
  publish "$file"
}
