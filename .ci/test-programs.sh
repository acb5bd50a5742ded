# shellcheck shell=bash
# Enters a copy of the programs on which CI tries `squall test`.
# shellcheck source=.ci/lib.sh
source "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

build_release
cp -r "$root/.ci/programs/test-command" "$work/project"
cd "$work/project" || exit

printf '[package]\nname = "races"\nedition = "2021"\n[lib]\npath = "races.rs"\n[workspace]\n' >Cargo.toml
export RUSTFLAGS='' CARGO_TARGET_DIR=$PWD/target
cc -o store store.c

# finds TEXT ARGUMENT...: `squall test` must fail with TEXT within 30 seconds on one core.
finds() {
  expect_exit 1 "$squall" test --jobs 1 --budget 30s "${@:2}"
  expect_output "$1"
  tail -n 1 "$work/output"
}
