#!/usr/bin/env bash
# The dependencies follow the policy in deny.toml.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../lib.sh"

if command -v micromamba >/dev/null; then
  install_conda cargo-deny 0.19.0
else
  without_flags cargo install --quiet --debug --locked --root "$tools/cargo-deny-0.19.0" cargo-deny@0.19.0 || skip "cannot install cargo-deny"
fi
"$tools/cargo-deny-0.19.0/bin/cargo-deny" --log-level error --locked check licenses bans sources
