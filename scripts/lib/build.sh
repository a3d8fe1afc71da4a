# shellcheck shell=bash
# Building with cargo, and finding a program that is built already; sourced by lib.sh.

# With this package beside it, any other one gets the dependencies that the whole workspace has built.
SAME_FEATURES=(-p hellojohn-test-features)

# Directory that cargo builds into.
cargo_target_dir() {
  local found
  found=$(cd "$HJ_ROOT" && cargo metadata --format-version 1 --no-deps --offline 2>/dev/null |
    sed -n 's/.*"target_directory":"\([^"]*\)".*/\1/p')
  echo "${found:-${CARGO_TARGET_DIR:-$HJ_ROOT/target}}"
}

# profile_directory PROFILE: where cargo builds with it.
profile_directory() {
  local directory=$1
  if [[ $directory == dev ]]; then directory=debug; fi
  echo "$(cargo_target_dir)/$directory"
}

# profile_program PROFILE: where cargo puts hellojohn.
profile_program() { echo "$(profile_directory "$1")/hellojohn"; }

# A checksum of every file of the checkout that git does not ignore, of the commit, and of the variables that ask for other code.
# False outside a clone: then only cargo knows what changed.
sources_checksum() (
  cd "$HJ_ROOT" && [[ -e .git ]] && git ls-files --error-unmatch Cargo.toml >/dev/null 2>&1 || exit 1
  {
    # cksum fails on a file that was deleted; its missing line changes the sum.
    git ls-files -z --cached --others --exclude-standard | LC_ALL=C sort -z | xargs -0 cksum -- 2>/dev/null || true
    # A script that is no longer executable has the same content.
    git ls-files -z --cached --others --exclude-standard |
      xargs -0 sh -c 'find "$@" -prune -perm -u+x' sh 2>/dev/null | LC_ALL=C sort || true
    # The program names its commit.
    git rev-parse --quiet --verify HEAD || true
    env | grep -E '^(RUSTFLAGS|CARGO_(BUILD_|ENCODED_)RUSTFLAGS|CARGO_PROFILE_[A-Z_]+)=' | LC_ALL=C sort || true
  } | cksum
)

# recorded_build PROFILE COMMAND…: runs a cargo command that builds hellojohn, and notes beside the program which
# sources it is made of.
recorded_build() {
  local program sources
  program=$(profile_program "$1")
  sources=$(sources_checksum) || sources=''
  (cd "$HJ_ROOT" && with_cached_dependencies "$@") || return
  [[ -x $program ]] || die "cargo built no $program"
  # A file that was edited meanwhile may or may not be in the program.
  if [[ -n $sources && $sources == "$(sources_checksum)" ]]; then
    echo "$sources $(cksum <"$program")" >"$program.sources"
  fi
}

# is_current PROGRAM: it is made of the sources as they are, and no other build has replaced it.
is_current() {
  local sources
  [[ -x $1 && -e $1.sources ]] && sources=$(sources_checksum) && [[ $(<"$1.sources") == "$sources $(cksum <"$1")" ]]
}

# build PROFILE: builds the binary and sets HJ_BIN. With a further argument `load` also the load generator.
build() {
  local profile=$1 args=(--locked)
  if [[ $profile == dev ]]; then
    # As the tests are built, so that they compile none of it again.
    args+=("${SAME_FEATURES[@]}")
  else
    args+=(--profile "$profile")
  fi
  say "building hellojohn ($profile profile; the first time takes minutes)"
  local began=$SECONDS
  recorded_build "$profile" cargo build "${args[@]}" -p hellojohn --bin hellojohn || exit
  if [[ ${2:-} == load ]]; then
    # In a turn of its own: built together, hellojohn would get features of libraries that only the other asks for.
    (cd "$HJ_ROOT" && with_cached_dependencies "$profile" cargo build "${args[@]}" -p hellojohn-load)
  fi
  note "built in $((SECONDS - began)) s"
  HJ_BIN=$(profile_program "$profile")
  # shellcheck disable=SC2034 # for the scripts that source this file
  HJ_LOAD=$HJ_BIN-load
}

# Sets HJ_BIN for a trial: HJ_PROGRAM, else a current build (of HJ_PROFILE, if that is set), else a new one.
# cargo alone would build again when CC or CFLAGS changed.
find_or_build() {
  local profile
  if [[ -n ${HJ_PROGRAM:-} ]]; then
    HJ_BIN=$(type -P "$HJ_PROGRAM") || die "HJ_PROGRAM names no program: $HJ_PROGRAM; give the path of a hellojohn"
    HJ_BIN=$(readlink -f "$HJ_BIN")
    say "using $HJ_BIN (HJ_PROGRAM)"
    return 0
  fi
  for profile in ${HJ_PROFILE:-dev dist release}; do
    HJ_BIN=$(profile_program "$profile")
    if is_current "$HJ_BIN"; then
      say "using $HJ_BIN: no source has changed since it was built"
      return 0
    fi
  done
  # The dev profile builds in a fraction of the time, and password hashing is optimised in it.
  build "${HJ_PROFILE:-dev}"
}

# Sets HJ_BIN and HJ_LOAD for a benchmark: HJ_PROGRAM and HJ_LOAD_PROGRAM (default: HJ_PROGRAM-load), else a build of what ships.
find_or_build_with_load() {
  if [[ -z ${HJ_PROGRAM:-} ]]; then
    build dist load
    return
  fi
  find_or_build
  local load=${HJ_LOAD_PROGRAM:-$HJ_BIN-load}
  HJ_LOAD=$(type -P "$load") || die "there is no load generator $load; set HJ_LOAD_PROGRAM to the path of a hellojohn-load"
  HJ_LOAD=$(readlink -f "$HJ_LOAD")
}

# build_drill: builds the drill program and sets HJ_DRILL.
build_drill() {
  say "building the drills"
  (cd "$HJ_ROOT" && with_cached_dependencies dev cargo build --locked -p hellojohn-drill)
  # shellcheck disable=SC2034 # for the scripts that source this file
  HJ_DRILL=$(cargo_target_dir)/debug/hellojohn-drill
}

# Sets HJ_DRILL after find_or_build: HJ_DRILL_PROGRAM (default: HJ_PROGRAM-drill), else a new build.
find_or_build_drill() {
  if [[ -z ${HJ_PROGRAM:-} ]]; then
    build_drill
    return
  fi
  local drill=${HJ_DRILL_PROGRAM:-$HJ_BIN-drill}
  HJ_DRILL=$(type -P "$drill") || die "there is no drill program $drill; set HJ_DRILL_PROGRAM to the path of a hellojohn-drill"
  HJ_DRILL=$(readlink -f "$HJ_DRILL")
}
