#!/usr/bin/env bash
# A build without the simulator's flag fails with advice, a generated service does not depend on the simulator, and the `cluster` build runs no program.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../lib.sh"

expect_exit 101 without_flags cargo build --locked
expect_output 'RUSTFLAGS="--cfg madsim" cargo install --locked --git '
compiled=$(grep -c Compiling "$work/output" || true)
[ "$compiled" -le 7 ] || fail "$compiled crates were compiled before the missing flag was reported"
expect_exit 101 without_flags cargo check --locked --package squall-harness
expect_output 'A Squall harness must be built with'

cluster_only=(cargo run --quiet --locked --no-default-features --features 'cluster,_as-tested' --)
expect_exit 0 "${cluster_only[@]}" run scenarios/tutorial/01-no-faults.yaml
expect_exit 2 "${cluster_only[@]}" run scenarios/tutorial/01-no-faults.yaml --system systems/etcd.yaml
expect_output 'this build cannot run programs'
target/debug/squall init --binary /bin/true "$work/program" >/dev/null
(cd "$work/program" && expect_exit 2 "$root/target/debug/squall" run)
expect_output 'this build cannot run programs'

build_debug
target/debug/squall init "$work/project" --path "$root"
cd "$work/project"
cargo metadata --locked --format-version 1 --manifest-path harness/Cargo.toml >/dev/null ||
  fail "the template's lock file is out of date: run cargo xtask template-locks"
expect_exit 0 cargo tree --locked --edges normal --prefix none
expect_output 'squall-host '
if grep -E '^(tonic|hyper|axum|madsim|squall-machine) ' "$work/output"; then
  fail "the production build of the generated service has these dependencies"
fi
