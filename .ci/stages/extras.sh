#!/usr/bin/env bash
# Clippy without warnings for the feature `compare` and the fuzz target, which no other stage compiles.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../lib.sh"

cargo clippy --workspace --all-targets --features squall/compare --locked -- -D warnings

# The fuzz target is a separate workspace. This gives it the same versions of dependencies.
cp Cargo.lock sim/scenario/fuzz
cargo clippy --manifest-path sim/scenario/fuzz/Cargo.toml -- -D warnings
