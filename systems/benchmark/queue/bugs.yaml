# Model-written and model-labelled. ../README.md describes the keys.
- name: take-reply-before-sync
  class: durability
  about: A job is delivered before its removal is durable.
  reached: The process restarts after it has had jobs to deliver.
  proof: proofs/power-loss.yaml
  seed: 0
- name: empty-reply-before-sync
  class: durability
  about: A queue is reported as empty before the removal of its last job is durable.
  reached: A queue is reported as empty while its last removal is unsynced.
  proof: proofs/power-loss-when-empty.yaml
  seed: 2
- name: rotation-skips-sync
  class: durability
  about: A full segment is closed without syncing its last records.
  reached: A segment is closed with unsynced records, which then count as synced.
  proof: proofs/power-loss-after-rotation.yaml
  seed: 0
- name: segment-name-not-synced
  class: durability
  about: The directory is not synced after a segment is created.
  report: https://github.com/ClickHouse/ClickHouse/issues/111339
  reached: A record counts as synced in a segment that was created without a sync of the directory.
  proof: proofs/power-loss-after-rotation.yaml
  seed: 0
- name: checkpoint-not-synced
  class: durability
  about: A checkpoint is renamed into place without a sync.
  report: https://github.com/ArcadeData/arcadedb/issues/4830
  reached: Recovery finds a checkpoint file.
  triggered: Recovery finds the checkpoint damaged or incomplete.
  proof: proofs/power-loss-after-compaction.yaml
  seed: 0
- name: short-write-ignored
  class: durability
  about: A short write counts as complete.
  reached: A write to the log is short.
  triggered: The partial record counts as logged.
  proof: proofs/full-disk.yaml
  seed: 0
- name: torn-tail-kept
  class: recovery
  about: New records follow a torn one, where the next recovery does not find them.
  report: https://github.com/pmcfadin/cqlite/issues/1390
  reached: Recovery keeps a torn record.
  triggered: A record is appended after the torn one.
  proof: proofs/torn-append.yaml
  seed: 2
- name: empty-segment-is-fatal
  class: recovery
  about: Recovery rejects a segment whose header was not written yet.
  report: https://github.com/logcabin/logcabin/issues/191
  reached: Recovery finds a segment without a header.
  triggered: The process exits because of that segment.
  proof: proofs/crash-in-rotation.yaml
  seed: 0
- name: segments-sorted-as-text
  class: recovery
  about: Recovery replays segment 10 before segment 9.
  reached: Recovery lists a segment after a later one.
  triggered: Recovery replays segments out of order, or rejects the torn tail of the last one.
  proof: proofs/tenth-segment.yaml
  seed: 0
- name: repair-in-place
  class: recovery
  about: Recovery truncates and rewrites the last segment, so a second crash loses it.
  reached: Recovery rewrites a segment that has records.
  proof: proofs/crash-in-recovery.yaml
  seed: 0
- name: segments-removed-before-checkpoint
  class: recovery
  about: Compaction removes segments before it saves the checkpoint.
  reached: The process restarts after a crash between the removal and the save.
  triggered: Recovery finds that a segment after the checkpoint is missing.
  proof: proofs/crash-in-compaction.yaml
  seed: 0
- name: leftover-file-is-fatal
  class: recovery
  about: The temporary file of an interrupted compaction makes every later one fail.
  reached: A compaction finds the temporary file of an earlier one.
  triggered: The process exits because of that file.
  proof: proofs/crash-in-compaction.yaml
  seed: 0
- name: failed-sync-retried
  class: retries
  about: A failed sync is retried, and the second result is trusted.
  reached: A sync fails, and its retry succeeds.
  proof: proofs/failed-sync.yaml
  seed: 2
- name: retry-follows-partial-record
  class: retries
  about: A failed append is not undone, so its retry follows a partial record.
  report: https://github.com/timeplus-io/proton/pull/1229
  reached: A failed append leaves part of its record.
  triggered: A record is appended after the partial one.
  proof: proofs/full-disk.yaml
  seed: 0
- name: rejected-job-stays-queued
  class: retries
  about: A job that could not be logged stays in memory, so the client's retry duplicates it.
  reached: A rejected job is queued.
  triggered: A rejected job is delivered, or saved in a checkpoint.
  proof: proofs/full-disk.yaml
  seed: 0
- name: sync-credits-later-writes
  class: races
  about: Records that are written during a sync count as synced.
  reached: A record that was written during a sync counts as synced.
  proof: proofs/power-loss.yaml
  seed: 0
- name: take-releases-lock
  class: races
  about: The lock is released between finding a job and removing it.
  reached: Another request changes the queues while the lock is released.
  triggered: A job that another request has taken is delivered again.
  proof: native
- name: ids-logged-out-of-order
  class: races
  about: The lock is released between assigning an id and logging it, so recovery can skip the job as a repeat.
  reached: A job is logged after a later id, or after a checkpoint that covers its id.
  triggered: Recovery skips a job that is neither queued nor taken.
  proof: native
- name: shared-response-buffer
  class: races
  about: All threads format their responses in one static buffer.
  reached: Another thread changes the buffer before the write of a response returns.
  proof: native
- name: job-ids-from-clock
  class: time
  about: Job ids come from the wall clock, so after a backward step recovery skips jobs as repeats.
  reached: A job's id is not greater than the previous one.
  triggered: Recovery skips a job that is neither queued nor taken, or queues one twice.
  proof: proofs/restart-after-clock-step.yaml
  seed: 0
- name: syncs-paced-by-wall-clock
  class: time
  about: The interval between syncs is measured with the wall clock, so a backward step stalls the log.
  reached: The next sync waits for longer than the interval.
  triggered: The next sync waits for more than a second.
  proof: proofs/clock-steps-back.yaml
  seed: 0
