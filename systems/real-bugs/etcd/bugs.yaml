nodes: 3
bugs:
  - name: txn-divergence
    class: consensus
    about: One member rejects a transaction that reads a compacted revision, and the others apply its writes.
    report: https://github.com/etcd-io/etcd/issues/18667
    version: 3.4.23
    proof: ../../../scenarios/binaries/transactions.yaml
    seed: 0
    signature:
      fingerprint: ^(replicas-equal|linearizable|durable|revisions)/
      # Diverged members can violate any guarantee, so the other signatures exclude this line.
      text: &rejected 'failed to apply request.*request_(?:put|delete_range).*mvcc: required revision'
  - name: deposed-leader-leases
    class: consensus
    about: A leader that was stalled and replaced revokes leases that the new leader has renewed.
    report: https://github.com/etcd-io/etcd/issues/15247
    version: 3.4.23
    fixed: 3.5.16
    proof: ../../../scenarios/binaries/leases.yaml
    seed: 0
    signature:
      fingerprint: ^lease/early
      text: ['(?s)became leader at term.*became leader at term', 'each sync takes|\] pause n\d|\[preempt']
      # In this version, lease expiry also follows the wall clock.
      not_text: [*rejected, '\[clock-']
  - name: lock-after-expiry
    class: other
    about: A lock is granted to a waiter whose lease has expired.
    report: https://github.com/etcd-io/etcd/issues/11456
    version: 3.4.23
    fixed: 3.5.16
    proof: ../../../scenarios/binaries/locks.yaml
    seed: 0
    seeds: 5
    signature: { fingerprint: ^mutual-exclusion/missing-queue-entry, not_text: *rejected }
  - name: progress-overtakes-events
    class: other
    about: A requested progress notification overtakes the events of a watch that is catching up.
    report: https://github.com/etcd-io/etcd/issues/15220
    version: 3.4.23
    fixed: 3.5.16
    proof: proofs/progress.yaml
    signature: { fingerprint: ^watch/event-after-progress, not_text: *rejected }
  - name: compaction-drops-delete
    class: other
    about: A watch misses a deletion at exactly the compacted revision.
    report: https://github.com/etcd-io/etcd/issues/18089
    version: 3.4.23
    fixed: 3.5.16
    proof: ../../../scenarios/binaries/compaction.yaml
    seed: 0
    seeds: 5
    signature:
      fingerprint: ^watch/missed-event
      text: '(?s)missed the change to \S+ at revision (\d+)\b.*store\.index: compact \1\b'
      not_text: *rejected
  - name: snapshot-repeats-events
    class: other
    about: A watch receives old events again after its member installs a snapshot.
    report: https://github.com/etcd-io/etcd/issues/15271
    version: 3.4.23
    fixed: 3.5.16
    proof: ../../../scenarios/binaries/snapshots.yaml
    seed: 0
    seeds: 3
    signature: { fingerprint: ^watch/unique, text: finished applying incoming snapshot, not_text: *rejected }
