#!/usr/bin/env bash
# The tutorial and smoke scenarios and the cluster's regressions pass, and a plan has one digest everywhere.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../lib.sh"

build_release

# `cluster/swarms` runs more seeds, and checks their coverage.
"$squall" sweep scenarios/{regressions,tutorial,smoke} --count 2 --reports "$work/reports"

echo "A plan has one digest on one core, on all cores and in a debug build"
build_debug
"$squall" plan scenarios/smoke/first.yaml --seed 7 >"$work/plan.yaml"
digest() { "$@" replay --json "$work/plan.yaml" | grep -o '"digest":"[0-9a-f]\{64\}"'; }
all_cores=$(digest "$squall")
one_core=$(digest taskset -c 0 "$squall")
debug=$(digest target/debug/squall)
[ "$all_cores" = "$one_core" ] || fail "all cores: $all_cores, one core: $one_core"
[ "$all_cores" = "$debug" ] || fail "release: $all_cores, debug: $debug"
