#!/usr/bin/env bash
# Formatting of every workspace.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../lib.sh"

cargo fmt --all --check
rustfmt --edition 2024 --check sim/examples/link.rs sim/examples/*/src/*.rs sim/examples/d-engine/harness/src/main.rs sim/scenario/fuzz/src/main.rs \
  .ci/programs/sdk-rust/src/main.rs .ci/programs/test-command/races.rs
