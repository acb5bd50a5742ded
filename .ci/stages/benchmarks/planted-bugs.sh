#!/usr/bin/env bash
# The services in systems/benchmark pass heavy faults, and each of their bugs causes a violation.
# shellcheck source=.ci/lib.sh
source "$(dirname "$0")/../../lib.sh"

install_debian golang-go
build_release
export SQUALL=$squall
cd systems/benchmark

# This compiles the C service with -Wall -Wextra -Werror.
./build raft queue sealed

for service in raft queue sealed; do
  expect_exit 2 env BUG=misspelled "bin/$service"
  expect_output 'unknown BUG "misspelled"'
done

./prove raft
./prove queue
./prove sealed
