#!/usr/bin/env bash
# ZooKeeper passes its scenarios, and fails with an unsafe parameter.
# shellcheck source=.ci/binary-examples.sh
source "$(dirname "$0")/../../binary-examples.sh"

install_debian zookeeper python3-kazoo
enter_examples
cd systems

squall sweep zookeeper/scenarios --system zookeeper/system.yaml --count 1
sweep_finds linearizable/ squall sweep zookeeper/scenarios/stale-read.yaml --system zookeeper/system.yaml --set reads=local --max-fail 1
for plan in plan shrunk; do
  reproduce linearizable/ "zookeeper-log-gap/$plan.yaml" --system zookeeper/system.yaml
done
for plan in empty-log torn-record; do
  reproduce no-panic/refusal "zookeeper-log-recovery/$plan.yaml" --system zookeeper/system.yaml
done
