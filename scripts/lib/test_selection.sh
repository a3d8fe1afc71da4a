# shellcheck shell=bash
# What cargo must build for tests that are chosen by name; sourced by scripts/test.

# target_of FILE: the arguments of cargo for the target that has the tests of this file.
target_of() {
  local crate=${1#src/}
  crate=${crate%%/*}
  case $1 in
    tests/it/*) echo -p hellojohn --test it ;;
    raft/control/tests/*) echo -p hellojohn-control --test it ;;
    raft/control/*) echo -p hellojohn-control --lib ;;
    raft/tests/*) echo -p hellojohn-raft --test it ;;
    raft/*) echo -p hellojohn-raft --lib ;;
    tests/drill/*) echo -p hellojohn-drill --lib --test check ;;
    tests/harness/*) echo -p hellojohn-harness --lib ;;
    scripts/benchmarks/load/*) echo -p hellojohn-load --bins ;;
    *) if [[ -e $HJ_ROOT/src/$crate/Cargo.toml ]]; then echo -p "hellojohn-$crate" --lib; else echo -p hellojohn --lib; fi ;;
  esac
}

# test_files NAME: the files that may have a test whose name contains NAME. It reads the sources, because asking the
# tests would build them all.
test_files() (
  cd "$HJ_ROOT" || exit
  # shellcheck disable=SC2016 # the program is awk's
  grep -rlZE --include='*.rs' '#\[(tokio::)?test' src raft tests/it tests/drill tests/harness scripts/benchmarks/load | xargs -0 awk -v name="$1" '
    FNR == 1 {
      module = FILENAME
      if (module ~ /^src\/(boot|commands|jobs)\//) sub(/^src\//, "", module)
      else sub(/^(src\/[a-z]+|.*\/it|.*\/src|scripts\/load)\//, "", module)
      sub(/(\/mod)?\.rs$/, "", module)
      sub(/_tests$/, "", module)
      gsub(/\//, "::", module)
    }
    /#\[(tokio::)?test/ { is_test = 1 }
    is_test && match($0, /fn [a-z0-9_]+/) {
      is_test = 0
      test = substr($0, RSTART + 3, RLENGTH - 3)
      if (index(module "::" test, name) || index(module "::tests::" test, name)) { print FILENAME; nextfile }
    }'
)

# test_targets NAME…: the arguments of cargo that build these tests. If a name is not found, they build all tests.
test_targets() {
  local name files file targets=''
  for name in "$@"; do
    files=$(test_files "$name")
    if [[ -z $files ]]; then
      echo --workspace
      return
    fi
    while IFS= read -r file; do targets+=$(target_of "$file")$'\n'; done <<<"$files"
  done
  # cargo refuses --lib twice.
  echo "${SAME_FEATURES[*]} $(grep -oE -- '(-p|--test) [^ ]+|--lib|--bins' <<<"$targets" | LC_ALL=C sort -u | paste -sd' ' -)"
}
