#!/usr/bin/env bash
# Unmodified NATS JetStream loses acknowledged messages in a power loss, unless it syncs each write.
# shellcheck source=.ci/binary-examples.sh
source "$(dirname "$0")/../../binary-examples.sh"

install_debian python3 python3-pip
unpack_debian trixie "$tools/nats" nats-server
PATH=$tools/nats/usr/sbin:$PATH
enter_examples
/usr/bin/python3 -m pip install --target systems/nats/site-packages --requirement systems/nats/requirements.txt ||
  skip "cannot install nats-py"

squall sweep systems/nats/scenarios/power-loss.yaml --system systems/nats/sync-always.yaml --count 4
check_finding durable ../notes/nats-unsynced-writes/plan.yaml systems/nats/system.yaml \
  squall sweep systems/nats/scenarios/power-loss.yaml --system systems/nats/system.yaml --set sync_interval=2m --max-fail 1
