# shellcheck shell=bash
# What the benchmarks share. Each prints its section of docs/reference/benchmarks.md, and everything else on stderr.

# True when the run only shows that the benchmark works: the smallest sizes, any build, a busy machine.
quick() { [[ ${HJ_BENCH_QUICK:-} == 1 ]]; }

# readme_section TITLE: the standard input becomes a section of the README. Keep it to a few sentences.
# The section on the page may show docs/NAME.svg, which the benchmark writes to HJ_PICTURE.
readme_section() { printf '## %s\n\n%s\n' "$1" "$(cat)" >"${HJ_README_SECTION:-/dev/null}"; }

# missed MESSAGE: an aim for speed or size is missed. It ends the script, so call it once, after the section is printed.
# scripts/bench adds the message to the section, and a release goes on. The section must show the figure.
missed() {
  if quick; then
    note "not judged in a quick run: $*"
  else
    printf 'missed: %s\n' "$*" >&2
    exit 3
  fi
}

# measured_fault MESSAGE: the figures show a fault, which stops a release. A busy machine can cause the same figures.
measured_fault() {
  if quick; then note "not judged in a quick run: $*"; else die "$*"; fi
}

cluster_format() { curl -sSf -m 30 -H "Authorization: Bearer $(<"$HJ_HOME/token")" "$(node_url 1)/v1/admin/cluster" | jq .format; }

# Version 0.1 does not name the format of its build, and passes at once. Needs size.sh.
has_newest_format() {
  local newest
  newest=$(node_field 1 .build.format)
  [[ $newest == null || $(cluster_format) == "$newest" ]]
}

# with_commas NUMBER: 1,000,000.
with_commas() { sed -E ':again;s/([0-9])([0-9]{3})($|,)/\1,\2\3/;t again' <<<"$1"; }
