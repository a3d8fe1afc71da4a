# shellcheck shell=bash
# The ways to install a release, and a build of an older one to try beside this tree.

# The newest release. This build must work beside it, and be as fast. `scripts/release --set-version` sets it.
# shellcheck disable=SC2034 # for the scripts that source this file
PREVIOUS_RELEASE=bed00a9d
# shellcheck disable=SC2034 # for the scripts that source this file
INSTALL_WAYS=(archive deb image compose cluster ansible chart restore cargo)

# released_build COMMIT PROFILE: prints the program of that release. Builds it unless it was built before; false when this clone lacks the commit.
released_build() {
  local commit place program
  commit=$(git -C "$HJ_ROOT" rev-parse --verify --quiet "$1^{commit}") || return 1
  place=$HJ_ROOT/.local/releases/$commit
  program=$place/hellojohn-$2
  if [[ ! -x $program ]]; then
    say "building the release $1 ($2 profile; this takes minutes)"
    git -C "$HJ_ROOT" worktree prune
    if [[ ! -e $place/source ]]; then git -C "$HJ_ROOT" worktree add --quiet --detach "$place/source" "$commit"; fi
    (
      export CARGO_TARGET_DIR=$place/target CARGO_INCREMENTAL=0
      cd "$place/source" && with_cached_dependencies "$2" cargo build --locked --profile "$2" --bin hellojohn &&
        mv "$(profile_program "$2")" "$program"
    ) >&2 || die "the release $1 was not built; the reason is above"
    git -C "$HJ_ROOT" worktree remove --force "$place/source"
    rm -rf "$place/target"
  fi
  echo "$program"
}
