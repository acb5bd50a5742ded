#!/usr/bin/env bash
# For two planted bugs, one night's entries cover the next night, and do not hide the other bug. `cluster/known` tries more.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../lib.sh"

build_release
.ci/known-nights "$squall" --count 4 --pairs 1 --least 1 lease-never-expires watch-resume-off-by-one
