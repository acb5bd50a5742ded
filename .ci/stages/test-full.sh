#!/usr/bin/env bash
# The ignored tests: exhaustive sets, the manual's commands, sessions of gdb, and comparisons with etcd 3.4 and 3.5.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../lib.sh"

build_debug
ignored=(-- --ignored --skip tune_ --skip real_file_systems)

# The unit tests only compute, so they can use the time in which the rest of this stage waits.
nice -n 19 cargo test --workspace --locked --lib --no-fail-fast "${ignored[@]}" >"$work/unit-tests" 2>&1 &
unit_tests=$!
trap 'kill "$unit_tests" 2>/dev/null || true; rm -rf "$work"' EXIT

install_debian cmake gdb golang-go openjdk-17-jdk-headless python3-pytest
fetch_etcd
# The default tests run the debug build of `squall`. These run the one that users get, which is several times faster.
build_release
ln -s "$root"/target/debug/{squall-node,squall-ctl,examples} "$(dirname "$squall")"
status=0
SQUALL_UNDER_TEST=$squall cargo test --workspace --locked --bins --test '*' --no-fail-fast "${ignored[@]}" || status=$?

wait "$unit_tests" || status=$?
cat "$work/unit-tests"
exit "$status"
