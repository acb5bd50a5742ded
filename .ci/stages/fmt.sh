#!/usr/bin/env bash
# Formatting of every workspace.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../lib.sh"

cargo fmt --all --check
rustfmt --edition 2024 --check sim/worked/link.rs sim/worked/*/src/*.rs sim/stranger/harness/src/main.rs
