#!/usr/bin/env bash
# Clippy without warnings for each feature with only its own dependencies and for the fuzz target. The generated protobuf code is current, and released services compile for production.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../../lib.sh"

cargo clippy --package xtask --all-targets --features protogen --locked -- -D warnings
for feature in '' harness cluster compare cli; do
  cargo clippy --package squall --no-default-features --features "$feature" --locked -- -D warnings
done

# The fuzz target is a separate workspace. This gives it the same versions of dependencies.
cp Cargo.lock sim/scenario/fuzz
cargo clippy --manifest-path sim/scenario/fuzz/Cargo.toml -- -D warnings

cargo test --quiet --locked --package xtask --features protogen --bin protogen
bash .ci/stages/compat.sh production
