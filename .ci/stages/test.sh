#!/usr/bin/env bash
# The README's two commands, of which the second reuses the build of the first.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../lib.sh"

expect_exit 0 cargo squall run scenarios/smoke/first.yaml --seed 1
expect_output 'VALID  first (seed 1, 5 nodes'
cargo test --workspace --locked --no-fail-fast
