#!/usr/bin/env bash
# Unmodified Redis with Sentinel loses acknowledged writes when its primary is cut off, and not otherwise.
# shellcheck source=.ci/binary-examples.sh
source "$(dirname "$0")/../../binary-examples.sh"

install_debian redis-server
enter_examples

squall sweep systems/redis/scenarios/stable-primary.yaml --system systems/redis/system.yaml --count 4
check_finding durable ../notes/redis-sentinel-lost-writes/plan.yaml systems/redis/system.yaml \
  squall sweep systems/redis/scenarios/isolated-primary.yaml --system systems/redis/system.yaml --max-fail 1
