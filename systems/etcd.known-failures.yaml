# The failures of etcd 3.4.23 and 3.5.16 in scenarios/binaries. Squall's docs/findings describes each one.
# `squall night init --system systems/etcd.yaml` applies this list. For a sweep, pass it to --known-failures.
format: 1
known_failures:
  # Seen only in 3.4.
  - about: A lock is granted after its lease has expired.
    fingerprint: mutual-exclusion/missing-queue-entry
    event: version-3-4
    link: https://github.com/etcd-io/etcd/issues/11456
    until: 2027-12-31
  - about: A node that is not the leader reports an unbounded time to live.
    fingerprint: lease/remaining-ttl-too-high
    witness: reported 922337203
    event: version-3-4
    link: https://github.com/etcd-io/etcd/pull/17642
    until: 2027-12-31
  - about: Lease expiry follows the wall clock.
    fingerprint: [lease/never-expires, lease/remaining-ttl-too-high, lease/early]
    fault: [clock-jump, clock-reset, clock-skew, clock-strobe]
    event: version-3-4
    link: https://github.com/etcd-io/etcd/issues/12291
    until: 2027-12-31
  - about: A progress notification overtakes events.
    fingerprint: [watch/event-after-progress, watch/missed-event]
    scenario: binaries-watches
    event: version-3-4
    link: https://github.com/etcd-io/etcd/issues/15220
    until: 2027-12-31
  - about: A watch repeats events after its member installs a snapshot.
    fingerprint: watch/unique
    scenario: binaries-snapshots
    event: version-3-4
    link: https://github.com/etcd-io/etcd/issues/15271
    until: 2027-12-31
  - about: Compaction drops a delete event.
    fingerprint: watch/missed-event
    fault: compact
    event: version-3-4
    link: https://github.com/etcd-io/etcd/issues/18089
    until: 2027-12-31
  - about: The last member forgets a removal and waits for a quorum forever.
    fingerprint: liveness/not-served
    scenario: binaries-swarm
    fault: shrink
    event: version-3-4
    link: docs/findings/etcd-swarm/last-member-stuck.yaml
    until: 2027-12-31
  - about: etcd writes past Squall's limit for the size of a file.
    fingerprint: harness/unsupported
    witness: files with more than 1 GiB of data
    scenario: binaries-swarm
    event: version-3-4
    link: docs/findings/etcd-swarm/README.md
    until: 2027-12-31

  # Seen in 3.5 too.
  - about: A transaction that one member rejects is applied by the others, or after a restart.
    fingerprint: [replicas-equal, linearizable, durable, revisions, watch, mutual-exclusion]
    event: txn-rejected
    link: https://github.com/etcd-io/etcd/issues/18667
    until: 2027-12-31
  - about: Members diverge after a rejected transaction, which 3.5 does not log.
    fingerprint: [replicas-equal, linearizable, durable, revisions, watch, mutual-exclusion]
    with: replicas-equal/divergence-at-the-end
    scenario: [binaries-swarm, binaries-transactions]
    event: version-3-5
    link: https://github.com/etcd-io/etcd/issues/18667
    until: 2027-12-31
  - about: A restarted member applies a transaction that it had rejected.
    fingerprint: [linearizable/wrong-answer, linearizable/unexplained-revision, revisions/revision-mismatch, durable/invented-value]
    scenario: binaries-single-node
    event: version-3-5
    link: https://github.com/etcd-io/etcd/issues/18667
    until: 2027-12-31
  - about: A removed member panics while it serves a request.
    fingerprint: no-panic/panic
    witness: failed to find local ID
    link: https://github.com/etcd-io/etcd/issues/21966
    until: 2027-12-31
  - about: A leader that was paused or stalled by its disk ends a renewed lease.
    fingerprint: lease/early
    fault: [pause, disk-slow]
    link: https://github.com/etcd-io/etcd/issues/15247
    until: 2027-12-31
  - about: A live lease is reported missing while the old leader restarts.
    fingerprint: lease/early
    scenario: binaries-swarm
    event: node-restarted
    link: docs/findings/etcd-swarm/README.md
    until: 2027-12-31
  - about: An ignored membership change extends every lease.
    fingerprint: lease/remaining-ttl-too-high
    event: conf-change-ignored
    link: docs/findings/etcd-swarm/ignored-conf-change.yaml
    until: 2027-12-31
  - about: A flipped bit in the database file goes undetected.
    fingerprint: replicas-equal/divergence-at-the-end
    fault: disk-bitflip
    link: docs/findings/etcd-swarm/undetected-bit-flip.yaml
    until: 2027-12-31
  - about: A failed commit, a restart and a power loss leave a database that does not open.
    fingerprint: no-panic/panic
    witness: but self identifies as 0
    fault: disk-io-error
    link: docs/findings/etcd-swarm/failed-commit.yaml
    until: 2027-12-31
