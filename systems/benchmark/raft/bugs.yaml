# Model-written and model-labelled. ../README.md describes the keys.
- name: follower-skips-sync
  class: durability
  about: A follower acknowledges entries without syncing them.
  proof: proofs/power-loss.yaml
  seed: 0
- name: leader-counts-unsynced-entries
  class: durability
  about: The leader counts itself towards a majority before its own sync completes.
  proof: proofs/slow-leader-disk.yaml
  seed: 0
- name: snapshot-not-synced
  class: durability
  about: A snapshot is renamed into place without a sync.
  report: https://github.com/stackshy/cloudemu/pull/869
  proof: proofs/power-loss-after-snapshot.yaml
  seed: 0
- name: vote-not-saved
  class: durability
  about: The term is saved without the vote, so a restarted node can vote twice.
  proof: proofs/voter-restarts.yaml
  seed: 0
- name: installed-snapshot-not-saved
  class: durability
  about: A follower keeps the leader's snapshot only in memory, but purges its log.
  proof: proofs/restart-after-install.yaml
  seed: 0
- name: log-purged-before-snapshot
  class: recovery
  about: The log is purged before the snapshot that replaces it is saved.
  proof: proofs/crash-in-snapshot.yaml
  seed: 0
- name: torn-tail-is-fatal
  class: recovery
  about: Recovery treats a partly written last record as corruption.
  report: https://github.com/amelielabs/amelie/issues/58
  proof: proofs/torn-append.yaml
  seed: 0
- name: vote-rewritten-in-place
  class: recovery
  about: The vote file is truncated and rewritten, so a crash can leave it empty.
  report: https://github.com/elastic/logstash/issues/8218
  proof: proofs/crash-in-election.yaml
  seed: 0
- name: replay-keeps-replaced-entries
  class: recovery
  about: Recovery keeps the first record of an index, although a later leader replaced it.
  proof: proofs/restart-after-conflict.yaml
  seed: 0
- name: read-without-quorum
  class: protocol
  about: The leader serves reads without confirming that it still leads.
  proof: proofs/isolated-leader.yaml
  seed: 0
- name: read-before-first-commit
  class: protocol
  about: A new leader serves reads before it has committed an entry of its term.
  report: https://github.com/etcd-io/etcd/issues/7331
  proof: proofs/new-leader.yaml
  seed: 2
- name: vote-compares-only-length
  class: protocol
  about: A voter compares the lengths of logs and ignores their last terms.
  proof: proofs/long-stale-log.yaml
  seed: 0
- name: late-vote-counted
  class: protocol
  about: A candidate counts a vote from one of its earlier terms.
  proof: proofs/slow-votes.yaml
  seed: 4
- name: proposal-matched-by-index
  class: protocol
  about: A deposed leader acknowledges a write when another entry commits at its index.
  proof: proofs/restart-after-conflict.yaml
  seed: 1
- name: follower-commits-unmatched-entries
  class: protocol
  about: A follower commits up to the end of its log, beyond the entries that match the leader's.
  proof: proofs/stale-log-rejoins.yaml
  seed: 1
- name: retry-gets-new-sequence
  class: retries
  about: A forwarded write is retried under a new sequence number, and so applied twice.
  report: https://github.com/etcd-io/etcd/issues/14890
  proof: proofs/resets.yaml
  seed: 0
- name: last-attempt-decides-outcome
  class: retries
  about: A write is reported as rejected although an earlier attempt may have succeeded.
  report: https://github.com/idempot-dev/idempot-js/issues/185
  proof: proofs/leader-crashes.yaml
  seed: 0
- name: connection-reused-after-timeout
  class: retries
  about: A connection returns to the pool after a timeout, so the next request gets the late response.
  report: https://github.com/basho/riak-python-client/issues/425
  proof: proofs/late-responses.yaml
  seed: 0
- name: snapshot-omits-sessions
  class: retries
  about: Snapshots lack the table that detects repeated commands.
  proof: proofs/retry-across-snapshot.yaml
  seed: 0
- name: compare-outside-log
  class: races
  about: A compare-and-swap is a read followed by a write.
  proof: proofs/contention.yaml
  seed: 0
- name: snapshot-index-read-later
  class: races
  about: A snapshot's data and index are read in separate critical sections.
  proof: native
- name: proposal-index-read-later
  class: races
  about: A handler reads its entry's index in a second critical section, and can get another write's result.
  proof: native
- name: election-timer-on-wall-clock
  class: time
  about: The election timer uses the wall clock, so a backward step delays a failover.
  proof: proofs/clock-steps-back.yaml
  seed: 0
- name: negative-latency-panics
  class: time
  about: A request's latency is measured with the wall clock, and a negative result panics.
  proof: proofs/clock-steps-back.yaml
  seed: 0
- name: session-ids-from-clock
  class: time
  about: Session ids start from the time in seconds, so after a restart new writes can be dropped as repeats.
  proof: proofs/clock-repeats.yaml
  seed: 0
