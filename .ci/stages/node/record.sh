#!/usr/bin/env bash
# Recordings of etcd 3.5 are valid, and those of etcd 3.4.23 show its known bugs.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../../lib.sh"

install_debian curl
fetch_etcd
build_release
.ci/record-etcd "$SQUALL_ETCD_35" "$SQUALL_ETCD_34" "$squall" 2
