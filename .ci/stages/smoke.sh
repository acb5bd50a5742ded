#!/usr/bin/env bash
# A strict sweep of the tutorial and smoke scenarios, and checks of determinism.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../lib.sh"

build_release

# --strict fails a scenario whose `sometimes` events never happen. That is checked from 20 runs on.
"$squall" sweep scenarios/tutorial scenarios/smoke --count 20 --strict --reports "$work/reports"

echo "A plan has one digest on one core, on all cores and in a debug build"
build_debug
"$squall" plan scenarios/smoke/first.yaml --seed 7 >"$work/plan.yaml"
digest() { "$@" replay --json "$work/plan.yaml" | grep -o '"digest":"[0-9a-f]\{64\}"'; }
all_cores=$(digest "$squall")
one_core=$(digest taskset -c 0 "$squall")
debug=$(digest target/debug/squall)
[ "$all_cores" = "$one_core" ] || fail "all cores: $all_cores, one core: $one_core"
[ "$all_cores" = "$debug" ] || fail "release: $all_cores, debug: $debug"
