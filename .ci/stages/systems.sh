#!/usr/bin/env bash
# The examples in systems/ pass their scenarios, and their findings reproduce. SQUALL_EXAMPLES selects some, such as "redis nats".
# shellcheck source=.ci/binary-examples.sh
source "$(dirname "$0")/../binary-examples.sh"

examples=(redis nats sqlkv durability d_engine postgresql zookeeper mongodb rabbitmq)

# Unmodified Redis with Sentinel loses acknowledged writes when its primary is cut off, and not otherwise.
example_redis() {
  install_debian redis-server python3-redis
  enter_examples

  squall sweep systems/redis/scenarios/stable-primary.yaml --system systems/redis/system.yaml --count 4
  check_finding durable ../notes/redis-sentinel-lost-writes/plan.yaml systems/redis/system.yaml \
    squall sweep systems/redis/scenarios/isolated-primary.yaml --system systems/redis/system.yaml --max-fail 1
}

# Unmodified NATS JetStream loses acknowledged messages in a power loss, unless it syncs each write.
example_nats() {
  install_debian python3 python3-pip
  unpack_debian trixie "$tools/nats" usr/sbin/nats-server nats-server
  PATH=$tools/nats/usr/sbin:$PATH
  enter_examples
  /usr/bin/python3 -m pip install --target systems/nats/site-packages --requirement systems/nats/requirements.txt ||
    skip "cannot install nats-py"

  squall sweep systems/nats/scenarios/power-loss.yaml --system systems/nats/sync-always.yaml --count 4
  check_finding durable ../notes/nats-unsynced-writes/plan.yaml systems/nats/system.yaml \
    squall sweep systems/nats/scenarios/power-loss.yaml --system systems/nats/system.yaml --set sync_interval=2m --max-fail 1
}

# An ordinary service on tokio, axum, reqwest and SQLite passes a sweep, and fails with its planted bug.
example_sqlkv() {
  build_program sim/examples/sqlkv
  enter_examples

  squall sweep systems/sqlkv/scenarios/faults.yaml --system systems/sqlkv/system.yaml --count 8
  check_finding linearizable ../notes/sqlkv-unsynced-commits/plan.yaml systems/sqlkv/planted-bug.yaml \
    squall sweep systems/sqlkv/scenarios/faults.yaml --system systems/sqlkv/planted-bug.yaml --max-fail 1
}

# SQLite, Redis and PostgreSQL survive power losses, and lose writes once they are configured not to sync.
example_durability() {
  install_debian python3 redis-server postgresql python3-psycopg2
  enter_examples
  cd systems/durability

  squall sweep scenarios/power-loss.yaml --system sqlite.yaml --count 200
  squall sweep scenarios/power-loss.yaml --system sqlite.yaml --set journal_mode=truncate --count 200
  squall sweep scenarios/power-loss.yaml --system redis.yaml --count 200
  squall sweep scenarios/power-loss.yaml --system postgresql.yaml --count 20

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
}

# d-engine without its port, as an ordinary server: its known bugs are found again.
example_d_engine() {
  install_debian protobuf-compiler
  build_program sim/examples/d-engine-binary
  enter_examples

  squall sweep systems/d-engine/scenarios/isolated-leader.yaml --system systems/d-engine/system.yaml --count 4
  check_finding linearizable d-engine-stale-read/binary-plan.yaml systems/d-engine/system.yaml \
    squall sweep systems/d-engine/scenarios/minority-leader.yaml --system systems/d-engine/system.yaml --max-fail 1
  check_finding linearizable d-engine-lost-votes/binary-plan.yaml systems/d-engine/system.yaml \
    squall sweep systems/d-engine/scenarios/kill-all.yaml --system systems/d-engine/system.yaml --count 80 --max-fail 1
  check_finding liveness d-engine-election-livelock/plan.yaml systems/d-engine/system.yaml \
    squall sweep systems/d-engine/scenarios/longer-log.yaml --system systems/d-engine/system.yaml --count 80 --max-fail 1
}

# PostgreSQL passes its scenarios, and fails with an unsafe parameter.
example_postgresql() {
  install_debian postgresql python3-psycopg2
  enter_examples
  cd systems

  squall sweep postgresql/scenarios --system postgresql/system.yaml --count 4
  reproduce no-panic/failed-check postgresql-silent-primary/plan.yaml --system postgresql/system.yaml
  sweep_finds durable/ squall sweep postgresql/scenarios/lost-write.yaml --system postgresql/system.yaml --set synchronous_commit=off --max-fail 1
  squall shrink "$(saved_run durable/)" --system postgresql/system.yaml --out "$work/shrunk.yaml"
  [ "$(grep -c '^  - id: ' "$work/shrunk.yaml")" = 1 ] || fail "the lost write did not shrink to one fault: $(cat "$work/shrunk.yaml")"
}

# ZooKeeper passes its scenarios, and fails with an unsafe parameter.
example_zookeeper() {
  install_debian zookeeper python3-kazoo
  enter_examples
  cd systems

  squall sweep zookeeper/scenarios --system zookeeper/system.yaml --count 4
  sweep_finds linearizable/ squall sweep zookeeper/scenarios/stale-read.yaml --system zookeeper/system.yaml --set reads=local --max-fail 1
  for plan in plan shrunk; do
    reproduce linearizable/ "zookeeper-log-gap/$plan.yaml" --system zookeeper/system.yaml
  done
  for plan in empty-log torn-record; do
    reproduce no-panic/refusal "zookeeper-log-recovery/$plan.yaml" --system zookeeper/system.yaml
  done
}

# MongoDB passes its scenarios, and fails with an unsafe parameter.
example_mongodb() {
  install_debian python3-pymongo
  install_conda mongodb 7.0
  PATH=$PATH:$tools/mongodb-7.0/bin
  enter_examples
  cd systems

  squall sweep mongodb/scenarios --system mongodb/system.yaml --count 4
  sweep_finds linearizable/ squall sweep mongodb/scenarios/rollback.yaml --system mongodb/system.yaml --set write_concern=1 --max-fail 1
  reproduce liveness/not-served mongodb-clock-step/plan.yaml --system mongodb/system.yaml
}

# RabbitMQ passes its scenarios, and fails with an unsafe parameter.
example_rabbitmq() {
  install_debian rabbitmq-server python3-pika
  enter_examples
  cd systems

  squall sweep rabbitmq/scenarios --system rabbitmq/system.yaml --count 4
  sweep_finds durable/ squall sweep rabbitmq/scenarios/lost-message.yaml --system rabbitmq/system.yaml --set publisher_confirms=off --max-fail 1
  for finding in empty-dets full-disk new-queue; do
    reproduce liveness/not-served "rabbitmq-$finding/plan.yaml" --system rabbitmq/system.yaml
  done
}

if [ $# = 1 ]; then
  [[ " ${examples[*]} " == *" $1 "* ]] || fail "unknown example '$1': choose from ${examples[*]}"
  "example_$1"
else
  # Each example has its own process, so that a failure does not hide the later ones.
  failed=()
  for example in ${SQUALL_EXAMPLES:-${examples[*]}}; do
    echo "-- $example"
    bash .ci/stages/systems.sh "$example" || failed+=("$example")
  done
  [ ${#failed[@]} = 0 ] || fail "these examples failed: ${failed[*]}"
fi
