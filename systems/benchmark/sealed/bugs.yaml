# Model-written and model-labelled. ../README.md describes the keys.
- name: backup-skips-sync
  class: durability
  about: A backup acknowledges updates without syncing them.
  proof: proofs/01.yaml
  seed: 0
- name: transfer-not-saved
  class: durability
  about: A backup keeps a transferred state only in memory.
  proof: proofs/01.yaml
  seed: 0
- name: view-rename-not-synced
  class: durability
  about: The view service publishes a view before its rename is durable.
  report: https://github.com/fabriziosalmi/proxxx/issues/268
  proof: proofs/02.yaml
  seed: 0
- name: journal-error-ignored
  class: durability
  about: The error of a write to the journal is ignored.
  proof: proofs/03.yaml
  seed: 0
- name: journal-replayed-twice
  class: recovery
  about: Recovery applies updates that the checkpoint already includes.
  proof: proofs/04.yaml
  seed: 1
- name: journal-cleared-first
  class: recovery
  about: The journal is cleared before the checkpoint is saved.
  proof: proofs/04.yaml
  seed: 1
- name: long-record-ends-replay
  class: recovery
  about: Recovery takes a record that exceeds its 4 KiB buffer for the end of the journal.
  proof: proofs/05.yaml
  seed: 0
- name: restart-forgets-lease
  class: recovery
  about: A restarted view service replaces the primary without waiting for its lease.
  proof: proofs/06.yaml
  seed: 0
- name: spare-promoted
  class: protocol
  about: A replica outside the view can become the primary.
  proof: proofs/07.yaml
  seed: 0
- name: join-before-transfer
  class: protocol
  about: A replica joins the view before it has the state.
  proof: proofs/08.yaml
  seed: 0
- name: outdated-proposal-accepted
  class: protocol
  about: The view service accepts a proposal from a deposed primary.
  proof: proofs/09.yaml
  seed: 0
- name: reply-before-backup-removed
  class: protocol
  about: A write that missed a backup is acknowledged before that backup has left the view.
  proof: proofs/09.yaml
  seed: 0
- name: applied-before-replication
  class: protocol
  about: Reads on the primary see a write that the backups do not have yet.
  proof: proofs/10.yaml
  seed: 0
- name: longer-state-kept
  class: protocol
  about: A backup keeps its own data if it has at least as many updates as the primary.
  proof: proofs/11.yaml
  seed: 0
- name: repeated-update-applied
  class: retries
  about: A backup applies a retried update again.
  proof: proofs/12.yaml
  seed: 0
- name: partial-write-rejected
  class: retries
  about: A write that some backups stored is reported as safe to retry.
  proof: proofs/13.yaml
  seed: 0
- name: rejected-writes-stay-queued
  class: retries
  about: Writes that are rejected at a view change still run in the next view.
  proof: proofs/14.yaml
  seed: 0
- name: batch-shares-array
  class: races
  about: New writes overwrite the batch in flight, and receive its results.
  proof: proofs/14.yaml
  seed: 1
- name: read-without-lock
  class: races
  about: Reads access the map without its lock.
  proof: native
- name: handlers-share-operation
  class: races
  about: All handlers parse their requests into one variable.
  proof: native
- name: lease-on-wall-clock
  class: time
  about: The primary measures its lease with the wall clock.
  report: https://github.com/vesoft-inc/nebula/issues/2723
  proof: proofs/15.yaml
  seed: 0
- name: lease-starts-at-response
  class: time
  about: A lease counts from the arrival of the response instead of from the request.
  proof: proofs/16.yaml
  seed: 0
- name: lease-without-margin
  class: time
  about: The lease has no margin for clock drift.
  proof: proofs/17.yaml
  seed: 3
- name: failure-detector-on-wall-clock
  class: time
  about: The view service measures the lease with the wall clock, so a forward step ends it early.
  proof: proofs/18.yaml
  seed: 0
