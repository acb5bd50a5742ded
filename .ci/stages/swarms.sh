#!/usr/bin/env bash
# Twenty seeds of every classic and nightly scenario pass, and leave no gap in coverage.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../lib.sh"

build_release
sweep=("$squall" sweep --reports "$work/reports")

"${sweep[@]}" scenarios/classics --count 20 --strict --recheck 0% --no-regressions

# A swarm does not draw every fault in so few runs, which --strict would demand. Its other conditions are checked in the JSON report.
check_swarms() {
  "${sweep[@]}" "$@" --recheck 20% --no-regressions
  "$squall" merge "$work/reports/latest" --json --reports "$work/merged" >"$work/report.json"
  for gap in vacuous unjudged unanswered; do
    grep -qF "\"$gap\":[]" "$work/report.json" || fail "the sweep has gaps in coverage, which are listed above (JSON key: $gap)"
  done
}
mapfile -t swarms < <(find scenarios/nightly -name '*.yaml' ! -name everything.yaml | sort)
check_swarms "${swarms[@]}" --count 20
check_swarms scenarios/nightly/everything.yaml --count 50
