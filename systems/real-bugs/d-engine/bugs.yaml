nodes: 3
# The source of this version states that it recovers from the crash of a process, but not from a power loss.
without: [disk-lose-unsynced, disk-torn-write]
# The changelog lists both fixes under 0.3.0, which is not released.
bugs:
  - name: lost-votes
    class: consensus
    about: A killed node forgets its term and vote, so one term gets two leaders.
    report: https://github.com/deventlab/d-engine/blob/04b22a3c430e6baa9ee47d25e4d2c88c20c21b3d/CHANGELOG.md ("Vote protocol hardening")
    version: 0.2.4
    proof: ../../d-engine/scenarios/kill-all.yaml
    seed: 5
    signature:
      fingerprint: ^(linearizable|durable)/
      text: ['restarts \(boot', '(?s)Leader \(term (\d+)\).*Leader \(term \1\)']
      not_text: power loss on n\d
  - name: stale-quorum
    class: consensus
    about: With five nodes, a leader that reaches one follower counts the old progress of the others as a quorum, and serves stale reads.
    report: https://github.com/deventlab/d-engine/blob/04b22a3c430e6baa9ee47d25e4d2c88c20c21b3d/CHANGELOG.md ("Quorum confirmation")
    version: 0.2.4
    proof: ../../../docs/findings/d-engine-stale-read/binary-plan.yaml
    signature:
      fingerprint: ^linearizable/
      text: ['All [3-8] peer\(s\) health check passed', '(?s)Leader \(term.*Leader \(term']
      # This version has several other bugs in its recovery.
      not_text: 'restarts \(boot'
