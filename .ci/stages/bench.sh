#!/usr/bin/env bash
# The benchmark commands of docs/performance.md run.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../lib.sh"

build_release
PATH=$(dirname "$squall"):$PATH
squall bench world
squall bench checker
