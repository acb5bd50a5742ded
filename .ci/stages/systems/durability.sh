#!/usr/bin/env bash
# SQLite, Redis and PostgreSQL survive power losses, and lose writes once they are configured not to sync.
# shellcheck source=.ci/binary-examples.sh
source "$(dirname "$0")/../../binary-examples.sh"

install_debian python3 redis-server postgresql
use_postgresql
enter_examples
cd systems/durability

squall sweep scenarios/power-loss.yaml --system sqlite.yaml --count 50
squall sweep scenarios/power-loss.yaml --system sqlite.yaml --set journal_mode=truncate --count 50
squall sweep scenarios/power-loss.yaml --system redis.yaml --count 50
squall sweep scenarios/power-loss.yaml --system postgresql.yaml --count 5

# loses_writes SYSTEM NAME=VALUE: with this parameter, the system must lose an acknowledged write.
loses_writes() {
  expect_exit 1 squall run scenarios/power-loss.yaml --system "$1.yaml" --set "$2" --seeds 0..40
  grep -qE 'invalid \([^)]*durable' "$work/output" || fail "no write was lost: $(cat "$work/output")"
  echo "$1 loses a write with $2"
}

loses_writes sqlite synchronous=normal
loses_writes sqlite journal_mode=delete
loses_writes redis appendfsync=no
loses_writes postgresql synchronous_commit=off
