#!/usr/bin/env bash
# The ignored tests: long simulations, the manual's commands, sessions of gdb, and comparisons with etcd 3.4 and 3.5.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../lib.sh"

install_debian cmake gdb golang-go openjdk-17-jdk-headless python3-pytest
fetch_etcd
build_debug
build_release
cargo build --release --locked --example misbehaving

# The slow stage `exhaustive` passes a filter for the tests that this one skips.
options=(--locked --no-fail-fast -- --ignored --skip tune_ --skip real_file_systems "${@:---skip=::full_}")
status=0
# These test programs use the libraries and the binary of the release build.
optimised=(commands etcd supervisor)
cargo test --release --package={squall,squall-tests,squall-supervisor} "${optimised[@]/#/--test=}" "${options[@]}" || status=$?

others=$(cargo metadata --no-deps --format-version 1 | python3 -c '
import json, sys
targets = [target for package in json.load(sys.stdin)["packages"] for target in package["targets"]]
print(*("--test=" + it["name"] for it in targets if it["kind"] == ["test"] and it["name"] not in sys.argv))' "${optimised[@]}")
read -ra others <<<"$others"
cargo test --workspace --lib --bins "${others[@]}" "${options[@]}" || status=$?
exit "$status"
