# shellcheck shell=bash disable=SC2154 # $work is that of scripts/try-install
# Checks that the ways of installing share; sourced by them.

# expect WHAT WANTED FOUND
expect() { [[ $3 == "$2" ]] || die "$1: expected '$2', found '$3'"; }

# quietly COMMAND…: its output is in $work/said, and is shown only when it fails.
quietly() {
  "$@" >"$work/said" 2>&1 && return 0
  tail -n 30 "$work/said" >&2
  die "this failed: $*"
}

# Reads the JSON report of `hellojohn seed` or `hellojohn dev`, and keeps the administrator's login as a request body.
keep_login() {
  (umask 077 && jq -e '{tenant_id: "local", client_id: "local-web", email: "admin@example.com",
    password: first(.. | .password? | strings)}' >"$work/login.json") || die "hellojohn showed no password"
}

# log_in URL [COMMAND…]: logs in, and asks with the token who that is. curl runs under the command.
log_in() {
  local url=$1 curl=("${@:2}" curl -sS -m 30 --fail-with-body) answer
  answer=$("${curl[@]}" "$url/v1/auth/login" -d @- <"$work/login.json") || die "the login at $url failed: $answer"
  answer=$(jq -r '"Authorization: Bearer " + .access_token' <<<"$answer" | "${curl[@]}" -H @- "$url/v1/me") ||
    die "$url refused its own token: $answer"
  expect "the account of the token" admin@example.com "$(jq -r .user.email <<<"$answer")"
  note "logged in at $url"
}

# see_console URL [COMMAND…]: its first page asks for the tenant.
see_console() {
  [[ $("${@:2}" curl -sS -m 30 "$1/login") == *'name="tenant"'* ]] || die "$1 does not show the console"
  note "the console is at $1"
}

# answers URL [COMMAND…]: true when the answer is a success.
answers() { "${@:2}" curl -fs -m 3 -o /dev/null "$1"; }

# doctor_finds_nothing COMMAND…: the command runs hellojohn with a node's settings. A restart may take a moment to settle.
doctor_finds_nothing() {
  wait_for 60 ask_doctor "$@" || die "doctor finds a problem: $(<"$work/doctor")"
  note "doctor finds no problem"
}
ask_doctor() { "$@" doctor </dev/null >"$work/doctor" 2>&1; }
