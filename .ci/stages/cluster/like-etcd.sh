#!/usr/bin/env bash
# The built-in cluster serves whenever etcd does, and faults on messages raise no false alarm on etcd.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../../lib.sh"

fetch_etcd
build_release
.ci/serves-like-etcd "$squall" "$SQUALL_ETCD_34/etcd"
.ci/gaps-like-etcd "$squall" "$SQUALL_ETCD_35/etcd" --every 5
"$squall" sweep scenarios/binaries/messages.yaml --system systems/etcd.yaml --node-binary "$SQUALL_ETCD_35/etcd" --count 20 \
  --no-regressions --reports "$work/reports"
