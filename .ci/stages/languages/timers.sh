#!/usr/bin/env bash
# Services in Go, Python and Java keep their digests when the supervisor's timer fires at random, with and without preemption.
# SQUALL_TIMER_SEEDS lists the seeds, with spaces (default 0).
# shellcheck source=.ci/binary-examples.sh
source "$(dirname "$0")/../../binary-examples.sh"

install_debian python3 openjdk-17-jdk-headless golang-go
enter_examples

# Prints the digest in the JSON report of the last run.
digest() {
  grep -o '"digest":"[0-9a-f]\{64\}"' "$work/output" || fail "there is no digest in: $(cat "$work/output")"
}

# check_timers PROGRAM ARGUMENTS: compares the runs of a key-value service on port 8080.
check_timers() {
  local preempt='{ at: 0s, preempt: { target: all, for: 2s, at: [locks, atomics, calls] } }' faults seed calm stepped runs
  cat >system.yaml <<EOF
format: 1
name: service
binary: $1
args: [$2]
ports: { client: 8080 }
protocol: http
http: { register: { read: "GET /kv/{key}", write: "PUT /kv/{key}" } }
EOF
  for faults in '' "$preempt"; do
    cat >timers.yaml <<EOF
format: 1
name: timers
duration: 2s
cluster: { nodes: 1 }
workloads: [register: { clients: 3, keys: 2, think: 20ms }]
faults: [{ at: 1s, kill: { target: all, restart_after: 10ms } }${faults:+, $faults}]
EOF
    for seed in ${SQUALL_TIMER_SEEDS:-0}; do
      expect_exit 0 squall run timers.yaml --system system.yaml --seed "$seed" --json --save
      calm=$(digest)
      [ -z "$faults" ] || grep -q 'stalled for' "reports/latest/timers/$seed/nodes/n1.log" || fail "no thread of $1 was stalled"
      : >checks
      # The faster the machine, the fewer checks fall into one run.
      for ((stepped = 0, runs = 0; stepped < 10 && runs < 20; runs++)); do
        expect_exit 0 env SQUALL_TIMER_STRESS="$PWD/checks" squall run timers.yaml --system system.yaml --seed "$seed" --json
        [ "$(digest)" = "$calm" ] || fail "random timers changed seed $seed of $1${faults:+ with preemption}"
        stepped=$(grep -cv ' 0$' checks) || true
      done
      [ "$stepped" -ge 10 ] || fail "only $stepped checks stepped a thread of $1"
      echo "$1, seed $seed${faults:+, with preemption}: the same digest after $stepped random checks"
    done
  done
}

CGO_ENABLED=0 go build -o server "$root/sim/init/tests/server.go"
check_timers ./server ''

cp "$root/sim/init/tests/server.py" .
check_timers /usr/bin/python3 '"{system_dir}/server.py", --listen, "0.0.0.0:8080"'

javac -d . "$root/sim/init/tests/Server.java"
jar --create --file app.jar --main-class Server Server.class
check_timers java '-jar, "{system_dir}/app.jar"'
