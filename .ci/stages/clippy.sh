#!/usr/bin/env bash
# Clippy without warnings, also for the library without its packs.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../lib.sh"

cargo clippy --workspace --all-targets --locked -- -D warnings
cargo clippy --package squall --lib --no-default-features --locked -- -D warnings
cargo clippy --package squall --lib --no-default-features --features harness --locked -- -D warnings
