#!/usr/bin/env bash
# d-engine without its port, as an ordinary server: its known bugs are found again.
# shellcheck source=.ci/binary-examples.sh
source "$(dirname "$0")/../../binary-examples.sh"

install_debian protobuf-compiler
build_program sim/examples/d-engine-binary
enter_examples

squall sweep systems/d-engine/scenarios/isolated-leader.yaml --system systems/d-engine/system.yaml --count 4
check_finding linearizable d-engine-stale-read/binary-plan.yaml systems/d-engine/system.yaml \
  squall sweep systems/d-engine/scenarios/minority-leader.yaml --system systems/d-engine/system.yaml --max-fail 1
check_finding linearizable d-engine-lost-votes/binary-plan.yaml systems/d-engine/system.yaml \
  squall sweep systems/d-engine/scenarios/kill-all.yaml --system systems/d-engine/system.yaml --count 80 --max-fail 1
check_finding liveness d-engine-election-livelock/plan.yaml systems/d-engine/system.yaml \
  squall sweep systems/d-engine/scenarios/longer-log.yaml --system systems/d-engine/system.yaml --count 80 --max-fail 1

# These plans start from a booted cluster, as in the benchmark of real bugs.
booted=systems/d-engine/booted.yaml
{ cat systems/d-engine/system.yaml && echo 'setup: []'; } >"$booted"
reproduce linearizable/ d-engine-unwritten-entries/plan.yaml --system "$booted"
reproduce linearizable/ d-engine-stale-read/late-response.yaml --system "$booted"
for plan in replication/{lagging-follower,isolated-leader} unwritten-entries/partial-record; do
  reproduce linearizable/ "d-engine-$plan.yaml" --system "$booted"
done
reproduce liveness/not-served d-engine-unwritten-entries/failed-apply.yaml --system "$booted"
