# shellcheck shell=bash
# Compares the skipped checks of a run with those that CI allows; sourced by scripts/test.

# check_skips LIST SKIPS: fails for a line of SKIPS that LIST does not allow, and for an entry of LIST without a reason.
check_skips() {
  local line start allowed=() status=0
  while IFS= read -r line || [[ -n $line ]]; do
    case $line in
      '' | '#'*) ;;
      [!\ ]*' | '[!\ ]*) allowed+=("${line%% | *}") ;;
      *)
        note "write this entry of $1 as 'TEXT | REASON': $line"
        status=1
        ;;
    esac
  done <"$1" || return
  while IFS= read -r line; do
    for start in "${allowed[@]}"; do
      if [[ $line == "SKIPPED: $start"* ]]; then continue 2; fi
    done
    note "$1 does not allow: $line"
    status=1
  done < <(sort -u "$2")
  return "$status"
}
