#!/usr/bin/env bash
# Patroni with PostgreSQL, etcd3gw and promtool work with squall-node.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../../lib.sh"

install_package_managers
build_release_server
.ci/http-clients "$node"
