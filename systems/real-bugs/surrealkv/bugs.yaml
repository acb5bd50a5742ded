# Model-written and model-labelled. ../README.md describes the keys.
nodes: 1
bugs:
  - name: compaction-not-synced
    class: storage
    about: A compaction removes its inputs without syncing its output, so a power loss leaves a database that cannot be opened.
    report: https://github.com/surrealdb/surrealkv/issues/390
    version: 0.16.0
    fixed: 1.2.0
    proof: proofs/compaction-not-synced.yaml
    seed: 0
    signature:
      fingerprint: ^(no-panic|liveness)/
      # The table that lost data is the one that cannot be loaded.
      text: ['loses unsynced data: .*?/0*([1-9]\d*)\.sst[\s\S]*Error loading table \1:']
  - name: rotation-loses-commit
    class: storage
    about: A commit is logged before a rotation and applied after it, so the flush removes its only record and a crash loses it.
    report: "src/test/wal_rotation_tests.rs in 1.0.0: a rotation between the append and the apply"
    version: 0.16.0
    fixed: 1.2.0
    proof: proofs/rotation-loses-commit.yaml
    seed: 2
    signature:
      fingerprint: ^(durable|linearizable)/
      text:
        # A recovery skips a sequence number: the last one in the tables and the first one in the log are both even or both odd.
        - &gap 'Manifest state: .*last_sequence=\d*(?:([02468])|[13579])\n(?:(?!.*(?:Replayed batch|Manifest state)).*\n)*.*Replayed batch.*seq_num=\d*(?(1)[02468]|[13579]),'
      # Each of these can lose data without this bug.
      not_text:
        - &flush-error 'Memtable compaction task error'
        - &log-error 'failed: WAL error'
        - &read-error '\] n1: (?!ended).*\breads?\b.*\bfails?\b'
        - &repair 'Attempting repair'
        - &lost-table 'loses unsynced data: .*?/0*([1-9]\d*)\.sst(?![\s\S]*Removed orphaned SST file: table_id=\1$)'
  - name: failed-flush-forgotten
    class: storage
    about: A failed flush is only logged. The next one removes its log, and its memory table hides newer values until a restart loses it.
    report: https://github.com/surrealdb/surrealkv/pull/300
    version: 0.16.0
    fixed: 1.2.0
    proof: proofs/failed-flush-forgotten.yaml
    seed: 0
    signature:
      fingerprint: ^(durable|linearizable)/
      # The same process completes a later flush.
      text: ['Memtable compaction task error: .*Failed to (flush|atomically).*\n(?:(?!.*restarts \(boot).*\n)*?.*Memtable flush completed']
      not_text: [*gap, *log-error, *read-error, *repair, *lost-table]
  - name: table-read-error-ignored
    class: storage
    about: A table takes a read error for the end of its rows, so a read omits rows and a compaction drops them.
    report: https://github.com/surrealdb/surrealkv/pull/300
    version: 0.16.0
    fixed: 1.2.0
    proof: proofs/table-read-error-ignored.yaml
    seed: 0
    signature:
      # The error is swallowed without a message.
      fingerprint: ^(durable|linearizable)/
      text: [*read-error, 'Created SST|Manifest loaded successfully: .*tables=[1-9]']
      not_text: [*gap, *flush-error, *log-error, *repair, *lost-table]
  - name: failed-commit-blocks-queue
    class: storage
    about: A commit that cannot be logged stays in the queue of commits, so later ones wait forever or overflow that queue.
    report: "src/commit.rs in 0.21.2: a batch whose write to the log failed must leave the queue"
    version: 0.16.0
    fixed: 1.2.0
    proof: proofs/failed-commit-blocks-queue.yaml
    seed: 0
    signature:
      fingerprint: ^(liveness/no-writes|no-panic/.*commit)
      text: [*log-error, 'no write succeeded|commit queue overflow']
  - name: snapshot-version-dropped
    class: storage
    about: Flushes and compactions keep only the newest version of a key, so a read with an older snapshot finds a stale value or none.
    report: https://github.com/surrealdb/surrealkv/pull/326
    version: 0.16.0
    fixed: 1.2.0
    proof: proofs/snapshot-version-dropped.yaml
    seed: 1
    signature:
      fingerprint: ^linearizable/
      # Only registers are overwritten. Nothing is lost, so the final reads are correct.
      text: ['\(read k\d+\)', 'thread \d+ stalled for', 'Memtable flush completed']
      not_text: ['^durable: ', *gap, *flush-error, *log-error, *read-error, *repair, *lost-table]
