#!/usr/bin/env bash
# Clippy without warnings. `library/features` checks each feature alone.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../lib.sh"

cargo clippy --workspace --all-targets --locked -- -D warnings
