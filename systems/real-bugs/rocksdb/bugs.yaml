nodes: 1
bugs:
  - name: manifest-sync-deletes-table
    class: storage
    about: After a failed sync of the manifest, a new table file is deleted although the manifest names it, so the database cannot be opened.
    report: https://github.com/facebook/rocksdb/pull/5379
    version: 6.8.1
    fixed: 6.29.5
    proof: proofs/manifest-sync-deletes-table.yaml
    seed: 0
    signature:
      fingerprint: ^(no-panic|liveness)/
      text:
        - Error in committing version edit to MANIFEST
        - 'cannot open the database: .*\d+\.(sst|ldb).*No such file'
  - name: current-manifest-deleted
    class: storage
    about: If replacing CURRENT reports an error after the rename took effect, the manifest that it now names is deleted.
    report: https://github.com/facebook/rocksdb/pull/8192
    version: 6.8.1
    fixed: 6.29.5
    proof: proofs/current-manifest-deleted.yaml
    seed: 0
    signature:
      fingerprint: ^(no-panic|liveness)/
      text: ['cannot open the database: .*MANIFEST-\d+: No such file']
  - name: log-read-error-ignored
    class: storage
    about: Recovery takes a read error for the end of the log, and drops the writes that follow.
    report: https://github.com/facebook/rocksdb/blob/main/HISTORY.md, version 6.11
    version: 6.8.1
    fixed: 6.29.5
    proof: proofs/log-read-error-ignored.yaml
    seed: 4
    signature:
      fingerprint: ^(durable|linearizable)/
      text: ['\.log: dropping \d+ bytes; IO error']
  - name: table-read-error-ignored
    class: storage
    about: A scan ignores a read error at the start of a level's next file, and omits the rest of the level.
    report: https://github.com/facebook/rocksdb/pull/11782
    version: 7.8.3
    fixed: 11.8.1
    proof: proofs/table-read-error-ignored.yaml
    seed: 0
    signature:
      # The error is swallowed without a message. Only sets are scanned.
      fingerprint: ^(durable|linearizable)/
      text: ['^(read )?set\d+', '\bread\b.* fails? with E']
      passes_on: 11.8.1
