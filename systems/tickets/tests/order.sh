#!/usr/bin/env bash
# An end-to-end test of the running stack: an order for two tickets gets two seats, and a receipt that lists them.
set -euo pipefail

call() { wget --no-verbose --tries 1 --timeout 20 -O - "http://localhost:8080$1" "${@:2}"; }
fail() { echo "error: $*" >&2 && exit 1; }

placed=$(call /orders --post-data '{"quantity": 2}')
[[ $placed =~ \"id\":\ \"([^\"]+) ]] || fail "the order has no id: $placed"
id=${BASH_REMATCH[1]}

order=$(call "/orders/$id")
[[ $order =~ \[[0-9]+,\ [0-9]+\] ]] || fail "ordered 2 tickets, but got $order"
seats=${BASH_REMATCH[0]}

receipt=$(call "/receipts/$id.json")
[[ $receipt == *"$seats"* ]] || fail "the receipt does not list the seats $seats: $receipt"
