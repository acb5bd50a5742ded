# Model-written and model-labelled. ../../README.md describes the keys.
nodes: 1
bugs:
  - name: listed-table-deleted
    class: storage
    about: After a failed sync of the manifest, a new table is deleted although the manifest names it, so the database cannot be opened.
    report: https://github.com/filecoin-project/lotus/issues/3910
    version: 2.2007.2
    proof: proofs/listed-table-deleted.yaml
    seed: 0
    signature:
      fingerprint: ^(no-panic/refusal|liveness)/
      text: [&missing file does not exist for table, 'sync db/MANIFEST: ']
  - name: failed-manifest-write-stops-compaction
    class: storage
    origin: unreported
    about: A change that cannot be written to the manifest stays in its copy in memory, so that compaction fails forever and writes stall.
    version: 2.2007.2
    proof: proofs/failed-manifest-write-stops-compaction.yaml
    seed: 0
    signature:
      fingerprint: ^liveness/
      text: ['doCompact: MANIFEST removes non-existing table', STALLED]
      not_text: *missing
  - name: compaction-error-ignored
    class: storage
    origin: unreported
    about: A compaction drops the error from writing an output table, and deletes its inputs.
    version: 2.2007.2
    fixed: 2.2007.2-f1
    proof: proofs/compaction-error-ignored.yaml
    seed: 0
    signature:
      fingerprint: &wrong ^(linearizable|durable|known-values)/
      text: Running compaction
      passes_on: 2.2007.2-f1
  - name: failed-write-hides-commits
    class: storage
    origin: unreported
    about: A failed write leaves part of a record in the value log, so recovery truncates the commits that follow it.
    version: 2.2007.2
    fixed: 2.2007.2-f2
    proof: proofs/failed-write-hides-commits.yaml
    seed: 0
    signature:
      fingerprint: ^(linearizable|durable|known-values|no-panic)/
      text: Unable to write to value log file
      not_text: [*missing, 'cannot open the database: .*(?i:manifest)']
      passes_on: 2.2007.2-f2
  - name: replay-skips-commit
    class: storage
    origin: unreported
    about: A flush during recovery records a position after the commit that is being replayed, so a second crash loses that commit.
    version: 2.2007.2
    fixed: 2.2007.2-f3
    proof: proofs/replay-skips-commit.yaml
    seed: 0
    signature:
      fingerprint: *wrong
      text: '(?s)Replaying file id.*Storing value log head.*Replaying file id'
      passes_on: 2.2007.2-f3
