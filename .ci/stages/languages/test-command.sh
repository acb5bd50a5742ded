#!/usr/bin/env bash
# `squall test` finds more races, deadlocks and missing syncs, and passes their corrected versions and SQLite.
# shellcheck source=.ci/test-programs.sh
source "$(dirname "$0")/../../test-programs.sh"

install_debian golang-go sqlite3
cd go
finds 'both got the id 1' -- go test -run TestUniqueIDs
finds 'deadlock or hang' -- go test -run TestLockOrder
finds 'the result is missing' -- go test -run TestPublish
"$squall" test --env FIXED=1 --count 40 -- go test ./...
cd ..

finds 'left: 2' -- cargo test --quiet frees_once
finds 'deadlock or hang' -- cargo test --quiet wakes_up
"$squall" test --env FIXED=1 --count 40 -- cargo test --quiet

finds 'file never synced' --check './store data check' -- ./store data no-file-sync

sqlite=(--count 2 --states 4 --prepare 'sqlite3 db "create table rows (id integer primary key)"' --check ./verify.sh -- ./insert.sh)
"$squall" test "${sqlite[@]}" delete extra
"$squall" test "${sqlite[@]}" wal full
finds 'remove db-journal' "${sqlite[@]}" delete full
