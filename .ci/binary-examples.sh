# shellcheck shell=bash
# Helpers for the stages that run the examples of docs/guides/binary-examples.md.
#
#   SQUALL_RERUNS=N       the number of replays of each plan, which must all have the same digest (default 3)
#   SQUALL_WRITE_PLANS=1  first replaces each plan in docs/findings with a newly shrunk one, within SQUALL_SHRINK_BUDGET each (default 60s)
# shellcheck source=.ci/lib.sh
source "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

# Changes to an empty directory, and writes the bundled examples there with a release build of Squall.
enter_examples() {
  build_release
  PATH=$(dirname "$squall"):$PATH
  mkdir "$work/user"
  cd "$work/user" || exit
  squall examples
}

# build_program DIR: lints and builds the programs of a package without the simulator's flags, and adds them to PATH.
build_program() {
  without_flags cargo clippy --quiet --locked --all-targets --manifest-path "$1/Cargo.toml" -- -D warnings
  without_flags cargo install --quiet --debug --locked --path "$1" --root "$work/programs"
  PATH=$work/programs/bin:$PATH
}

# check_finding CHECKER PLAN SYSTEM_FILE SWEEP...: the command SWEEP must find a violation of CHECKER, and so must every replay of PLAN,
# a path below docs/findings.
check_finding() {
  local checker=$1 plan=$root/docs/findings/$2 system=$3 reruns=${SQUALL_RERUNS:-3} run
  shift 3
  expect_exit 1 "$@"
  expect_output "FAIL  $checker/"
  cat "$work/output"
  if [ -n "${SQUALL_WRITE_PLANS:-}" ]; then
    run=$(awk -v failure="^FAIL  $checker/" '$0 ~ failure { found = 1 } found && $2 == "replay" { print $NF; exit }' "$work/output")
    squall shrink "$run" --system "$system" --budget "${SQUALL_SHRINK_BUDGET:-60s}" --out "$plan"
  fi

  : >"$work/digests"
  for ((run = 0; run < reruns; run++)); do
    expect_exit 1 squall replay "$plan" --system "$system" --json
    expect_output "\"fingerprint\":\"$checker/"
    grep -o '"digest":"[0-9a-f]\{64\}"' "$work/output" >>"$work/digests"
  done
  [ "$(sort -u "$work/digests" | wc -l)" = 1 ] || fail "the replays of $plan differ: $(sort "$work/digests" | uniq -c)"
  echo "$reruns of $reruns replays of ${plan#"$root"/} have the same digest"
}
