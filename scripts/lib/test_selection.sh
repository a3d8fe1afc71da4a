# shellcheck shell=bash disable=SC2034 # the variables are for the scripts that source this file
# Which tests a run has, and what cargo must build for them; sourced by scripts/test.

# With this package beside it, any other one gets the dependencies that the whole workspace has built.
SAME_FEATURES=(-p hellojohn-test-features)

# The long tests, which plain scripts/test leaves out: those of clusters and backups, those that wait out an outage or a
# load, and those that try every combination, route or field.
SKIP_LONG_TESTS=(
  --skip full:: --skip cluster:: --skip cluster_faults:: --skip exchanged_disks:: --skip cli::processes:: --skip cli::backups::
  --skip events::collectors:: --skip store::migrations_under_load:: --skip nodes_that_migrate_at_the_same_moment
  --skip store::outages:: --skip store::watcher:: --skip store::readiness:: --skip store::failover:: --skip social::outages::
  --skip a_database_outage_is_no_logout --skip hanging_clients_do_not_delay_others --skip oauth::rotation::
  --skip api::import_exports:: --skip users_arrive_without_a_twin_through_429s
  --skip access::matrix:: --skip access::model:: --skip api::generated:: --skip console::crawl:: --skip console::documents::
  --skip cli::files::predictions:: --skip cli::files::round_trip:: --skip every_route_is_open_to_its_roles
  --skip an_unknown_field_anywhere_in_an_image --skip random_histories_reach_every_outcome
)

# The packages of plain scripts/test. It runs no drill and no benchmark, so it leaves out their programs.
SHORT_TEST_PACKAGES=(--workspace --exclude hellojohn-drill --exclude hellojohn-load)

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
