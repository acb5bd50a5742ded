#!/usr/bin/env bash
# RabbitMQ passes its scenarios, and fails with an unsafe parameter.
# shellcheck source=.ci/binary-examples.sh
source "$(dirname "$0")/../../binary-examples.sh"

install_debian rabbitmq-server python3-pika
enter_examples
cd systems

squall sweep rabbitmq/scenarios --system rabbitmq/system.yaml --count 1
sweep_finds durable/ squall sweep rabbitmq/scenarios/lost-message.yaml --system rabbitmq/system.yaml --set publisher_confirms=off --max-fail 1
for finding in empty-dets full-disk new-queue; do
  reproduce liveness/not-served "rabbitmq-$finding/plan.yaml" --system rabbitmq/system.yaml
done
