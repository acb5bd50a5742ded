#!/usr/bin/env bash
# A strict sweep of the tutorial scenarios, a sample of the classic and nightly ones, and checks of determinism.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../lib.sh"

build_release
sweep=("$squall" sweep --reports "$work/reports")

# --strict fails a scenario whose `sometimes` events never happen. That is checked from 20 runs on.
"${sweep[@]}" scenarios/tutorial scenarios/smoke --count 20 --strict

# The slow stage `swarms` runs more seeds, and checks their coverage.
"${sweep[@]}" scenarios/classics --count 1 --no-regressions
"${sweep[@]}" scenarios/nightly --count 1 --recheck 20% --no-regressions

# The debug build has overflow checks in every crate.
build_debug
target/debug/squall sweep scenarios/nightly/everything.yaml --seeds 6..7 --recheck 0% --no-regressions --reports "$work/reports"

echo "All linearizability algorithms agree on random histories"
"$squall" bench checker --differential 5000

echo "A plan has one digest on one core, on all cores and in a debug build"
"$squall" plan scenarios/smoke/first.yaml --seed 7 >"$work/plan.yaml"
digest() { "$@" replay --json "$work/plan.yaml" | grep -o '"digest":"[0-9a-f]\{64\}"'; }
all_cores=$(digest "$squall")
one_core=$(digest taskset -c 0 "$squall")
debug=$(digest target/debug/squall)
[ "$all_cores" = "$one_core" ] || fail "all cores: $all_cores, one core: $one_core"
[ "$all_cores" = "$debug" ] || fail "release: $all_cores, debug: $debug"
