# Model-written and model-labelled. ../README.md describes the keys.
- name: backup-skips-sync
  class: durability
  about: A backup acknowledges updates without syncing them.
  reached: A replica restarts after a view in which it may have acknowledged unsynced updates.
  proof: proofs/01.yaml
  seed: 0
- name: transfer-not-saved
  class: durability
  about: A backup keeps a transferred state only in memory.
  reached: A replica restarts.
  triggered: Its journal has an update that follows a lost state, or it leads with a state more than three views old.
  proof: proofs/01.yaml
  seed: 0
- name: view-rename-not-synced
  class: durability
  about: The view service publishes a view before its rename is durable.
  report: https://github.com/fabriziosalmi/proxxx/issues/268
  reached: The view service restarts after it has published a view.
  triggered: A replica receives an earlier view than it knew, or different members under the same number.
  proof: proofs/02.yaml
  seed: 0
- name: journal-error-ignored
  class: durability
  about: The error of a write to the journal is ignored.
  reached: A write to the journal fails.
  triggered: The update is applied and acknowledged regardless.
  proof: proofs/03.yaml
  seed: 0
- name: journal-replayed-twice
  class: recovery
  about: Recovery applies updates that the checkpoint already includes.
  reached: Recovery applies an update that does not follow its state.
  triggered: That replay changes the values or the version.
  proof: proofs/04.yaml
  seed: 1
- name: journal-cleared-first
  class: recovery
  about: The journal is cleared before the checkpoint is saved.
  reached: A restarted replica finds an empty journal.
  proof: proofs/04.yaml
  seed: 1
- name: long-record-ends-replay
  class: recovery
  about: Recovery takes a record that exceeds its 4 KiB buffer for the end of the journal.
  reached: Recovery stops at a record that exceeds its buffer.
  triggered: That record is intact, and is the next update.
  proof: proofs/05.yaml
  seed: 0
- name: restart-forgets-lease
  class: recovery
  about: A restarted view service replaces the primary without waiting for its lease.
  reached: The view service replaces the primary within one lease of its own start.
  proof: proofs/06.yaml
  seed: 0
- name: spare-promoted
  class: protocol
  about: A replica outside the view can become the primary.
  reached: A replica outside the view is named as the primary.
  triggered: The view service accepts that replica's proposal to lead.
  proof: proofs/07.yaml
  seed: 0
- name: join-before-transfer
  class: protocol
  about: A replica joins the view before it has the state.
  reached: A primary that has applied updates proposes a backup without the state.
  triggered: A replica leads with a state more than three views old, as one does that never received it.
  proof: proofs/08.yaml
  seed: 0
- name: outdated-proposal-accepted
  class: protocol
  about: The view service accepts a proposal from a deposed primary.
  reached: The view service accepts a proposal for an earlier view.
  triggered: The proposal restores a deposed primary or a removed backup.
  proof: proofs/09.yaml
  seed: 0
- name: reply-before-backup-removed
  class: protocol
  about: A write that missed a backup is acknowledged before that backup has left the view.
  reached: The primary acknowledges a write that a backup did not confirm.
  triggered: The primary learns that this backup has replaced it.
  proof: proofs/09.yaml
  seed: 0
- name: applied-before-replication
  class: protocol
  about: Reads on the primary see a write that the backups do not have yet.
  reached: A read returns a write that not all backups have confirmed.
  triggered: The primary learns that a backup which did not confirm the write has replaced it.
  proof: proofs/10.yaml
  seed: 0
- name: longer-state-kept
  class: protocol
  about: A backup keeps its own data if it has at least as many updates as the primary.
  reached: A backup keeps data that has more updates than the primary's, or differs from it.
  triggered: The data that it keeps differs from the primary's.
  proof: proofs/11.yaml
  seed: 0
- name: repeated-update-applied
  class: retries
  about: A backup applies a retried update again.
  reached: A backup applies an update again.
  triggered: The repeat changes a value.
  proof: proofs/12.yaml
  seed: 0
- name: partial-write-rejected
  class: retries
  about: A write that some backups stored is reported as safe to retry.
  reached: A write is rejected after it was sent to the backups.
  proof: proofs/13.yaml
  seed: 0
- name: rejected-writes-stay-queued
  class: retries
  about: Writes that are rejected at a view change still run in the next view.
  reached: A queued write is rejected at the end of a view.
  triggered: A rejected write becomes part of a batch.
  proof: proofs/14.yaml
  seed: 0
- name: batch-shares-array
  class: races
  about: New writes overwrite the batch in flight, and receive its results.
  reached: A new write overwrites one in the batch in flight.
  triggered: The new write receives a result of that batch.
  proof: proofs/14.yaml
  seed: 17
- name: read-without-lock
  class: races
  about: Reads access the map without its lock.
  reached: A read overlaps with the application of an update, and the process survives it.
  proof: native
- name: handlers-share-operation
  class: races
  about: All handlers parse their requests into one variable.
  reached: Another handler changes the variable before the operation is queued.
  triggered: A handler queues an operation that differs from its request.
  proof: native
- name: lease-on-wall-clock
  class: time
  about: The primary measures its lease with the wall clock.
  report: https://github.com/vesoft-inc/nebula/issues/2723
  reached: The primary uses its lease when the correct one has expired.
  triggered: The primary uses its lease more than a second after requesting it, when it can have been replaced.
  proof: proofs/15.yaml
  seed: 0
- name: lease-starts-at-response
  class: time
  about: A lease counts from the arrival of the response instead of from the request.
  reached: The primary uses its lease when the correct one has expired.
  triggered: The primary uses its lease more than a second after requesting it, when it can have been replaced.
  proof: proofs/16.yaml
  seed: 0
- name: lease-without-margin
  class: time
  about: The lease has no margin for clock drift.
  reached: The primary uses its lease when the correct one has expired.
  proof: proofs/17.yaml
  seed: 3
- name: failure-detector-on-wall-clock
  class: time
  about: The view service measures the lease with the wall clock, so a forward step ends it early.
  reached: The wall clock and the monotonic clock disagree on whether to replace the primary.
  triggered: The primary is replaced during its lease, or its replacement is a second overdue.
  proof: proofs/18.yaml
  seed: 0
