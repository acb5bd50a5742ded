#!/usr/bin/env bash
# The README's commands, which share one build, and the five-minute tutorial with that build.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../lib.sh"

expect_exit 0 cargo squall run scenarios/smoke/first.yaml --seed 1
expect_output 'VALID  first (seed 1, 5 nodes'
expect_exit 1 cargo squall run scenarios/smoke/first.yaml --seed 1 --bug stale-read --fail-fast
expect_output 'INVALID  first (seed 1, 5 nodes'
expect_output "c3's op57 (get k4) found c4-6, although c2's op54 (put k4 = c2-12)"
cargo test --workspace --locked --no-fail-fast
expect_exit 0 env SQUALL_DOCS=/docs/tutorial.md cargo test --workspace --locked --test commands -- --exact docs::runner::commands_behave_as_documented
expect_output '1 passed'
