nodes: 3
# No later release exists. In the signatures, a line at time 0 starts the next node's log.
bugs:
  - name: read-without-quorum
    class: consensus
    about: A read needs one confirmation too few, so an isolated leader of three nodes serves stale data.
    report: https://github.com/async-raft/async-raft/pull/143
    version: 0.6.1
    proof: proofs/read-without-quorum.yaml
    seed: 0
    signature:
      fingerprint: ^linearizable/
      text: although no peer responds
      not_text:
        # A new leader can skip commands too, which is not a listed bug.
        - &leader-skips the leader skips commands
        - &skips-then-leads 'the follower skips commands.*\n(?:(?! +0\.000000s|.*installed a snapshot).*\n)*?.*now Leader'
        - &shrinks the log has lost entries of the current leader
  - name: cache-cleared
    class: consensus
    about: A follower applies entries only from a cache that an election clears, so it skips committed ones.
    report: https://github.com/datafuselabs/openraft/commit/8cd24ba0f0212e94e61f21a7be0ce0806fcc66d5
    version: 0.6.1
    proof: proofs/cache-cleared.yaml
    seed: 1
    signature:
      fingerprint: ^(linearizable|durable)/
      text: *skips-then-leads
      not_text: [*leader-skips, *shrinks, although no peer responds]
  - name: late-append-truncates
    class: consensus
    about: A follower deletes all entries after an append's predecessor, even matching ones, and so loses committed entries.
    report: https://github.com/datafuselabs/openraft/commit/9540c904da4ae005baec01868e01016f3bc76810
    version: 0.6.1
    proof: proofs/late-append-truncates.yaml
    seed: 0
    signature:
      fingerprint: ^(linearizable|durable)/
      text: *shrinks
      not_text: [*leader-skips, *skips-then-leads, although no peer responds]
  - name: vote-needs-longer-log
    class: consensus
    about: A voter rejects a shorter log even if it ends in a later term, so two nodes can reject each other forever.
    report: https://github.com/datafuselabs/openraft/commit/a48a3282c58bdcae3309545a06431aecf3e65db8
    version: 0.6.1
    proof: proofs/vote-needs-longer-log.yaml
    seed: 2
    signature:
      fingerprint: ^liveness/
      # A node's log ends with three such rejections, and no sign of a leader.
      text: '(?:false; its last term is Greater, index Less\n(?:(?! +0\.000000s|.*(?:Greater, index Less|: true;|now Leader|truncating|rejected|snapshot)).*\n)*+(?:.*(?=false;))?){3}(?: +0\.000000s|\Z)'
  - name: conflict-never-resolved
    class: consensus
    about: A follower that finds no entry of the leader's term nearby names its own last entry as the hint, so the leader repeats the same append forever.
    report: https://github.com/datafuselabs/openraft/commit/6d53aa12f66ecd08e81bcb055eb17387b835e2eb
    version: 0.6.1
    proof: proofs/conflict-never-resolved.yaml
    seed: 0
    signature:
      fingerprint: ^liveness/
      # A node's last five rejections are the same, and nothing repairs its log afterwards.
      text: '(rejected the entries after \d+/(\d+) with the hint \d+/\2\n)(?:.*\1){4}(?:(?!.*(?:rejected the|truncating|installed a)).*\n)*?(?: +0\.000000s|\Z)'
  - name: last-chunk-repeated
    class: consensus
    about: A follower takes a repeated last chunk of a snapshot for a new, empty snapshot, and shuts down.
    report: https://github.com/datafuselabs/openraft/commit/2eccb9e1f82f1bf71f6a2cf9ef6da7bf6232fa84
    version: 0.6.1
    proof: proofs/last-chunk-repeated.yaml
    seed: 0
    signature:
      fingerprint: ^(no-panic/refusal|liveness)/
      text: 'received 0 bytes at offset [1-9].*\n(?:.*\n){0,3}.*fatal: bad snapshot of 0 bytes'
  - name: snapshot-never-renewed
    class: consensus
    about: A leader neither sends nor replaces a snapshot whose age is between half the threshold and the threshold, so a follower does not catch up.
    report: https://github.com/datafuselabs/openraft/commit/cf4badd0d762757519e2db5ed2f2fc65c2f49d02
    version: 0.6.1
    proof: proofs/snapshot-never-renewed.yaml
    seed: 0
    signature:
      fingerprint: ^liveness/
      # A node's last 50 lines about snapshots are reads of the same one.
      text: '(reading the snapshot at index \d+\n)(?:(?:(?! +0\.000000s|.*snapshot).*\n)*+.*\1){49}(?:(?!.*snapshot).*\n)*?(?: +0\.000000s|\Z)'
