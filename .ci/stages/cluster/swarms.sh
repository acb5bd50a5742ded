#!/usr/bin/env bash
# Twenty seeds of every tutorial, classic and nightly scenario pass, and leave no gap in coverage. They find a sample of the planted bugs.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../../lib.sh"

build_release
sweep=("$squall" sweep --reports "$work/reports")

# --strict fails a scenario whose `sometimes` events never happen. That is checked from 20 runs on.
"${sweep[@]}" scenarios/{tutorial,smoke,classics} --count 20 --strict --no-regressions

# A swarm does not draw every fault in so few runs, which --strict would demand. Its other conditions are checked in the JSON report.
check_swarms() {
  "${sweep[@]}" "$@" --recheck 20% --no-regressions
  "$squall" merge "$work/reports/latest" --json --reports "$work/merged" >"$work/report.json"
  for gap in missing_events idle_checkers operations_without_success; do
    grep -qF "\"$gap\":[]" "$work/report.json" || fail "the sweep has gaps in coverage, which are listed above (JSON key: $gap)"
  done
}
mapfile -t swarms < <(find scenarios/nightly -name '*.yaml' ! -name everything.yaml | sort)
check_swarms "${swarms[@]}" --count 20
check_swarms scenarios/nightly/everything.yaml --count 50

# The sample has bugs in Raft, storage, availability, rarely used fields and abandoned calls.
sample=(forget-vote stale-read truncate-one-too-many no-dir-sync heartbeat-abandoned minority-leader full-leader-stays
  count-stops-at-limit abandoned-waiter-stays watch-skips-snapshot stale-contact truncate-eagerly)
"$squall" score --strict --bases 1 --budget 3M-units --reports "$work/reports" "${sample[@]/#/--bug=}"

# The debug build has overflow checks in every crate. With one seed, some swarm would test no fault.
build_debug
target/debug/squall sweep scenarios/nightly --seeds 6..8 --recheck 0% --no-regressions --reports "$work/reports"
