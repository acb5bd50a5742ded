#!/usr/bin/env bash
# PostgreSQL, ZooKeeper, MongoDB and RabbitMQ pass their scenarios, and each fails with an unsafe parameter.
# shellcheck source=.ci/binary-examples.sh
source "$(dirname "$0")/../binary-examples.sh"

install_debian postgresql python3-psycopg2 zookeeper python3-kazoo python3-pymongo rabbitmq-server python3-pika
install_conda mongodb 7.0
PATH=$PATH:$tools/mongodb-7.0/bin
enter_examples
cd systems

squall sweep postgresql/scenarios --system postgresql/system.yaml --count 4
reproduce no-panic/failed-check postgresql-silent-primary/plan.yaml --system postgresql/system.yaml
sweep_finds durable/ squall sweep postgresql/scenarios/lost-write.yaml --system postgresql/system.yaml --set synchronous_commit=off --max-fail 1
squall shrink "$(awk '$2 == "replay" { print $NF; exit }' "$work/output")" --system postgresql/system.yaml --out "$work/shrunk.yaml"
[ "$(grep -c '^  - id: ' "$work/shrunk.yaml")" = 1 ] || fail "the lost write did not shrink to one fault: $(cat "$work/shrunk.yaml")"

squall sweep zookeeper/scenarios --system zookeeper/system.yaml --count 4
sweep_finds linearizable/ squall sweep zookeeper/scenarios/stale-read.yaml --system zookeeper/system.yaml --set reads=local --max-fail 1
for plan in plan shrunk; do
  reproduce linearizable/ "zookeeper-log-gap/$plan.yaml" --system zookeeper/system.yaml
done
for plan in empty-log torn-record; do
  reproduce no-panic/refusal "zookeeper-log-recovery/$plan.yaml" --system zookeeper/system.yaml
done

squall sweep mongodb/scenarios --system mongodb/system.yaml --count 4
sweep_finds linearizable/ squall sweep mongodb/scenarios/rollback.yaml --system mongodb/system.yaml --set write_concern=1 --max-fail 1
reproduce liveness/not-served mongodb-clock-step/plan.yaml --system mongodb/system.yaml

squall sweep rabbitmq/scenarios --system rabbitmq/system.yaml --count 4
sweep_finds durable/ squall sweep rabbitmq/scenarios/lost-message.yaml --system rabbitmq/system.yaml --set publisher_confirms=off --max-fail 1
for finding in empty-dets full-disk new-queue; do
  reproduce liveness/not-served "rabbitmq-$finding/plan.yaml" --system rabbitmq/system.yaml
done
