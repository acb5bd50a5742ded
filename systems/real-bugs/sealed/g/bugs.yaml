# Model-written and model-labelled. ../../README.md describes the keys.
nodes: 3
bugs:
  - name: sync-not-atomic
    class: consensus
    about: A node stores a new round and its decided index before its entries, so after a crash it takes its old entries for decided ones.
    report: https://github.com/haraldng/omnipaxos/issues/97
    version: 0.2.2
    fixed: 0.2.4-f1
    proof: proofs/sync-not-atomic.yaml
    seed: 0
    signature:
      fingerprint: &wrong ^(linearizable|durable|known-values)/
      text: &interrupted the log is older than the accepted round
      passes_on: 0.2.4-f1
  - name: suffix-misplaced
    class: consensus
    origin: unreported
    about: A new leader raises its decided index before it adopts a later round's entries, so it appends them after its own undecided ones.
    version: 0.2.2
    fixed: 0.2.4-f1
    proof: proofs/suffix-misplaced.yaml
    seed: 0
    signature:
      fingerprint: *wrong
      # A leader can only miss a round if there are three.
      text: '(?s)\A(?>.*?leading with ballot){3}'
      not_text: *interrupted
      passes_on: 0.2.4-f1
  - name: stranded-by-dead-ballot
    class: consensus
    origin: unreported
    about: A node that has promised a ballot whose owner has restarted never rejoins, while a majority is content with a lower one.
    version: 0.2.4
    fixed: 0.2.4-f1
    proof: proofs/stranded-by-dead-ballot.yaml
    seed: 0
    signature: { fingerprint: ^liveness/, passes_on: 0.2.4-f1 }
  - name: promise-forgotten
    class: consensus
    origin: mutant
    about: A follower stores only its first promise, so after a restart it can return to an earlier leader.
    version: 0.2.4-f1-m1
    fixed: 0.2.4-f1
    proof: proofs/promise-forgotten.yaml
    seed: 1
    signature: &any { fingerprint: ., passes_on: 0.2.4-f1 }
  - name: longest-log-adopted
    class: consensus
    origin: mutant
    about: A new leader adopts the longest log instead of that of the latest round.
    version: 0.2.4-f1-m2
    fixed: 0.2.4-f1
    proof: proofs/longest-log-adopted.yaml
    seed: 0
    signature: *any
  - name: stale-suffix-kept
    class: consensus
    origin: mutant
    about: A follower that promises late keeps entries of the previous round that its leader has not adopted.
    version: 0.2.4-f1-m3
    fixed: 0.2.4-f1
    proof: proofs/stale-suffix-kept.yaml
    seed: 0
    signature: *any
  - name: promise-taken-for-accepted
    class: consensus
    origin: mutant
    about: A restarted node takes its promise for its accepted round, so its old log counts as the latest.
    version: 0.2.4-f1-m4
    fixed: 0.2.4-f1
    proof: proofs/promise-taken-for-accepted.yaml
    seed: 0
    signature: *any
