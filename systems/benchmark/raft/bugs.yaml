# Model-written and model-labelled. ../README.md describes the keys.
- name: follower-skips-sync
  class: durability
  about: A follower acknowledges entries without syncing them.
  reached: A node restarts after a term in which it may have acknowledged unsynced entries.
  proof: proofs/power-loss.yaml
  seed: 0
- name: leader-counts-unsynced-entries
  class: durability
  about: The leader counts itself towards a majority before its own sync completes.
  reached: The leader commits an entry that no majority is known to have synced.
  proof: proofs/slow-leader-disk.yaml
  seed: 0
- name: snapshot-not-synced
  class: durability
  about: A snapshot is renamed into place without a sync.
  report: https://github.com/stackshy/cloudemu/pull/869
  reached: Recovery finds a snapshot file.
  triggered: Recovery finds the snapshot damaged.
  proof: proofs/power-loss-after-snapshot.yaml
  seed: 0
- name: vote-not-saved
  class: durability
  about: The term is saved without the vote, so a restarted node can vote twice.
  reached: A restarted node votes in the term that it recovered.
  triggered: A node observes two leaders in one term, or a leader that contradicts a committed entry.
  proof: proofs/voter-restarts.yaml
  seed: 0
- name: installed-snapshot-not-saved
  class: durability
  about: A follower keeps the leader's snapshot only in memory, but purges its log.
  reached: A follower installs a snapshot.
  triggered: Recovery finds a gap between the snapshot and the log.
  proof: proofs/restart-after-install.yaml
  seed: 0
- name: log-purged-before-snapshot
  class: recovery
  about: The log is purged before the snapshot that replaces it is saved.
  reached: A node restarts after a crash between the purge and the save.
  triggered: Recovery finds a gap between the snapshot and the log.
  proof: proofs/crash-in-snapshot.yaml
  seed: 0
- name: torn-tail-is-fatal
  class: recovery
  about: Recovery treats a partly written last record as corruption.
  report: https://github.com/amelielabs/amelie/issues/58
  reached: Recovery finds a torn record after intact ones.
  triggered: The node exits because of that record.
  proof: proofs/torn-append.yaml
  seed: 27
- name: vote-rewritten-in-place
  class: recovery
  about: The vote file is truncated and rewritten, so a crash can leave it empty.
  report: https://github.com/elastic/logstash/issues/8218
  reached: Recovery finds the vote file empty or damaged.
  triggered: The node exits because of that file.
  proof: proofs/crash-in-election.yaml
  seed: 0
- name: replay-keeps-replaced-entries
  class: recovery
  about: Recovery keeps the first record of an index, although a later leader replaced it.
  reached: Recovery skips a record that replaces an entry.
  triggered: The skipped record is not older than the snapshot.
  proof: proofs/restart-after-conflict.yaml
  seed: 0
- name: read-without-quorum
  class: protocol
  about: The leader serves reads without confirming that it still leads.
  reached: The leader serves a read and steps down before a majority confirms it, or has no recent confirmation.
  triggered: The leader serves a read although no majority has confirmed it for an election timeout.
  proof: proofs/isolated-leader.yaml
  seed: 0
- name: read-before-first-commit
  class: protocol
  about: A new leader serves reads before it has committed an entry of its term.
  report: https://github.com/etcd-io/etcd/issues/7331
  reached: A leader serves a read before its first commit.
  triggered: The read omits an earlier leader's write to its key, which is in the log.
  proof: proofs/new-leader.yaml
  seed: 2
- name: vote-compares-only-length
  class: protocol
  about: A voter compares the lengths of logs and ignores their last terms.
  reached: A node votes for a candidate whose log is less recent than its own.
  triggered: That candidate leads the term, or a leader contradicts a committed entry.
  proof: proofs/long-stale-log.yaml
  seed: 0
- name: late-vote-counted
  class: protocol
  about: A candidate counts a vote from one of its earlier terms.
  reached: A candidate counts a vote that was granted in an earlier term.
  triggered: A candidate becomes the leader without a majority of its own term's votes.
  proof: proofs/slow-votes.yaml
  seed: 34
- name: proposal-matched-by-index
  class: protocol
  about: A deposed leader acknowledges a write when another entry commits at its index.
  reached: Another leader's entry commits at the index of a proposal.
  triggered: The proposal's handler is still waiting, and gets that entry's result.
  proof: proofs/restart-after-conflict.yaml
  seed: 1
- name: follower-commits-unmatched-entries
  class: protocol
  about: A follower commits up to the end of its log, beyond the entries that match the leader's.
  reached: A follower commits an entry beyond those that match the leader's.
  triggered: A leader contradicts an entry that the follower has committed.
  proof: proofs/stale-log-rejoins.yaml
  seed: 1
- name: retry-gets-new-sequence
  class: retries
  about: A forwarded write is retried under a new sequence number, and so applied twice.
  report: https://github.com/etcd-io/etcd/issues/14890
  reached: A write is retried after an attempt with an unknown outcome.
  triggered: A node applies the same write twice.
  proof: proofs/resets.yaml
  seed: 0
- name: last-attempt-decides-outcome
  class: retries
  about: A write is reported as rejected although an earlier attempt may have succeeded.
  report: https://github.com/idempot-dev/idempot-js/issues/185
  reached: A write is rejected after an attempt with an unknown outcome.
  triggered: The node that rejected the write also applies it.
  proof: proofs/leader-crashes.yaml
  seed: 0
- name: connection-reused-after-timeout
  class: retries
  about: A connection returns to the pool after a timeout, so the next request gets the late response.
  report: https://github.com/basho/riak-python-client/issues/425
  reached: A request uses a connection on which an earlier one timed out.
  triggered: The request gets the response to an earlier one.
  proof: proofs/late-responses.yaml
  seed: 0
- name: snapshot-omits-sessions
  class: retries
  about: Snapshots lack the table that detects repeated commands.
  reached: A node restores a snapshot.
  triggered: A node applies a write that is already in its snapshot's values or its log.
  proof: proofs/retry-across-snapshot.yaml
  seed: 0
- name: compare-outside-log
  class: races
  about: A compare-and-swap is a read followed by a write.
  reached: The key changes between the read and the write.
  triggered: The write replaces a value other than the expected one.
  proof: proofs/contention.yaml
  seed: 0
- name: snapshot-index-read-later
  class: races
  about: A snapshot's data and index are read in separate critical sections.
  reached: An entry commits between the two critical sections.
  triggered: The snapshot's index includes an entry that its data lacks.
  proof: native
- name: proposal-index-read-later
  class: races
  about: A handler reads its entry's index in a second critical section, and can get another write's result.
  reached: A handler reads the index of another entry.
  triggered: The handler gets a status that differs from that of its own write.
  proof: native
- name: election-timer-on-wall-clock
  class: time
  about: The election timer uses the wall clock, so a backward step delays a failover.
  reached: The timer sleeps for longer than the longest election timeout.
  triggered: A client's request arrives during that sleep, when an election is overdue.
  proof: proofs/clock-steps-back.yaml
  seed: 0
- name: negative-latency-panics
  class: time
  about: A request's latency is measured with the wall clock, and a negative result panics.
  reached: The wall clock is earlier at the end of a request than at its start.
  triggered: The node panics because of that request.
  proof: proofs/clock-steps-back.yaml
  seed: 0
- name: session-ids-from-clock
  class: time
  about: Session ids start from the time in seconds, so after a restart new writes can be dropped as repeats.
  reached: A new session has the id of one in the table of sessions.
  triggered: Its first committed write is dropped as a repeat.
  proof: proofs/clock-repeats.yaml
  seed: 0
