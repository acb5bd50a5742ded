nodes: 1
bugs:
  - name: reply-before-sync
    class: consensus
    about: A single member commits and acknowledges an entry before its log is synced.
    report: https://github.com/etcd-io/etcd/issues/14370
    version: 3.4.16
    fixed: 3.4.23
    proof: ../../../scenarios/binaries/single-node.yaml
    seed: 0
    signature:
      fingerprint: ^(linearizable|durable|revisions)/
      text: 'restarts \(boot 2\)'
      # A restarted member applies a transaction that it had rejected, which is another bug.
      not_text: 'failed to apply request.*request_(?:put|delete_range).*mvcc: required revision'
      passes_on: 3.4.23
