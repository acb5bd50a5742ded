#!/usr/bin/env bash
# Builds with sanitizers repeat exactly, and their reports are violations.
# shellcheck source=.ci/binary-examples.sh
source "$(dirname "$0")/../../binary-examples.sh"

install_debian golang-go
enter_examples

# check_sanitizer BUG FINGERPRINT: ./server must pass without a bug and fail with BUG, and both runs must repeat exactly.
check_sanitizer() {
  cat >system.yaml <<EOF
format: 1
name: sanitized
binary: ./server
args: [none]
ports: { client: 8080 }
protocol: http
http: { register: { read: "GET /kv/{key}", write: "PUT /kv/{key}" } }
EOF
  echo '{ format: 1, name: calm, checkers: [no-panic, liveness], duration: 1s, cluster: { nodes: 1 }, workloads: [register: { keys: 2, think: 30ms }] }' >calm.yaml
  expect_exit 0 squall run calm.yaml --system system.yaml --recheck
  sed -i "s/none/$1/" system.yaml
  expect_exit 1 squall run calm.yaml --system system.yaml --recheck --json
  expect_output "no-panic/$2"
}

mkdir "$work/sanitizers" && cd "$work/sanitizers"
cc -g -pthread -fsanitize=address -o server "$root/sim/init/tests/sanitized.c"
check_sanitizer freed sanitizer/heap-use-after-free
cc -g -pthread -fsanitize=undefined -o server "$root/sim/init/tests/sanitized.c"
check_sanitizer overflow sanitizer/signed-integer-overflow
cc -g -pthread -fsanitize=thread -o server "$root/sim/init/tests/sanitized.c"
check_sanitizer race data-race/accesses-in-tick-and-tick
go build -race -o server "$root/sim/init/tests/sanitized.go"
check_sanitizer race data-race/accesses-in-main-tick
