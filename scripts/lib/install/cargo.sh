# shellcheck shell=bash disable=SC2154 # the variables are those of scripts/try-install
# `cargo install --git` of the last commit, and `hellojohn dev` in an empty directory; sourced by scripts/try-install.

# shellcheck source=scripts/lib/install/checks.sh
. "$HJ_ROOT/scripts/lib/install/checks.sh"

stop_dev() {
  kill -TERM "$dev" 2>/dev/null || return 0
  wait_for 60 all_gone "$dev" || kill -KILL "$dev"
}

dev_spoke_or_ended() { jq -es 'length > 0' "$work/dev.json" >/dev/null 2>&1 || all_gone "$dev"; }

try_cargo() {
  if ! have cargo; then
    skip "install by cargo: cargo is not installed"
    return 0
  fi
  pg_bin >/dev/null || apt_install postgresql
  mkdir "$work/elsewhere"
  cd "$work/elsewhere" || exit
  quietly timeout 3600 cargo install --locked --git "file://$HJ_ROOT" --root "$work" "${cargo_options[@]}" hellojohn

  env -i PATH="$work/bin:/usr/bin:/bin" hellojohn dev --port "$HJ_INSTALL_PORT" --output json \
    >"$work/dev.json" 2>"$work/dev.log" &
  dev=$!
  trap stop_dev EXIT
  if ! wait_for 90 dev_spoke_or_ended || all_gone "$dev"; then
    die "hellojohn dev did not become ready: $(tail -n 5 "$work/dev.log")"
  fi
  keep_login <"$work/dev.json"
  log_in "$(jq -r .url "$work/dev.json")"
}
