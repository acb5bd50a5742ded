# Model-written and model-labelled. ../README.md describes the keys.
- name: take-reply-before-sync
  class: durability
  about: A job is delivered before its removal is durable.
  proof: proofs/power-loss.yaml
  seed: 0
- name: empty-reply-before-sync
  class: durability
  about: A queue is reported as empty before the removal of its last job is durable.
  proof: proofs/power-loss-when-empty.yaml
  seed: 2
- name: rotation-skips-sync
  class: durability
  about: A full segment is closed without syncing its last records.
  proof: proofs/power-loss-after-rotation.yaml
  seed: 0
- name: segment-name-not-synced
  class: durability
  about: The directory is not synced after a segment is created.
  report: https://github.com/ClickHouse/ClickHouse/issues/111339
  proof: proofs/power-loss-after-rotation.yaml
  seed: 0
- name: checkpoint-not-synced
  class: durability
  about: A checkpoint is renamed into place without a sync.
  report: https://github.com/ArcadeData/arcadedb/issues/4830
  proof: proofs/power-loss-after-compaction.yaml
  seed: 0
- name: short-write-ignored
  class: durability
  about: A short write counts as complete.
  proof: proofs/full-disk.yaml
  seed: 0
- name: torn-tail-kept
  class: recovery
  about: New records follow a torn one, where the next recovery does not find them.
  report: https://github.com/pmcfadin/cqlite/issues/1390
  proof: proofs/torn-append.yaml
  seed: 2
- name: empty-segment-is-fatal
  class: recovery
  about: Recovery rejects a segment whose header was not written yet.
  report: https://github.com/logcabin/logcabin/issues/191
  proof: proofs/crash-in-rotation.yaml
  seed: 0
- name: segments-sorted-as-text
  class: recovery
  about: Recovery replays segment 10 before segment 9.
  proof: proofs/tenth-segment.yaml
  seed: 0
- name: repair-in-place
  class: recovery
  about: Recovery truncates and rewrites the last segment, so a second crash loses it.
  proof: proofs/crash-in-recovery.yaml
  seed: 0
- name: segments-removed-before-checkpoint
  class: recovery
  about: Compaction removes segments before it saves the checkpoint.
  proof: proofs/crash-in-compaction.yaml
  seed: 0
- name: leftover-file-is-fatal
  class: recovery
  about: The temporary file of an interrupted compaction makes every later one fail.
  proof: proofs/crash-in-compaction.yaml
  seed: 0
- name: failed-sync-retried
  class: retries
  about: A failed sync is retried, and the second result is trusted.
  proof: proofs/failed-sync.yaml
  seed: 0
- name: retry-follows-partial-record
  class: retries
  about: A failed append is not undone, so its retry follows a partial record.
  report: https://github.com/timeplus-io/proton/pull/1229
  proof: proofs/full-disk.yaml
  seed: 0
- name: rejected-job-stays-queued
  class: retries
  about: A job that could not be logged stays in memory, so the client's retry duplicates it.
  proof: proofs/full-disk.yaml
  seed: 0
- name: sync-credits-later-writes
  class: races
  about: Records that are written during a sync count as synced.
  proof: proofs/power-loss.yaml
  seed: 0
- name: take-releases-lock
  class: races
  about: The lock is released between finding a job and removing it.
  proof: native
- name: ids-logged-out-of-order
  class: races
  about: The lock is released between assigning an id and logging it, so recovery can skip the job as a repeat.
  proof: native
- name: shared-response-buffer
  class: races
  about: All threads format their responses in one static buffer.
  proof: native
- name: job-ids-from-clock
  class: time
  about: Job ids come from the wall clock, so after a backward step recovery skips jobs as repeats.
  proof: proofs/restart-after-clock-step.yaml
  seed: 0
- name: syncs-paced-by-wall-clock
  class: time
  about: The interval between syncs is measured with the wall clock, so a backward step stalls the log.
  proof: proofs/clock-steps-back.yaml
  seed: 0
