#!/usr/bin/env bash
# An ordinary service on tokio, axum, reqwest and SQLite passes a sweep, and fails with its planted bug.
# shellcheck source=.ci/binary-examples.sh
source "$(dirname "$0")/../../binary-examples.sh"

build_program sim/examples/sqlkv
enter_examples

squall sweep systems/sqlkv/scenarios/faults.yaml --system systems/sqlkv/system.yaml --count 8
check_finding linearizable ../notes/sqlkv-unsynced-commits/plan.yaml systems/sqlkv/planted-bug.yaml \
  squall sweep systems/sqlkv/scenarios/faults.yaml --system systems/sqlkv/planted-bug.yaml --max-fail 1
