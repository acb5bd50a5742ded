#!/usr/bin/env bash
# All linearizability algorithms agree on random histories, and the benchmarks of docs/performance.md run.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../../lib.sh"

build_release
PATH=$(dirname "$squall"):$PATH
cargo bench -p squall-bench --bench checker -- --differential 5000
cargo bench -p squall-bench --bench checker
expect_exit 0 cargo bench -p squall-bench --bench checker -- --generate "$work/history.jsonl" --ops 2000
expect_exit 0 squall check "$work/history.jsonl" --model kv
squall bench simulator
