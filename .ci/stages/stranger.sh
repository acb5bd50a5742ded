#!/usr/bin/env bash
# d-engine as published: valid sweeps, and its known bugs are found again.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../lib.sh"

sim/stranger/fetch
(cd sim/stranger && cargo run --locked -p stranger-harness -- run scenarios/quiet.yaml)
.ci/stranger "$work"
