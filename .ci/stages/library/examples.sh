#!/usr/bin/env bash
# The example services in sim/examples: valid sweeps, planted bugs, and a recording of real processes.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../../lib.sh"

(cd sim/examples && cargo run --locked -p raftkv-harness -- run scenarios/raftkv/faults.yaml)
.ci/examples "$work"
