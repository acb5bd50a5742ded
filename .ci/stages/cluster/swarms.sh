#!/usr/bin/env bash
# Twenty seeds of every tutorial, classic and nightly scenario pass, and leave no obligation open. They find a sample of the planted bugs.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../../lib.sh"

build_release
sweep=("$squall" sweep --reports "$work/reports")

"${sweep[@]}" scenarios/{tutorial,smoke,classics} --count 20 --strict --no-regressions

"${sweep[@]}" scenarios/nightly --count 20 --recheck 20% --no-regressions

# The sample has bugs in Raft, storage, availability, rarely used fields and abandoned calls.
sample=(forget-vote stale-read truncate-one-too-many no-dir-sync heartbeat-abandoned minority-leader full-leader-stays
  count-stops-at-limit abandoned-waiter-stays watch-skips-snapshot stale-contact truncate-eagerly)
"$squall" score --strict --bases 1 --budget 3M-units --reports "$work/reports" "${sample[@]/#/--bug=}"

# The debug build has overflow checks in every crate.
build_debug
target/debug/squall sweep scenarios/nightly --count 2 --recheck 0% --no-regressions --reports "$work/reports"
