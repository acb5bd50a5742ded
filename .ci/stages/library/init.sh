#!/usr/bin/env bash
# Projects written by `squall init` build with --locked, run, and keep the simulator out of production builds.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../../lib.sh"

build_release
# This stage tests the projects, not the speed of their harnesses.
export CARGO_PROFILE_RELEASE_OPT_LEVEL=0 CARGO_TARGET_DIR=$root/target/init

check_harness() {
  cargo build --release --locked --manifest-path harness/Cargo.toml --config harness/.cargo/config.toml
  (cd harness && cargo fmt --check)
  (cd harness && SQUALL_SEEDS=2 expect_exit 0 cargo test --release --locked)
  expect_output 'test survives_faults ... ok'
  expect_exit 0 cargo harness run scenarios/faults.yaml
  expect_output 'VALID  faults'
  expect_exit 0 cargo harness sweep scenarios --strict --count 20
  expect_output '1 of 1 canaries caught'
  (cd scenarios && expect_exit 0 "$squall" sweep faults.yaml --count 2)
  expect_output 'PASS  2 passed'
}

# Prints a program that fails unless it was built without the simulator and can use real sockets.
production_program() {
  cat <<'RUST'
#![allow(unexpected_cfgs)]
fn main() {
    assert!(!cfg!(madsim) && !cfg!(tokio_unstable));
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(squall_host::net::TcpListener::bind("127.0.0.1:0")).unwrap();
}
RUST
}

echo "A new project"
cd "$work"
"$squall" init new --git "file://$root"
cd new
grep -F "rev = \"$(git -C "$root" rev-parse HEAD)\"" harness/Cargo.toml
cargo fmt --all --check
check_harness
production_program >service/src/main.rs
cargo run --release --locked
cargo test --locked

echo "An existing workspace whose member pattern matches harness/"
mkdir -p "$work/existing/app/src"
cd "$work/existing"
printf '[workspace]\nresolver = "3"\nmembers = ["[a-m]*"]\n' >Cargo.toml
sed 's/"ledger"/"app"/' ../new/service/Cargo.toml >app/Cargo.toml
production_program >app/src/main.rs
"$squall" init . --git "file://$root"
check_harness
cargo run --release --package app
cargo test --workspace
