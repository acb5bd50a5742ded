#!/usr/bin/env bash
# The ignored tests: long simulations, the manual's commands, sessions of gdb, and comparisons with etcd 3.4 and 3.5.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../lib.sh"

install_debian cmake gdb golang-go musl-tools openjdk-17-jdk-headless python3-pytest ruby time
fetch_etcd
build_debug
build_release
cargo build --release --locked --example misbehaving

# The slow stage `exhaustive` passes the other group.
group=${1:-default}
status=0

# long_tests SKIPPED CARGO-OPTION...: runs the group's tests in all selected programs that SKIPPED does not list.
long_tests() {
  local runner="target.'cfg(all())'.runner = ['$root/.ci/long-tests', '$group', '$1']"
  cargo test --locked --no-fail-fast --config "$runner" "${@:2}" || status=$?
}

# These test programs use the libraries and the binary of the release build.
optimised=(commands etcd supervisor)
long_tests '' --release --package={squall,squall-tests,squall-supervisor} "${optimised[@]/#/--test=}"
# Unlike `--lib` and `--bins`, `--tests` selects only programs that the stage `test` has built.
long_tests "${optimised[*]}" --workspace --tests
exit "$status"
