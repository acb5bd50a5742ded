# yaml-language-server: $schema=../../schema.json
format: 1
name: benchmark-queue
about: A job queue with a segmented log, in C.
binary: ../bin/queue
args: ["{ip}", "{client_port}"]
ports: { client: 8080 }
nodes:
  broker: { count: 1 }
disk: { journaled_names: false }
env: { BUG: "{param.bug}" }
ready: listening on
# The service exits after a disk error, and relies on the disk to keep synced data.
restart: on-exit
unsupported_faults: [wipe, disk-bitflip, disk-truncate, disk-misdirect, duplicate]
invariants:
  segments-grow: { matches: '^opening segment (?<segment>\d+)', never_decreases: segment, required: false }
  # Only a compaction names a segment that is already durable.
  segments-survive: { matches: '^compacting before segment (?<segment>\d+)', never_decreases: segment, across_restarts: true, required: false }
protocol: http
http:
  fail: [503]
  queue:
    enqueue: POST /{key}
    dequeue: DELETE /{key}
params:
  bug:
    - none
    - take-reply-before-sync
    - empty-reply-before-sync
    - rotation-skips-sync
    - segment-name-not-synced
    - checkpoint-not-synced
    - short-write-ignored
    - torn-tail-kept
    - empty-segment-is-fatal
    - segments-sorted-as-text
    - repair-in-place
    - segments-removed-before-checkpoint
    - leftover-file-is-fatal
    - failed-sync-retried
    - retry-follows-partial-record
    - rejected-job-stays-queued
    - sync-credits-later-writes
    - take-releases-lock
    - ids-logged-out-of-order
    - shared-response-buffer
    - job-ids-from-clock
    - syncs-paced-by-wall-clock
