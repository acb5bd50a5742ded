# Model-written and model-labelled. ../../README.md describes the keys.
nodes: 3
bugs:
  - name: old-term-commit
    class: consensus
    origin: mutant
    about: A leader commits entries of an earlier term by counting their replicas.
    version: 0.7.0-m1
    fixed: 0.7.0
    proof: proofs/old-term-commit.yaml
    seed: 0
    signature: &any { fingerprint: ., passes_on: 0.7.0 }
  - name: read-before-commit
    class: consensus
    origin: mutant
    about: A new leader serves reads before it has committed an entry of its own term.
    version: 0.7.0-m2
    fixed: 0.7.0
    proof: proofs/read-before-commit.yaml
    seed: 0
    signature: *any
  - name: vote-forgotten
    class: consensus
    origin: mutant
    about: A restart restores the term but not the vote, so one term gets two leaders.
    version: 0.7.0-m3
    fixed: 0.7.0
    proof: proofs/vote-forgotten.yaml
    seed: 1
    signature: *any
  - name: heartbeat-commits-stale-entries
    class: consensus
    origin: mutant
    about: A heartbeat has the leader's own commit index, so a follower commits entries that do not match the leader's.
    version: 0.7.0-m4
    fixed: 0.7.0
    proof: proofs/heartbeat-commits-stale-entries.yaml
    seed: 0
    signature: *any
  - name: pre-vote-counted
    class: consensus
    origin: mutant
    about: A candidate counts a late response to its pre-vote as a vote.
    version: 0.7.0-m5
    fixed: 0.7.0
    proof: proofs/pre-vote-counted.yaml
    seed: 8
    signature: *any
  - name: failed-snapshot-not-retried
    class: consensus
    origin: mutant
    about: A leader ignores the failure of a snapshot, and sends that follower nothing more.
    version: 0.7.0-m6
    fixed: 0.7.0
    proof: proofs/failed-snapshot-not-retried.yaml
    seed: 0
    signature: *any
  - name: longer-log-wins
    class: consensus
    origin: mutant
    about: A voter accepts a log that is at least as long as its own, even if it ends in an earlier term.
    version: 0.7.0-m7
    fixed: 0.7.0
    proof: proofs/longer-log-wins.yaml
    seed: 0
    signature: *any
  - name: late-append-truncates
    class: consensus
    origin: mutant
    about: A follower deletes all entries after an append's own, even matching ones that it has acknowledged.
    version: 0.7.0-m8
    fixed: 0.7.0
    proof: proofs/late-append-truncates.yaml
    seed: 0
    signature: *any
