#!/usr/bin/env bash
# Clippy without warnings for each feature with only its own dependencies and for the fuzz target. The generated protobuf code is current, and the documentation builds without warnings.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../../lib.sh"

cargo clippy --package xtask --all-targets --features protogen,floor --locked -- -D warnings
for feature in '' harness cluster cli; do
  cargo clippy --package squall --no-default-features --features "$feature" --locked -- -D warnings
done
cargo clippy --package squall-bench --benches --features compare --locked -- -D warnings

# The fuzz target is a separate workspace. This gives it the same versions of dependencies.
cp Cargo.lock sim/scenario/fuzz
cargo clippy --manifest-path sim/scenario/fuzz/Cargo.toml -- -D warnings

cargo test --quiet --locked --package xtask --features protogen --bin protogen
RUSTDOCFLAGS='--cfg madsim -D warnings' cargo doc --workspace --lib --no-deps --locked --keep-going --features squall/binary,squall/tonic
