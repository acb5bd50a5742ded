# shellcheck shell=bash
# Helpers for the stages that run unmodified binaries.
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

# check_service PROGRAM ARGUMENT...: a key-value service on port 8080 must pass the scenario of `squall init` twice with the same digest, and
# must lose a write when it is given --no-sync.
check_service() {
  squall init --binary "$1" --client python --port 8080 -- "${@:2}" >/dev/null
  expect_exit 0 squall run scenarios/faults.yaml --system system.yaml --recheck
  grep '^VALID' "$work/output"
  sed -i '/^args:/s/]$/, --no-sync]/' system.yaml
  expect_exit 1 squall run scenarios/faults.yaml --system system.yaml --seeds 0..10 --json
  grep -oE '"fingerprint":"(linearizable|durable)/[^"]*"' "$work/output" || fail "$1 failed for another reason: $(cat "$work/output")"
}

# reproduce VIOLATION PLAN OPTION...: PLAN, a path below docs/findings, must fail with a fingerprint that starts with VIOLATION. A binary's
# timing depends on the CPU model, so this also tries other timing seeds. It leaves the plan that failed in $work/failing.yaml.
reproduce() {
  local violation=$1 plan=$2 timing
  shift 2
  cp "$root/docs/findings/$plan" "$work/failing.yaml"
  for ((timing = 1; timing <= 100; timing++)); do
    squall replay "$work/failing.yaml" "$@" --json &>"$work/output" || [[ $? = [14] ]] || fail "cannot replay $plan: $(cat "$work/output")"
    if grep -qF "\"standard_fingerprint\":\"$violation" "$work/output"; then
      echo "$plan fails with $violation (attempt $timing)"
      return
    fi
    sed -i "s/^world_seed:.*/world_seed: $timing/" "$work/failing.yaml"
  done
  fail "$plan does not fail with $violation under 100 timing seeds"
}

# check_finding CHECKER PLAN SYSTEM_FILE SWEEP...: the command SWEEP must find a violation of CHECKER, and so must PLAN, with the same
# digest in every replay.
check_finding() {
  local checker=$1 plan=$2 system=$3 reruns=${SQUALL_RERUNS:-3} run
  shift 3
  expect_exit 1 "$@"
  expect_failure "$checker/"
  cat "$work/output"
  if [ -n "${SQUALL_WRITE_PLANS:-}" ]; then
    run=$(saved_run "$checker/")
    rm -f "$root/docs/findings/$plan"
    squall shrink "$run" --system "$system" --budget "${SQUALL_SHRINK_BUDGET:-60s}" --out "$root/docs/findings/$plan"
  fi

  reproduce "$checker/" "$plan" --system "$system"
  : >"$work/digests"
  for ((run = 0; run < reruns; run++)); do
    expect_exit 1 squall replay "$work/failing.yaml" --system "$system" --json
    expect_output "\"fingerprint\":\"$checker/"
    grep -o '"digest":"[0-9a-f]\{64\}"' "$work/output" >>"$work/digests"
  done
  [ "$(sort -u "$work/digests" | wc -l)" = 1 ] || fail "the replays of $plan differ: $(sort "$work/digests" | uniq -c)"
  echo "$reruns of $reruns replays of $plan have the same digest"
}

# sweep_finds VIOLATION SWEEP...: the command SWEEP must fail with a fingerprint that starts with VIOLATION.
sweep_finds() {
  expect_exit 1 "${@:2}"
  expect_failure "$1"
  echo "${*:2}: finds $1"
}
