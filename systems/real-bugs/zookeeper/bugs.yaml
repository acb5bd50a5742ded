nodes: 3
bugs:
  - name: log-gap
    class: consensus
    about: A follower whose log thread dies with its leader keeps transactions that it never logs, and loses them in a restart.
    report: https://github.com/apache/zookeeper/pull/1925
    version: 3.8.0
    fixed: 3.9.6
    proof: ../../../docs/findings/zookeeper-log-gap/plan.yaml
    seeds: 4
    signature:
      fingerprint: ^(linearizable|durable)/
      text: &dead-thread 'NullPointerException.*\n.*SendAckRequestProcessor\.flush'
  - name: epoch-before-log
    class: consensus
    about: A follower saves a new epoch before the leader's transactions, so after a crash it can win an election and truncate committed ones.
    report: https://github.com/apache/zookeeper/pull/2028
    version: 3.8.0
    fixed: 3.9.6
    proof: proofs/epoch-before-log.yaml
    seed: 0
    seeds: 4
    signature:
      fingerprint: ^(linearizable|durable)/
      text: Truncating log to get in sync with the leader
      not_text: *dead-thread
      passes_on: 3.9.6
  - name: empty-log
    class: storage
    about: A node that dies just after it creates a log file cannot start again.
    report: https://github.com/apache/zookeeper/pull/2141
    version: 3.8.0
    fixed: 3.9.6
    proof: ../../../docs/findings/zookeeper-log-recovery/empty-log.yaml
    seeds: 3
    signature:
      fingerprint: ^no-panic/refusal
      text: 'Unable to load database on disk.*\n.*EOFException.*\n(?:.*\n){0,4}.*FileHeader\.deserialize'
