#!/usr/bin/env bash
# No reference run takes over 3 % more instructions than its recorded count.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../lib.sh"

build_release
.ci/instructions "$squall"
