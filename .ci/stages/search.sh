#!/usr/bin/env bash
# The scenario that `squall init` generates finds a bug of each service of the benchmark, unedited. `programs/search` tries eleven.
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
  "$squall" score "generated-$1/scenarios/swarm.yaml" --system "$1/system.yaml" --strict --bases 1 --budget 3M-units "${bugs[@]/#/--bug=}"
}

read -ra queue_bugs <<<"${1:-take-reply-before-sync}"
read -ra raft_bugs <<<"${2:-follower-skips-sync}"
search queue 1 "${queue_bugs[@]}"
search raft 3 "${raft_bugs[@]}"
