#!/usr/bin/env bash
# The release build. Its cost is the unit of the budgets in docs/internals/ci.md.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../lib.sh"

build_release
