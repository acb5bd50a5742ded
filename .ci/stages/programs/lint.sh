#!/usr/bin/env bash
# The services of the benchmarks pass their linters.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../../lib.sh"

install_debian golang-go
[ -z "$(gofmt -l systems/real-bugs systems/benchmark)" ] || fail "run gofmt -w systems/real-bugs systems/benchmark"
rustfmt --edition 2021 --style-edition 2024 --check systems/real-bugs/{redb,raft-engine,surrealkv}/main.rs systems/real-bugs/{openraft,sealed/f,sealed/g}/src/main.rs

cd systems/benchmark
rustfmt --edition 2024 --check raft/src/main.rs
CLIPPY_CONF_DIR=raft clippy-driver --edition 2024 -D warnings --emit metadata --out-dir "$work" raft/src/main.rs
cd sealed/src
CGO_ENABLED=0 go vet -trimpath .
