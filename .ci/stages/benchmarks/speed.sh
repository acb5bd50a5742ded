#!/usr/bin/env bash
# The scripts of CONTRIBUTING.md that compare two builds or servers run, and more random histories agree.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../../lib.sh"

build_release
PATH=$(dirname "$squall"):$PATH
cargo bench -p squall-bench --bench checker -- --differential 50000

# The comparison scripts, each with its smallest workload.
.ci/in-turns 'squall run scenarios/smoke/first.yaml >/dev/null' 'squall run scenarios/smoke/first.yaml >/dev/null'
.ci/explained "$squall" scenarios/canary/stale-read.yaml
cargo run --release --locked -p xtask --features floor --bin floor -- "$squall" --seeds 1
fetch_etcd
.ci/native-etcd "$squall" "$SQUALL_ETCD_34" --rounds 1 --seconds 2
build_release_server
.ci/beside-etcd "$(dirname "$node")" "$SQUALL_ETCD_35/etcd" --rounds 1 --seconds 1 --no-failover
