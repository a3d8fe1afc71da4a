# shellcheck shell=bash
# shellcheck disable=SC2154 # it shares variables with keycloak-server
# The turns of the benchmark keycloak-server, and the checks that both do the same work. SERVER is `ours` or `theirs`.

pid_of() { if [[ $1 == ours ]]; then node_pid 1; else keycloak_pid keycloak; fi; }

# memory_mib SERVER VmRSS|VmHWM|RssFile
memory_mib() { awk -v name="$2:" '$1 == name {printf "%.0f", $2 / 1024}' "/proc/$(pid_of "$1")/status"; }

# locate SERVER: sets PLACE to the directory of its credentials, its URL and its four paths.
locate() {
  if [[ $1 == ours ]]; then
    PLACE=("$HJ_HOME" "$(node_url 1)" "${OUR_PATHS[@]}")
  else
    PLACE=("$HJ_HOME/theirs" "$keycloak_url" "${KEYCLOAK_PATHS[@]}")
  fi
}

# act SERVER COMMAND ARGUMENT…: a command of company.py.
act() { locate "$1" && company_act "${PLACE[@]}" "${@:2}"; }

# request SERVER WHAT COMMAND…: as company_request.
request() {
  locate "$1"
  if [[ $2 == 'client credentials' ]]; then
    "${@:3}" "${PLACE[1]}${PLACE[3]}" "$(basic "${PLACE[0]}" service)" POST grant_type=client_credentials
  else
    company_request "${2%, one connection}" "${PLACE[@]}" "${@:3}"
  fi
}

count_audit_rows() {
  if [[ $1 == ours ]]; then company_sql -c 'SELECT count(*) FROM audit_events'; else keycloak_sql -c 'SELECT count(*) FROM event_entity'; fi
}

# compiler_ticks PID: hundredths of a second that the threads of a JIT compiler have taken. Other threads can end meanwhile.
compiler_ticks() {
  { cat "/proc/$1"/task/*/stat 2>/dev/null || true; } |
    awk -v hz="$(getconf CLK_TCK)" '/\(C[12] CompilerThre/ {sub(/^.*\) /, ""); sum += $12 + $13} END {printf "%.0f", sum * 100 / hz}'
}

# with_compiler_time PID COMMAND…: adds the compiler's seconds to the command's JSON.
with_compiler_time() {
  local before turn
  before=$(compiler_ticks "$1")
  turn=$("${@:2}") || return
  echo "${turn%\}}, \"compiler\": $(($(compiler_ticks "$1") - before))e-2}"
}

# The log has each result too, because a run removes its directory.
keep_result() { jq -c . <<<"$1" | tee -a "$results" >&2; }

# run_turn TABLE KIND SECONDS SERVER WHAT WORK: WORK is what an answer must show, as work_of prints it.
run_turn() {
  local table=$1 kind=$2 server=$4 what=$5 work=$6 connections=$connections pid rows turn found
  if [[ $what == *', one connection' ]]; then connections=1; fi
  local unanswered=$connections load=(request "$server" "$what" send_for "$3")
  if [[ $what == 'password login' ]]; then load=(act "$server" repeat "$3" "${login_users[@]}") unanswered=0; fi
  pid=$(pid_of "$server") rows=$(count_audit_rows "$server")
  turn=$(time_turn "$server" "$pid" with_compiler_time "$pid" "${load[@]}") || die "$what: the turn of $server failed"
  rows=$(($(count_audit_rows "$server") - rows))
  keep_result "$(jq --arg table "$table" --arg kind "$kind" --arg what "$what" --argjson audit_rows "$rows" \
    --argjson unanswered "$unanswered" --argjson mib "$(memory_mib "$server" VmHWM)" \
    '{$table, $kind, $what} + . + {$unanswered, $audit_rows, $mib}' <<<"$turn")"
  if [[ $kind == counted ]]; then check_plausible "$turn"; fi
  [[ -n $work ]] || return 0
  if [[ $table == defaults && $server == ours ]]; then work=${work/access:RS256/access:EdDSA}; fi
  # After the turn, because introspection answers 200 for a token that has expired meanwhile.
  found=$(request "$server" "$what" work_of) || die "$what: $server gave no usable answer"
  # Keycloak's introspection repeats the claims of the token.
  [[ ${found/active,email/active} == "$work" ]] || die "$what: the work is not the same; $server answers with '$found' instead of '$work'"
}

# run_round TABLE KIND SECONDS SERVER…: a turn of each row. The audited rows come last, so no late request of theirs counts for another.
run_round() {
  local row server
  for row in userinfo=email 'userinfo, one connection=email' introspection=active 'client credentials=access:RS256' \
    refresh=access:RS256,id:RS256,refresh_token 'single sign-on=access:RS256,id:RS256,refresh_token' 'password login='; do
    for server in "${@:4}"; do run_turn "$1" "$2" "$3" "$server" "${row%%=*}" "${row#*=}"; done
  done
}

# refresh_with SERVER TOKEN: prints the successor.
refresh_with() {
  locate "$1"
  curl -sf -m 60 -H "$(basic "${PLACE[0]}" web)" "${PLACE[1]}${PLACE[3]}" -d "grant_type=refresh_token&refresh_token=$2" | jq -er .refresh_token
}

# stored_hash_costs SERVER: of the users who repeat the password login.
stored_hash_costs() {
  local users="split_part(email, '@', 1) = ANY (string_to_array('${login_users[*]}', ' '))"
  if [[ $1 == ours ]]; then
    company_sql -c "SELECT DISTINCT substring(password_hash FROM '^.argon2id.v=19.(m=[0-9]+,t=[0-9]+,p=[0-9]+)') FROM users WHERE $users"
  else
    keycloak_sql -c "SELECT credential_data FROM credential JOIN user_entity ON user_entity.id = user_id WHERE $users" |
      jq -r '.hashIterations as $passes | .additionalParameters | select(.type == ["id"]) | "m=\(.memory[0]),t=\($passes),p=\(.parallelism[0])"' | sort -u
  fi
}

# check_settings SERVER EXPECTED: tries a user without a group and a refresh token that was used before, and reads the cost of the hashes.
check_settings() {
  local access=restricted tokens=rotation first next found
  patiently act "$1" repeat 0 "${login_users[@]}" >/dev/null
  if act "$1" try template >/dev/null 2>&1; then access=open; fi
  first=$(act "$1" try "${login_users[0]}")
  # Keycloak misses a reuse if all refreshes fall into one second. Only the clock can end this wait.
  sleep 1.2
  # Twice, because hellojohn lets a client repeat its last refresh.
  next=$(refresh_with "$1" "$first") || die "$1 refuses a new refresh token"
  refresh_with "$1" "$next" >/dev/null || die "$1 refuses the successor of a refresh token"
  if refresh_with "$1" "$first" >/dev/null; then tokens=reuse; fi
  found="$access, $tokens, $(stored_hash_costs "$1")"
  [[ $found == "$2" ]] || die "the work is not as described; $1 has '$found' instead of '$2'"
}
