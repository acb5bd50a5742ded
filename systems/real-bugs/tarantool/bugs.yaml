nodes: 3
bugs:
  - name: log-collected-after-restart
    class: consensus
    about: A restarted master forgets which logs a disconnected replica needs and deletes them, so the replica never catches up.
    report: https://github.com/tarantool/tarantool/issues/5806
    version: 2.6.0
    proof: proofs/log-collected-after-restart.yaml
    seed: 0
    signature:
      fingerprint: ^(convergence|durable|liveness)/
      # One node restarts, removes a log, and then cannot serve a replica.
      text: ['restarts \(boot(?>(?:(?!first boot)[\s\S])*?I> removed wal/)(?:(?!first boot)[\s\S])*?relay/.*XlogGapError']
      # On a full disk, Tarantool deletes such logs by design.
      not_text: [deactivated WAL consumer]
  - name: leftover-log-file
    class: storage
    about: A crash leaves a half-created log file in `wal_dir`, whose name then makes every write fail.
    report: https://github.com/tarantool/tarantool/issues/12081
    version: 2.6.0
    proof: proofs/leftover-log-file.yaml
    seed: 0
    signature:
      fingerprint: ^(convergence|durable|liveness)/
      text: ['failed to create file .wal/\d+\.xlog\.inprogress.: File exists']
  - name: snapshot-waits-for-quorum
    class: consensus
    about: Recovery waits for a quorum to confirm the synchronous rows of a snapshot again, so the node cannot start.
    report: https://github.com/tarantool/tarantool/issues/5298
    version: 2.6.0-sync
    proof: proofs/snapshot-waits-for-quorum.yaml
    seed: 0
    signature:
      fingerprint: ^(no-panic|liveness)/
      text: [transaction rolled back during snapshot recovery]
