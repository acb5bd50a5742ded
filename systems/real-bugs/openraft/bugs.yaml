nodes: 3
bugs:
  - name: leader-restore
    class: consensus
    about: A restarted leader resumes its term without entries that it has replicated, and reuses their log IDs.
    report: https://github.com/databendlabs/openraft/issues/2167
    version: 0.10.0-alpha.37
    fixed: 0.10.2
    proof: proofs/leader-restore.yaml
    seed: 0
    signature:
      fingerprint: ^(linearizable|durable)/
      text: starting as Leader
      passes_on: 0.10.2
  - name: stale-read
    class: consensus
    about: A delayed response counts for a later append, so a deposed leader confirms a read.
    report: https://github.com/databendlabs/openraft/blob/949610b8add14d9509fcdfa52089da21144272d4/openraft/src/replication/inflight_append_queue.rs
    version: 0.10.0-alpha.37
    fixed: 0.10.2
    proof: proofs/stale-read.yaml
    seed: 0
    signature:
      fingerprint: ^linearizable/
      text: '(?s)now Leader in term.*now Leader in term'
      not_text: starting as Leader
      passes_on: 0.10.2
  # The fix is the setting `quorum_loss_probe_interval`, which is off by default in every release.
  - name: minority-leader
    class: consensus
    about: The heartbeats of a leader without a quorum keep a connected majority from electing another.
    report: https://github.com/databendlabs/openraft/issues/2080
    version: 0.10.0-alpha.37
    proof: proofs/minority-leader.yaml
    seed: 0
    signature:
      fingerprint: ^quorum-writes/
      text: '\] cut n\d'
      # A transfer, a demotion or late heartbeats can stop writes too.
      not_text: ['transferring the leadership', 'changing the voters', '\] delay by']
