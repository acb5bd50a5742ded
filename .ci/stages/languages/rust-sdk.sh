#!/usr/bin/env bash
# The published Rust assertion SDK, unmodified and with coverage callbacks, detects a bug and passes the corrected program.
# shellcheck source=.ci/binary-examples.sh
source "$(dirname "$0")/../../binary-examples.sh"

enter_examples
cp -r "$root/.ci/programs/sdk-rust" "$work"
cd "$work/sdk-rust"
without_flags cargo clippy --quiet --locked -- -D warnings
without_flags cargo rustc --quiet --locked -- -C passes=sancov-module -C llvm-args=-sanitizer-coverage-level=3 \
  -C llvm-args=-sanitizer-coverage-trace-pc-guard
cp "$CARGO_TARGET_DIR/debug/sdk-rust" .
expect_exit 1 squall test -- ./sdk-rust
expect_output 'no deposit is lost'
expect_exit 0 squall test --count 20 -- ./sdk-rust fixed
expect_output 'the account is empty'
expect_output 'the account earns interest'
