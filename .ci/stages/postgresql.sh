#!/usr/bin/env bash
# Unmodified PostgreSQL passes scripted faults, and fails with unsafe parameters. The stage `systems` goes further.
# shellcheck source=.ci/binary-examples.sh
source "$(dirname "$0")/../binary-examples.sh"

install_debian postgresql python3-psycopg2
enter_examples
cd systems

squall sweep postgresql/scenarios/faults.yaml --system postgresql/system.yaml --count 4
sweep_finds isolation/ squall sweep postgresql/scenarios/contention.yaml --system postgresql/system.yaml --set 'isolation=read committed' --max-fail 1 --cause-share 0%
sweep_finds durable/ squall sweep postgresql/scenarios/lost-write.yaml --system postgresql/system.yaml --set synchronous_commit=off --max-fail 1
