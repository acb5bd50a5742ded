#!/usr/bin/env bash
# The etcd findings that `binaries` leaves out, because they need etcd 3.4.16 or a rare timing.
# shellcheck source=.ci/binary-examples.sh
source "$(dirname "$0")/../binary-examples.sh"

fetch_etcd
install_conda etcd 3.4.16
enter_examples
etcd=(--system systems/etcd.yaml --node-binary)

reproduce linearizable/ etcd-single-node-lost-write/plan.yaml "${etcd[@]}" "$tools/etcd-3.4.16/bin/etcd"

echo "A deposed leader revokes leases"
for seed in {0..59}; do
  squall run scenarios/binaries/leases.yaml "${etcd[@]}" "$SQUALL_ETCD_34/etcd" --seed "$seed" --json >"$work/output" || true
  if grep -qF '"fingerprint":"lease/early' "$work/output"; then break; fi
done
expect_output '"fingerprint":"lease/early'

echo "The plans that fail too rarely to require it are still accepted"
squall lint "$root"/docs/findings/etcd-*/*.yaml --system systems/etcd.yaml
