# shellcheck shell=bash disable=SC2016 # the programs are awk's and jq's
# Reads tests/tiers.txt, and finds the tests that no tier runs; sourced by scripts/test, in the root of the checkout.

TIERS=(short ci all timed)
declare -A TIER_OF=() FOLDERS_OF=()
AREAS=()

read_tiers() {
  local tier area folders
  while read -r tier area folders || [[ -n $tier ]]; do
    [[ -n $tier && $tier != '#'* ]] || continue
    [[ " ${TIERS[*]} " == *" $tier "* && -n $folders && -z ${TIER_OF[$area]:-} ]] ||
      die "tests/tiers.txt: '$tier $area $folders' needs a tier (${TIERS[*]}), an area that no other line has, and folders"
    [[ $folders != *tests/scripts/* || $folders != *[[:blank:]]* ]] || die "tests/tiers.txt: give the folder of scripts in $area its own area"
    AREAS+=("$area") TIER_OF[$area]=$tier FOLDERS_OF[$area]=$folders
  done < <(tr -d '\r' <tests/tiers.txt)
}

# areas_of TIER…
areas_of() {
  local area
  for area in "${AREAS[@]}"; do
    if [[ " $* " == *" ${TIER_OF[$area]} "* ]]; then echo "$area"; fi
  done
}

has_scripts() { [[ ${FOLDERS_OF[$1]} == tests/scripts/* ]]; }

# Puts the area before each line, which begins with a path. Without one, the area is `-`.
with_area() {
  local area
  awk 'NR == FNR { for (i = 2; i <= NF; i++) area[$i] = $1; next }
    {
      path = $1
      sub(/\.rs$/, "", path)
      while (!(path in area) && sub(/\/[^\/]*$/, "", path));
      print (path in area ? area[path] : "-"), $0
    }' <(for area in "${AREAS[@]}"; do echo "$area ${FOLDERS_OF[$area]}"; done) -
}

# Prints AREA FILE for each test of a script. The scripts of the product and other tests call those in lib/.
script_tests() { find tests/scripts -type f ! -path 'tests/scripts/lib/*' ! -name '.*' ! -name '*~' | LC_ALL=C sort | with_area; }

# Prints AREA FILE FUNCTION for each test in the Rust sources.
source_tests() {
  grep -rlZE --include='*.rs' --exclude-dir=target '#\[(tokio::)?test' src raft tests scripts | xargs -0 awk '
    /^ *#\[(tokio::)?test[](]/ { is_test = 1 }
    is_test && match($0, /fn [a-z0-9_]+/) { is_test = 0; print FILENAME, substr($0, RSTART + 3, RLENGTH - 3) }' | with_area
}

# Turns the JSON of `cargo nextest list` into lines of AREA PATH BINARY NAME IS_IGNORED. The modules of a program `it` are
# folders. Every other test has the folder of its package.
built_tests() {
  jq -r --arg root "$PWD/" '."rust-suites"[] | . as $suite | (.cwd + "/" | ltrimstr($root)) as $package | .testcases | to_entries[]
    | (if $suite."binary-name" == "it" then $package + "tests/it/" + (.key | split("::")[:-1] | join("/"))
       elif $package == "" then "src" else $package end) as $path
    | "\($path) \($suite."binary-id") \(.key) \(.value.ignored)"' | with_area
}

# check_tiers LIST AREA…: fails for a test that no tier runs. LIST has the built tests, at least those of these areas.
check_tiers() {
  local faults
  faults=$({ script_tests && source_tests; } | awk -v list="$1" -v built_areas=" ${*:2} " -v areas="${AREAS[*]}" '
    $1 == "-" { print $2 " has tests but no tier; add its folder to tests/tiers.txt"; next }
    FILENAME == list {
      if ($5 == "true") print $4 " is ignored; move it to the folder of a later tier instead"
      sub(/.*::/, "", $4)
      built[$1, $4]++
      next
    }
    { has_tests[$1] }
    NF == 3 && index(built_areas, " " $1 " ") && built[$1, $3]-- < 1 {
      print "a test named " $3 " is in no test program; is a `mod` missing near " $2 "?"
    }
    END {
      for (count = split(areas, area); count; count--) {
        if (!(area[count] in has_tests)) print "the area " area[count] " has no test; correct its folders in tests/tiers.txt"
      }
    }' "$1" - | sort -u) || return
  [[ -z $faults ]] || { echo "$faults" >&2 && return 1; }
}
