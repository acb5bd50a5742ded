#!/usr/bin/env bash
# SQLite, Redis and PostgreSQL survive power losses, and lose writes once they are configured not to sync.
# shellcheck source=.ci/binary-examples.sh
source "$(dirname "$0")/../binary-examples.sh"

install_debian python3 redis-server postgresql python3-psycopg2
enter_examples
cd systems/durability

squall sweep scenarios/power-loss.yaml --system sqlite-wal.yaml --count 200
squall sweep scenarios/power-loss.yaml --system sqlite-journal.yaml --count 200
squall sweep scenarios/power-loss.yaml --system redis.yaml --count 200
squall sweep scenarios/after-setup.yaml --system postgresql.yaml --count 20

# loses_writes SCENARIO SYSTEM EDIT: after the sed command EDIT, the system must lose an acknowledged write.
loses_writes() {
  sed "$3" "$2.yaml" >unsafe.yaml
  expect_exit 1 squall run "scenarios/$1.yaml" --system unsafe.yaml --seeds 0..40
  expect_output 'invalid (durable'
  echo "$2 loses a write after $3"
}

loses_writes power-loss sqlite-wal 's/wal, full/wal, normal/'
loses_writes power-loss sqlite-journal 's/truncate, full/delete, full/'
loses_writes power-loss redis 's/appendfsync always/appendfsync no/'
loses_writes after-setup postgresql 's/synchronous_commit=on/synchronous_commit=off/'
