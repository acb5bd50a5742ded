#!/usr/bin/env bash
# Every planted bug is found by the expected checker, and the general swarm finds seven of them unaided.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../lib.sh"

build_release
sweep=("$squall" sweep --reports "$work/reports" --recheck 0% --no-regressions)

"${sweep[@]}" scenarios/canary --count 100
"${sweep[@]}" scenarios/classics --sensitivity --count 20

# Exit code 1 is a violation. A timeout, a crash or a usage error has another code and does not count.
for bug in forget-vote stale-read txn-not-atomic truncate-one-too-many heartbeat-abandoned minority-leader full-leader-stays; do
  expect_exit 1 "${sweep[@]}" scenarios/nightly/swarm-kv.yaml --bug "$bug" --count 100 --max-fail 1
  echo "the swarm found $bug"
done
