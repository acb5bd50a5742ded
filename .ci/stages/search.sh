#!/usr/bin/env bash
# The scenario that `squall init` generates finds eleven bugs of the benchmark, unedited.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../lib.sh"

build_release
cp -r systems/benchmark/{build,queue,raft} "$work"
cd "$work"
./build queue raft

# search SERVICE NODES BUG...
search() {
  local bugs=("${@:3}")
  # The generated scenario requires a system file with the program's name.
  cp "bin/$1" "benchmark-$1"
  "$squall" init --binary "./benchmark-$1" --nodes "$2" "generated-$1" >/dev/null
  "$squall" score "generated-$1/scenarios/swarm.yaml" --system "$1/system.yaml" --strict --bases 1 --budget 120s "${bugs[@]/#/--bug=}"
}

search queue 1 take-reply-before-sync segment-name-not-synced segments-removed-before-checkpoint take-releases-lock job-ids-from-clock failed-sync-retried
search raft 3 follower-skips-sync torn-tail-is-fatal read-without-quorum retry-gets-new-sequence compare-outside-log
