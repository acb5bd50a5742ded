#!/usr/bin/env bash
# Every planted bug is found by the expected checker, and the general scenarios find a sample of them unaided.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../lib.sh"

build_release
sweep=("$squall" sweep --reports "$work/reports" --recheck 0% --no-regressions)

"${sweep[@]}" scenarios/canary --count 100
"${sweep[@]}" scenarios/classics --sensitivity --count 20

# The sample has bugs in Raft, storage, availability, rarely used fields and abandoned calls.
sample=(forget-vote stale-read truncate-one-too-many no-dir-sync heartbeat-abandoned minority-leader full-leader-stays
  count-stops-at-limit abandoned-waiter-stays watch-skips-snapshot)
"$squall" score --strict --bases 1 --budget 120s --reports "$work/reports" "${sample[@]/#/--bug=}"
