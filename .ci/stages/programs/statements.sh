#!/usr/bin/env bash
# Pairs and cuts find each form of a write to PostgreSQL, and do not count what PostgreSQL or Redis has rolled back.
# shellcheck source=.ci/binary-examples.sh
source "$(dirname "$0")/../../binary-examples.sh"

install_debian postgresql python3-psycopg python3-redis redis-server
build_release
PATH=$(dirname "$squall"):$PATH

# enter STYLE: changes to a new project that tests this style, and pairs no request that creates an order.
enter() {
  mkdir "$work/$1" && cd "$work/$1" || exit
  cp "$root/sim/cli/tests/requests/shop.py" .
  cat >requests.yaml <<'YAML'
format: 1
name: requests
workloads: [commands: { clients: 1 }]
duration: 10m
requests: { except: [POST /orders/*] }
YAML
}

with_postgresql() {
  enter "$1"
  squall init --binary /usr/bin/python3 --database postgresql --prepare '/usr/bin/python3 shop.py migrate' \
    --test "/usr/bin/python3 shop.py test localhost $1" -- shop.py serve >/dev/null
}

with_redis() {
  enter "$1"
  cat >system.yaml <<YAML
format: 1
name: shop
ports: { client: 8080 }
setup: []
nodes:
  app: { count: 1, binary: /usr/bin/python3, args: ["{system_dir}/shop.py", serve], depends_on: { db: healthy } }
  db:
    count: 1
    clients: false
    binary: redis-server
    args: [--protected-mode, "no", --appendonly, "yes", --appendfsync, always]
    ready: Ready to accept connections
    ports: { client: 6379 }
commands:
  test: { run: [/usr/bin/python3, "{system_dir}/shop.py", test, "{first.ip}", $1], phase: serial }
YAML
}

expect_sweep() {
  expect_exit "$1" squall sweep requests.yaml --system system.yaml --max-fail 1
  expect_output "$2"
  echo "$(basename "$PWD"): $2"
}

for style in function transaction setting block with prepared pipeline; do
  with_postgresql "$style"
  expect_sweep 1 'FAIL  half-done-'
done
for style in rollback savepoint; do
  with_postgresql "$style"
  expect_sweep 0 PASS
done
with_postgresql twice
expect_sweep 1 'is called twice'
with_redis watched
expect_sweep 0 PASS
with_redis unwatched
expect_sweep 1 'FAIL  request-race-'
