#!/usr/bin/env bash
# The etcd findings that the stage `binaries` leaves out. Some need etcd 3.4.16 or a rare timing.
# shellcheck source=.ci/binary-examples.sh
source "$(dirname "$0")/../../binary-examples.sh"

fetch_etcd
install_conda etcd 3.4.16
enter_examples
etcd=(--system systems/etcd.yaml --node-binary)

etcd34=("${etcd[@]}" "$SQUALL_ETCD_34/etcd")
reproduce watch/event-after-progress etcd-watch-bugs/progress.yaml "${etcd34[@]}"
reproduce watch/missed-event etcd-watch-bugs/compaction.yaml "${etcd34[@]}"
reproduce mutual-exclusion/missing-queue-entry etcd-lock-after-expiry/plan.yaml "${etcd34[@]}"
reproduce lease/remaining-ttl-too-high etcd-swarm/unbounded-ttl.yaml "${etcd34[@]}"
reproduce lease/never-expires etcd-swarm/wall-clock-lease.yaml "${etcd34[@]}"
reproduce lease/remaining-ttl-too-high etcd-swarm/ignored-conf-change.yaml "${etcd[@]}" "$SQUALL_ETCD_35/etcd"
reproduce linearizable/ etcd-single-node-lost-write/plan.yaml "${etcd[@]}" "$tools/etcd-3.4.16/bin/etcd"

echo "A deposed leader revokes leases"
for seed in {0..59}; do
  squall run scenarios/binaries/leases.yaml "${etcd[@]}" "$SQUALL_ETCD_34/etcd" --seed "$seed" --json >"$work/output" || true
  if grep -qF '"fingerprint":"lease/early' "$work/output"; then break; fi
done
expect_output '"fingerprint":"lease/early'

echo "The plans that fail too rarely to require it are still accepted"
squall lint "$root"/docs/findings/etcd-*/*.yaml --system systems/etcd.yaml
