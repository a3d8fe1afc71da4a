# shellcheck shell=bash
# The license texts of the crates in the binary; sourced by scripts/package.

# Name, version, license, repository and directory of each crate that is linked, with tabs between them.
linked_crates() (
  cd "$HJ_ROOT" || exit
  linked=$(cargo tree --locked --package hellojohn --edges normal,no-proc-macro --prefix none --format '{p}') || exit
  cargo metadata --locked --format-version 1 --filter-platform "$(rustc --print host-tuple)" |
    jq -r --arg linked "$linked" '($linked | split("\n") | map(split(" ")[:2] | join(" "))) as $linked
      | .packages | sort_by(.name, .version)[] | select(.source and ("\(.name) v\(.version)" | IN($linked[])))
      | [.name, .version, .license // "see below", .repository // "its package", (.manifest_path | rtrimstr("/Cargo.toml"))] | @tsv'
)

# Prints the notices.
third_party_notices() {
  local crates name version license repository directory files file
  crates=$(linked_crates) || crates=''
  [[ -n $crates ]] || die "cargo cannot list the linked crates; the reason is above"
  echo "hellojohn is linked with these Rust crates. None of them was changed. Each has its own license."
  while IFS=$'\t' read -r name version license repository directory; do
    printf '\n======== %s %s\nLicense: %s\nSource: %s\n' "$name" "$version" "$license" "$repository"
    # Some crates bring C code with a license of its own, in a directory below.
    files=$(cd "$directory" && find . -maxdepth 4 -type f \( -iname 'licen[cs]e*' -o -iname 'copying*' -o -iname 'copyright*' \
      -o -iname 'notice*' -o -iname unlicense \) ! -name '*.rs' ! -path './tests/*' -printf '%P\n' | LC_ALL=C sort)
    if [[ -z $files ]]; then
      echo "The crate's package has no license file. The text is at the source."
      continue
    fi
    while IFS= read -r file; do
      printf '\n---- %s\n\n' "$file"
      cat "$directory/$file"
    done <<<"$files"
  done <<<"$crates"
}

# fill_notices DIRECTORY: what every kind of package carries about licenses.
fill_notices() {
  # shellcheck disable=SC2154 # the variable is that of scripts/package
  install -Dm644 -t "$1" "$HJ_ROOT/deployments/debian/copyright" "$work/THIRD-PARTY-NOTICES"
}
