nodes: 3
# The library never syncs its journal: https://github.com/bakwc/PySyncObj/issues/84
without: [disk-lose-unsynced, disk-torn-write]
bugs:
  - name: forgotten-term
    class: consensus
    about: A restart resets the term and the vote, so a node with an older log can be elected and overwrite committed entries.
    report: https://github.com/bakwc/PySyncObj/issues/201
    version: 0.3.11
    fixed: 0.3.17
    proof: proofs/forgotten-term.yaml
    seed: 0
    seeds: 5
    signature:
      fingerprint: ^(linearizable|durable)/
      # A node with committed entries campaigns from term 0, or two elections are won in one term.
      text: &reset 'now candidate in term 0, with commit index (?!1$)|(?s:now leader in term (\d+),.*now leader in term \1,)'
      not_text: power loss on n\d
      passes_on: 0.3.17
  - name: old-term-commit
    class: consensus
    about: A leader commits entries of an earlier term by counting their replicas, and a later leader overwrites them.
    report: https://github.com/bakwc/PySyncObj/issues/169
    version: 0.3.11
    fixed: 0.3.12
    proof: proofs/old-term-commit.yaml
    seed: 0
    seeds: 3
    signature:
      fingerprint: ^(linearizable|durable)/
      text: '(?s)(?:now leader in term.*?){4}'
      not_text: [*reset, power loss on n\d]
      passes_on: 0.3.12
  - name: large-entry
    class: storage
    about: The journal grows only once for an entry, so a large entry kills the Raft thread.
    report: https://github.com/bakwc/PySyncObj/issues/196
    version: 0.3.11
    fixed: 0.3.17
    proof: proofs/large-entry.yaml
    seed: 0
    seeds: 3
    signature: { fingerprint: ^no-panic/thread-crash/, text: 'IndexError: mmap slice assignment is wrong size' }
