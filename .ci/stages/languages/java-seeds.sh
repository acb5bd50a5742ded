#!/usr/bin/env bash
# A correct Java service passes 10 generated seeds with preemption, each twice with the same digest, while all cores are busy.
#
#   SQUALL_JAVA_SEEDS=N   the number of seeds (default 10)
#   SQUALL_LOAD=N         the number of busy loops that compete with the runs (default: one for each core)
# shellcheck source=.ci/binary-examples.sh
source "$(dirname "$0")/../../binary-examples.sh"

install_debian python3 openjdk-17-jdk-headless
enter_examples
seeds=${SQUALL_JAVA_SEEDS:-10}

mkdir "$work/java" && cd "$work/java"
javac -d . "$root/sim/init/tests/Server.java"
jar --create --file app.jar --main-class Server Server.class
squall init --binary java --port 8080 -- -jar app.jar >/dev/null
# A short duration saves time. The JVM keeps its default compilers, whose stubs save the flags.
sed -i 's/^duration:.*/duration: 2s/' scenarios/swarm.yaml
echo 'faults: [{ at: 0s, preempt: { target: all, for: 2s } }]' >>scenarios/swarm.yaml

for ((core = 0; core < ${SQUALL_LOAD:-$(nproc)}; core++)); do
  # The loop ends with this script.
  while kill -0 $$; do :; done &>/dev/null &
done
squall sweep scenarios/swarm.yaml --system system.yaml --count "$seeds" --recheck 100% --run-timeout 30m
passed=$(cat reports/runs/*/records.jsonl | grep '"verdict":"valid"' | grep '"faults":{[^}]*"preempt":[1-9]' | grep -c '"twice":true') || true
[ "$passed" = "$seeds" ] || fail "only $passed of $seeds seeds were valid, had stalls and ran twice"
