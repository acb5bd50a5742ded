#!/bin/sh
# Starts a sentinel. Usage: start-sentinel.sh PRIMARY
set -eu

# A sentinel looks for replicas only every 10 s, so wait for both of them before the first start.
if ! grep -q known-replica sentinel.conf; then
  until redis-cli -h "$1" info replication | grep -q connected_slaves:2; do
    sleep 0.5
  done
fi
exec redis-server sentinel.conf --sentinel
