#!/usr/bin/env bash
# Clippy without warnings, also with each feature of `squall` alone.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../lib.sh"

cargo clippy --workspace --all-targets --locked -- -D warnings
# With `_as-tested`, only the crates that have these features are checked again. The stage `extras` checks them without it.
for feature in '' harness cluster cli; do
  cargo clippy --package squall --no-default-features --features "_as-tested,$feature" --locked -- -D warnings
done
