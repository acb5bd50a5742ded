#!/usr/bin/env bash
# The ignored tests: exhaustive sets, sessions of gdb, and comparisons with etcd 3.4 and 3.5.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../lib.sh"

install_debian gdb golang-go
fetch_etcd
cargo test --workspace --locked -- --ignored --skip tune_ --skip real_file_systems
