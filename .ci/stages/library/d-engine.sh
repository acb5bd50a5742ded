#!/usr/bin/env bash
# d-engine as published: valid sweeps, and its known bugs are found again.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../../lib.sh"

sim/examples/d-engine/fetch
(cd sim/examples/d-engine && cargo run --locked -p d-engine-harness -- run scenarios/quiet.yaml)
.ci/d-engine "$work"
