#!/usr/bin/env bash
# `squall test` finds a race in Go, a race in Rust and a missing sync, and passes their corrected versions.
# shellcheck source=.ci/test-programs.sh
source "$(dirname "$0")/../test-programs.sh"

install_debian golang-go
cd go
finds 'the balance is -40' -- go test -run TestWithdraw
"$squall" test --env FIXED=1 --count 10 -- go test -run TestWithdraw
cd ..

finds '["ada", "ada"]' -- cargo test --quiet registers_once
"$squall" test --env FIXED=1 --count 10 -- cargo test --quiet registers_once

finds 'directory data not synced' --check './store data check' -- ./store data no-dir-sync
"$squall" test --check './store data check' -- ./store data
