#!/usr/bin/env bash
# PostgreSQL passes its scenarios, and fails with an unsafe parameter.
# shellcheck source=.ci/binary-examples.sh
source "$(dirname "$0")/../../binary-examples.sh"

install_debian postgresql
use_postgresql
enter_examples
cd systems

squall sweep postgresql/scenarios/faults.yaml --system postgresql/system.yaml --count 4
squall sweep postgresql/scenarios/{contention,lost-write,swarm}.yaml --system postgresql/system.yaml --count 2
sweep_finds isolation/ squall sweep postgresql/scenarios/contention.yaml --system postgresql/system.yaml --set 'isolation=read committed' --max-fail 1 --cause-share 0%
reproduce no-panic/failed-check postgresql-silent-primary/plan.yaml --system postgresql/system.yaml
sweep_finds durable/ squall sweep postgresql/scenarios/lost-write.yaml --system postgresql/system.yaml --set synchronous_commit=off --max-fail 1
squall shrink "$(saved_run durable/)" --system postgresql/system.yaml --out "$work/shrunk.yaml"
[ "$(grep -c '^  - id: ' "$work/shrunk.yaml")" = 1 ] || fail "the lost write did not shrink to one fault: $(cat "$work/shrunk.yaml")"
