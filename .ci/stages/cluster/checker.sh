#!/usr/bin/env bash
# All linearizability algorithms agree on random histories, and the benchmarks of docs/performance.md run.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../../lib.sh"

build_release
PATH=$(dirname "$squall"):$PATH
squall bench checker --differential 5000
squall bench checker
squall bench simulator
