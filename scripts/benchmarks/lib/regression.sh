# shellcheck shell=bash
# Tells a regression from noise, for scripts/benchmarks/release. Needs bench.sh and oidc.sh.

# compare_turns AIMS RESULTS: one object for each kind of work, with the ratio of the two builds, its noise and its aim.
# The noise is half the 95 % confidence interval of the turns' ratios. A series approximates Student's t for it.
# One very slow turn widens that interval, so the noise reaches at most from the median to the best turn.
compare_turns() {
  jq -s --argjson aims "$1" "$JQ_FIGURES"'
    def ratios(time): group_by(.turn) | map(map({(.build): ratio(.answers; time)}) | add | ratio(.new; .old));
    def noise: length as $turns | ($turns - 1) as $freedom | (add / $turns) as $mean
      | if $freedom == 0 then null else
          [(map(pow(. - $mean; 2)) | add / $freedom / $turns | sqrt) * (1.96 + 2.4 / $freedom + 3 / pow($freedom; 2)), max - median]
          | min | round2
        end;
    group_by(.what) | map({what: .[0].what, aim: ($aims[.[0].what] // $aims.other), ratio: (ratios(.cpu) | median | round2),
      noise: (ratios(.cpu) | noise), range: (ratios(.cpu) | "\(min | round2) to \(max | round2)"),
      wall: (ratios(.seconds) | median | round2)})' "$2"
}

# fail_on_regression ROWS: ends the script if a ratio plus its noise is below its aim.
fail_on_regression() {
  local slower
  slower=$(jq -r "$JQ_FIGURES"'map(select(.noise and (.ratio + .noise | round2) < .aim)
    | "\(.what) has \(.ratio) times the rate, with a noise of \(.noise)") | join("; ")' <<<"$1")
  [[ -z $slower ]] || measured_fault "this build is slower than the previous release: $slower"
}
