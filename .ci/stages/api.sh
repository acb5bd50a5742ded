#!/usr/bin/env bash
# The Rust API has every released item and no unreviewed one, and its documentation builds without warnings.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../lib.sh"

# rustdoc's lints apply to JSON as they do to HTML.
# The checksum makes cargo notice a change of the wrapper.
# These are the variables that `cargo clippy` sets, so the crates that it has checked are not checked again.
RUSTC_WORKSPACE_WRAPPER=$(rustc --print sysroot)/bin/clippy-driver CLIPPY_ARGS=-D__CLIPPY_HACKERY__warnings__CLIPPY_HACKERY__ \
  RUSTDOC=$root/.ci/api/rustdoc-json RUSTDOCFLAGS="--cfg madsim --cfg wrapper_$(cksum <.ci/api/rustdoc-json | tr -d ' ') -D warnings" \
  cargo doc --workspace --lib --no-deps --locked --keep-going --features squall/binary,squall/tonic

export PYTHONDONTWRITEBYTECODE=1
python3 -m unittest discover --quiet --start-directory .ci/api
# An earlier run may have documented a crate that no longer exists.
mapfile -t documented < <(cargo metadata --no-deps --format-version 1 | python3 -c '
import json, sys
for package in json.load(sys.stdin)["packages"]:
    for target in package["targets"]:
        if "lib" in target["kind"] and target["doc"] and target["name"].startswith("squall"):
            print("target/doc/" + target["name"] + ".json")')
.ci/api/check.py "${documented[@]}" ${SQUALL_API:+"$SQUALL_API"}
