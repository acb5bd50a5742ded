#!/usr/bin/env bash
# ZooKeeper, MongoDB and RabbitMQ pass their scenarios, and each fails with an unsafe parameter.
# shellcheck source=.ci/binary-examples.sh
source "$(dirname "$0")/../binary-examples.sh"

install_debian zookeeper python3-kazoo python3-pymongo rabbitmq-server python3-pika
install_conda mongodb 7.0
PATH=$PATH:$tools/mongodb-7.0/bin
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

squall sweep mongodb/scenarios --system mongodb/system.yaml --count 4
sweep_finds linearizable/ squall sweep mongodb/scenarios/rollback.yaml --system mongodb/system.yaml --set write_concern=1 --max-fail 1
reproduce liveness/not-served mongodb-clock-step/plan.yaml --system mongodb/system.yaml

squall sweep rabbitmq/scenarios --system rabbitmq/system.yaml --count 4
sweep_finds durable/ squall sweep rabbitmq/scenarios/lost-message.yaml --system rabbitmq/system.yaml --set publisher_confirms=off --max-fail 1
for finding in empty-dets full-disk new-queue; do
  reproduce liveness/not-served "rabbitmq-$finding/plan.yaml" --system rabbitmq/system.yaml
done
