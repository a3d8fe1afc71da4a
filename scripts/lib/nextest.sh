# shellcheck shell=bash disable=SC2016 # the programs are awk's
# Runs nextest and reads its report; sourced by scripts/test.

# nextest keeps its report here wherever cargo builds.
REPORT=$HJ_ROOT/target/nextest/default/junit.xml

# count_passes COMMAND…: runs nextest, and shows a count in place of its lines for passed tests, which would bury a failure.
count_passes() {
  local line passed=0
  NEXTEST_STATUS_LEVEL=pass CARGO_TERM_COLOR=never "$@" 2>&1 | while IFS= read -r line; do
    if [[ ! $line =~ ^\ +PASS\ \[ ]]; then
      printf '%s\n' "$line" >&2
    elif ((++passed % 50 == 0)); then
      note "$passed tests passed"
    fi
  done
}

# run_nextest ARGUMENT…: also collects what the tests have skipped.
run_nextest() {
  local status=0
  rm -f "$REPORT"
  cargo nextest run --locked --tool-config-file "hellojohn:$HJ_ROOT/scripts/nextest.toml" "$@" || status=$?
  if [[ -e $REPORT ]]; then
    # Only the report has the output of passing tests.
    grep -oh 'SKIPPED: [^<]*' "$REPORT" >>"$HJ_SKIPS" || true
    if [[ -n ${HJ_JUNIT:-} ]]; then
      install -D -m 644 "$REPORT" "$HJ_JUNIT"
      note "the report of the tests is in $HJ_JUNIT"
    fi
    # 100 means that tests failed. After a failure of nextest itself, a later run must not resume from its report.
    ((status == 0 || status == 100)) || rm "$REPORT"
  elif ((status == 0)); then
    # Without it a skipped test would look like one that passed.
    note "nextest wrote no $REPORT: what was skipped is not known"
    status=1
  fi
  return "$status"
}

# results_of LIST: prints AREA RESULT SECONDS NAME for each test of the list. A test that the report lacks has failed.
results_of() {
  { cat "$REPORT" 2>/dev/null || true; } | awk -v list="$1" '
    function attribute(name, value) {
      value = substr($0, index($0, " " name "=\"") + length(name) + 3)
      return substr(value, 1, index(value, "\"") - 1)
    }
    FILENAME == list { test = $3 " " $4; print $1, (test in result ? result[test] : "failed"), seconds[test] + 0, $4; next }
    /<testcase / { test = attribute("classname") " " attribute("name"); result[test] = "passed"; seconds[test] = attribute("time") }
    /SKIPPED: / && result[test] == "passed" { result[test] = "skipped" }
    /<(failure|error|skipped)/ { result[test] = "failed" }' - "$1"
}
