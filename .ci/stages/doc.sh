#!/usr/bin/env bash
# The API documentation builds without warnings.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../lib.sh"

RUSTDOCFLAGS="--cfg madsim -D warnings" cargo doc --workspace --lib --no-deps --locked --keep-going
