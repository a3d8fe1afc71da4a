# shellcheck shell=bash disable=SC2016,SC2154 # the programs are awk's, and scripts/test sets $work
# The results of a run by area: their times, and what a later `scripts/test --all` need not repeat; sourced by scripts/test.
# $work/results has a line of AREA RESULT SECONDS NAME for each test.

# What a result holds for. False outside a clone, where no run resumes.
run_checksum() { { sources_checksum && echo "$PROPTEST_RNG_SEED ${HJ_TEST_PGBOUNCER+pooled}"; } | cksum | cut -d' ' -f1; }

begin_results() {
  : >"$work/results"
  checksum=$(run_checksum) || checksum=none
  passed_areas=$(cargo_target_dir)/passed-areas/$checksum
}

has_passed() { [[ -e $passed_areas/$1 ]]; }

# remember_results AREA…: an area has passed if none of its tests failed or skipped a check, and no file changed meanwhile.
remember_results() {
  local area now
  now=$(run_checksum) || return 0
  mkdir -p "$passed_areas"
  for area in "$@"; do
    if [[ $now == "$checksum" && $(awk -v area="$area" '$1 == area {print $2}' "$work/results" | sort -u) == passed ]] &&
      ! grep -qsx 'every test has a tier' "$work/failed"; then
      : >"$passed_areas/$area"
    else
      rm -f "$passed_areas/$area"
    fi
  done
}

# Takes the results of the tests in $work/running from nextest's report, also after an interruption.
record_rust_results() {
  local areas
  [[ -s $work/running ]] || return 0
  results_of "$work/running" >>"$work/results"
  mapfile -t areas < <(cut -d' ' -f1 "$work/running" | sort -u)
  rm "$work/running"
  remember_results "${areas[@]}"
}

print_times() {
  local seconds count area
  say "the slowest tests:"
  sort -k3,3gr "$work/results" | awk 'NR <= 20 {printf "    %7.1f s  %s\n", $3, $4}' >&2
  say "time by folder (Rust tests run side by side, so their sum exceeds the time of the run):"
  awk '{seconds[$1] += $3; count[$1]++} END {for (area in count) print int(seconds[area] + 0.5), count[area], area}' "$work/results" |
    sort -rn | while read -r seconds count area; do
    printf '    %7d s  %4d tests  %-15s %s\n' "$seconds" "$count" "$area" "${FOLDERS_OF[$area]}" >&2
  done
}

# print_left_out AREA…: names all other areas, with the commands of their tiers.
print_left_out() {
  local tier others
  for tier in "${TIERS[@]}"; do
    others=$(areas_of "$tier" | grep -vxFf <(printf '%s\n' "$@") | xargs) || continue
    if [[ $tier == short ]]; then say "left to plain scripts/test: $others"; else say "left to scripts/test --$tier: $others"; fi
  done
  say "left to scripts/release: benchmarks with their aims, all drills, fuzzing and installs"
}
