# Model-written and model-labelled. ../README.md describes the keys.
nodes: 1
bugs:
  - name: torn-batch-recovered
    class: storage
    about: Recovery checks only the header and footer of the last batch, so it keeps a torn batch whose entries then cannot be read.
    report: https://github.com/tikv/raft-engine/pull/319
    version: 0.3.0
    fixed: 0.4.2
    proof: proofs/torn-batch.yaml
    seed: 0
    signature:
      fingerprint: '^no-panic/'
      text: ['cannot read the log: Corruption: Checksum expected', 'loses unsynced data']
      # A failed sync can lose data without these bugs.
      not_text: &failed-sync ['panics: .*(error when (sync|rotate)|pipe::sync\(\))']
  - name: aborted-rewrite-loses-entries
    class: storage
    about: If a rewrite of the rewritten entries stops midway, recovery takes the partial copy of a log for the whole, and loses entries.
    report: https://github.com/tikv/raft-engine/issues/288
    version: 0.3.0
    fixed: 0.4.2
    proof: proofs/crash-in-rewrite.yaml
    seed: 0
    seeds: 6
    signature:
      fingerprint: '^(durable|linearizable)/'
      text: ['restarts \(boot']
      not_text: *failed-sync
      passes_on: 0.4.2
  - name: read-races-with-purge
    class: storage
    about: A read uses an entry's old position after a rewrite has moved the entry and removed its file, and reports corruption.
    report: https://github.com/tikv/tikv/pull/17765
    version: 0.3.0
    proof: proofs/read-during-purge.yaml
    seed: 0
    signature:
      fingerprint: '^no-panic/'
      text: ['cannot read the log: Corruption: file seqno out of range']
