#!/usr/bin/env bash
# Every planted bug is found by the expected checker.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../lib.sh"

build_release
sweep=("$squall" sweep --reports "$work/reports" --recheck 0% --no-regressions)

"${sweep[@]}" scenarios/canary --count 100
"${sweep[@]}" scenarios/classics --sensitivity --count 20

# A change of timing can take a regression away from its situation. Where its bug is planted, it must still find it.
for pair in hand-over-to-a-removed-member:follow-the-hint leader-that-applies-late:read-index-from-applied \
  read-from-a-leader-that-was-replaced:stale-contact snapshot-given-up:snapshot-cut-short truncated-before-snapshot:truncate-eagerly; do
  expect_exit 1 "${sweep[@]}" "scenarios/regressions/${pair%:*}.yaml" --bug "${pair#*:}" --cause-share 0%
done
