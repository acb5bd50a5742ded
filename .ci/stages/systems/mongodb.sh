#!/usr/bin/env bash
# MongoDB passes its scenarios, and fails with an unsafe parameter.
# shellcheck source=.ci/binary-examples.sh
source "$(dirname "$0")/../../binary-examples.sh"

install_debian python3-pymongo
install_conda mongodb 7.0
PATH=$PATH:$tools/mongodb-7.0/bin
enter_examples
cd systems

squall sweep mongodb/scenarios --system mongodb/system.yaml --count 1
sweep_finds linearizable/ squall sweep mongodb/scenarios/rollback.yaml --system mongodb/system.yaml --set write_concern=1 --max-fail 1
reproduce liveness/not-served mongodb-clock-step/plan.yaml --system mongodb/system.yaml
