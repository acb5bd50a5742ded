#!/usr/bin/env bash
# The services in systems/benchmark pass their linters and heavy faults, and each of their bugs causes a violation.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../../lib.sh"

install_debian golang-go
build_release
export SQUALL=$squall
cd systems/benchmark

rustfmt --edition 2024 --check raft/src/main.rs
CLIPPY_CONF_DIR=raft clippy-driver --edition 2024 -D warnings --emit metadata --out-dir "$work" raft/src/main.rs
(cd sealed/src && CGO_ENABLED=0 go vet -trimpath .)
[ -z "$(gofmt -l sealed/src)" ] || fail "run gofmt -w systems/benchmark/sealed/src"
# This compiles the C service with -Wall -Wextra -Werror.
./build raft queue sealed

for service in raft queue sealed; do
  expect_exit 2 env BUG=misspelled "bin/$service"
  expect_output 'unknown BUG "misspelled"'
done

./prove raft
./prove queue
./prove sealed
