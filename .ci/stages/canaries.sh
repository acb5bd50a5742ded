#!/usr/bin/env bash
# Every planted bug is found by the expected checker.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../lib.sh"

build_release
sweep=("$squall" sweep --reports "$work/reports" --recheck 0% --no-regressions)

"${sweep[@]}" scenarios/canary --count 100
"${sweep[@]}" scenarios/classics --sensitivity --count 20
