# shellcheck shell=bash disable=SC2154 # the variables are those of scripts/package
# The tar archive, and the files that it shares with the Debian package; sourced by scripts/package.

# copy_tracked DIRECTORY PATHSPEC…: only what git knows, so that no secret in the checkout is shipped.
copy_tracked() {
  mkdir -p "$1"
  git -C "$HJ_ROOT" ls-files -z -- "${@:2}" | tar -C "$HJ_ROOT" --dereference --hard-dereference --null -T - --mode=u+w,go=rX -c |
    tar -C "$1" --no-same-owner -x
}

# fill_prefix DIRECTORY: the files as they lie below /usr or /usr/local.
fill_prefix() {
  local prefix=$1 program=$work/hellojohn linked
  install -D "$program" "$prefix/bin/hellojohn"
  install -Dm644 -t "$prefix/lib/systemd/system" "$HJ_ROOT"/deployments/systemd/*.{service,timer}
  install -Dm644 "$HJ_ROOT/deployments/systemd/sysusers.conf" "$prefix/lib/sysusers.d/hellojohn.conf"

  mkdir -p "$prefix/share/man/man1"
  "$program" man "$prefix/share/man/man1" >/dev/null
  gzip -9n "$prefix"/share/man/man1/*
  "$program" completions bash | install -Dm644 /dev/stdin "$prefix/share/bash-completion/completions/hellojohn"
  "$program" completions zsh | install -Dm644 /dev/stdin "$prefix/share/zsh/site-functions/_hellojohn"
  "$program" completions fish | install -Dm644 /dev/stdin "$prefix/share/fish/vendor_completions.d/hellojohn.fish"

  grep -qF "localhost/hellojohn:$version}" "$HJ_ROOT/deployments/compose/compose.yaml" ||
    die "deployments/compose/compose.yaml names another image than localhost/hellojohn:$version; correct it"
  # Small systems drop share/doc, so the examples are not in it. The links keep the manual's references right.
  copy_tracked "$prefix/share/hellojohn" configs deployments ':!deployments/debian' ':!deployments/image' ':!*.gitignore'
  # The manual also links to a few texts and example programs among the sources.
  mapfile -t linked < <(git -C "$HJ_ROOT" grep -hoE '\]\((\.\./)+(src|tests)/[^)#]+' -- docs | sed -E 's#^\]\((\.\./)+##')
  copy_tracked "$prefix/share/doc/hellojohn" README.md docs "${linked[@]}"
  ln -s ../../hellojohn/configs ../../hellojohn/deployments "$prefix/share/doc/hellojohn/"
  fill_notices "$prefix/share/doc/hellojohn"
}

make_archive() {
  local name=hellojohn-$version
  local file=$work/$name-linux-$architecture.tar.gz
  fill_prefix "$work/$name"
  install -m644 "$HJ_ROOT/LICENSE" "$work/$name/share/doc/hellojohn/"
  # No entries for directories: unpacked into /usr/local, they would change owner and mode of those that are there.
  (cd "$work" && find "$name" ! -type d -print0 | LC_ALL=C sort -z | steady_tar --null -T - -c) | gzip -n >"$file"
  publish "$file"
}
