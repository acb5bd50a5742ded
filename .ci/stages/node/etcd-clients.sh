#!/usr/bin/env bash
# The test suites of etcd's clients for Rust, Python, Node.js and Go pass against squall-node.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../../lib.sh"

fetch_etcd
install_package_managers
build_release_server
.ci/etcd-client "$node"
.ci/other-clients "$node"
