#!/usr/bin/env bash
# `squall test` finds races in Go and Rust tests and missing syncs in a store, and passes their corrected versions and SQLite.
# shellcheck source=.ci/binary-examples.sh
source "$(dirname "$0")/../binary-examples.sh"

install_debian golang-go sqlite3
build_release
cp -r "$root/.ci/programs/test-command" "$work/project"
cd "$work/project"

# finds TEXT ARGUMENT...: `squall test` must fail with TEXT within 30 seconds on one core.
finds() {
  expect_exit 1 "$squall" test --jobs 1 --budget 30s "${@:2}"
  expect_output "$1"
  tail -n 1 "$work/output"
}

cd go
finds 'the balance is -40' -- go test -run TestWithdraw
finds 'both got the id 1' -- go test -run TestUniqueIDs
finds 'deadlock or hang' -- go test -run TestLockOrder
finds 'the result is missing' -- go test -run TestPublish
"$squall" test --env FIXED=1 --count 40 -- go test ./...
cd ..

printf '[package]\nname = "races"\nedition = "2021"\n[lib]\npath = "races.rs"\n[workspace]\n' >Cargo.toml
export RUSTFLAGS='' CARGO_TARGET_DIR=$PWD/target
finds '["ada", "ada"]' -- cargo test --quiet registers_once
finds 'left: 2' -- cargo test --quiet frees_once
finds 'deadlock or hang' -- cargo test --quiet wakes_up
"$squall" test --env FIXED=1 --count 40 -- cargo test --quiet

cc -o store store.c
finds 'directory data not synced' --check './store data check' -- ./store data no-dir-sync
finds 'file never synced' --check './store data check' -- ./store data no-file-sync
"$squall" test --check './store data check' -- ./store data

sqlite=(--count 2 --states 4 --prepare 'sqlite3 db "create table rows (id integer primary key)"' --check ./verify.sh -- ./insert.sh)
"$squall" test "${sqlite[@]}" delete extra
"$squall" test "${sqlite[@]}" wal full
finds 'remove db-journal' "${sqlite[@]}" delete full
