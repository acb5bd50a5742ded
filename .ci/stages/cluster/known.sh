#!/usr/bin/env bash
# For a sample of the planted bugs, one night's entries cover the next night, and hide no other bug.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../../lib.sh"

build_release
.ci/known-nights "$squall" --count 4 --pairs 3 --least 1 forget-vote lease-never-expires stale-contact watch-resume-off-by-one recover-one-too-few
