nodes: 3
bugs:
  - name: failed-write-reuses-index
    class: consensus
    about: A leader drops an entry that it has sent but failed to store, and reuses its index and term, so the replicas diverge.
    report: https://github.com/canonical/raft/issues/320
    version: 0.15.0
    fixed: 0.22.1
    proof: proofs/failed-write-reuses-index.yaml
    seed: 0
    signature:
      fingerprint: ^(linearizable|durable|known-values)/
      text: 'leader: written \d+ entries starting at \d+: status'
      # A follower's failed write leaves a hole in its log, which is issue 450.
      not_text: 'completed on follower: status'
  - name: election-during-install
    class: consensus
    about: A follower becomes a candidate while it stores a snapshot, and crashes when it responds to the leader that it no longer has.
    report: https://github.com/canonical/raft/pull/342
    version: 0.15.0
    fixed: 0.22.1
    proof: proofs/election-during-install.yaml
    seed: 0
    signature:
      fingerprint: ^no-panic/panic/
      text: 'now candidate.*\n(?:(?!.*now (?:follower|leader|candidate)).*\n)*?.*installed a snapshot\n(?:.*\n){0,3}.*  panics: '
  - name: old-term-commit
    class: consensus
    about: A leader commits entries of an earlier term by counting their replicas, and the nodes that applied them shut down when a later leader overwrites them.
    report: https://github.com/canonical/raft/pull/336
    version: 0.15.0
    fixed: 0.22.1
    proof: proofs/old-term-commit.yaml
    seed: 0
    signature:
      fingerprint: ^(no-panic/refusal|liveness)/
      text: ['raft: .*conflict.* -> shutdown', '(?s)\A(?>.*?now leader in term){4}']
      # Failed writes can lose committed entries too.
      not_text: 'raft: .*: status'
  - name: stale-term-blocks-pre-vote
    class: consensus
    about: A pre-vote does not raise a lagging node's term, so its responses are ignored and a majority that needs it elects no leader.
    report: https://github.com/canonical/raft/issues/279
    version: 0.9.25
    fixed: 0.15.0
    proof: proofs/stale-term-blocks-pre-vote.yaml
    seed: 0
    signature:
      fingerprint: ^liveness/
      # Two running nodes end as candidates in different terms. Each node's log starts at time 0.
      text: 'now candidate in term (\d+),.*\n(?:(?!.*(?:\| now |is down)).*\n)*? +0\.000000s[\s\S]*now candidate in term (?!\1,).*\n(?:(?!.*(?:\| now |is down)).*\n)*?(?: +0\.000000s|\Z)'
      passes_on: 0.15.0
