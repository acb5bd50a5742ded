# Model-written and model-labelled. ../README.md describes the keys.
nodes: 1
bugs:
  - name: unwritten-page-stops-repair
    class: storage
    about: If a commit's header is written but one of its pages is not, the repair panics instead of using the previous commit.
    report: https://github.com/cberner/redb/issues/642
    version: 1.0.0
    fixed: 1.0.5
    proof: proofs/torn-commit.yaml
    seed: 1
    signature:
      fingerprint: '^no-panic/.*\bbtree\.rs'
      text: ['entered unreachable code at .*/btree\.rs:5[23]\d']
  - name: torn-page-stops-repair
    class: storage
    about: The repair trusts the offsets in a torn page while it computes that page's checksum, and panics.
    report: https://github.com/cberner/redb/pull/627
    version: 1.0.0
    fixed: 1.0.5
    proof: proofs/torn-leaf.yaml
    seed: 5
    signature:
      fingerprint: '^no-panic/.*\bbtree_base\.rs'
      # The checksum functions are at the top of that file.
      text: ['range end index \d+ out of range .*/btree_base\.rs:\d\d\b']
  - name: small-file-cannot-reopen
    class: storage
    about: Opening extends a file that has shrunk below its initial size, and then panics because the size is wrong.
    report: https://github.com/cberner/redb/issues/629
    version: 1.0.0
    fixed: 1.0.5
    proof: proofs/clean-restart.yaml
    seed: 0
    signature:
      fingerprint: '^no-panic/.*\bpage_manager\.rs[:.]2[45]\d'
      # This is the initial size.
      text: ['right: 1589248$']
  - name: open-table-panics-after-error
    class: storage
    about: A transaction that cannot open its table after an I/O error panics when it is rolled back.
    report: "CHANGELOG.md, 1.0.1: a panic after an I/O error when opening a table"
    version: 1.0.0
    fixed: 1.0.5
    proof: proofs/failed-sync.yaml
    seed: 1
    signature:
      fingerprint: '^no-panic/.*\bpage_manager\.rs'
      # These lines are in the rollback. The commit has the same assertion.
      text: ['!self\.needs_recovery.*/page_manager\.rs:(59|6[01])\d']
  - name: commit-panics-after-error
    class: storage
    about: A commit that follows a failed one panics instead of returning an error.
    report: "CHANGELOG.md, 2.1.3: a panic in commit() or abort() after an I/O error"
    version: 2.1.1
    # The fix in 2.1.3 misses a transaction that is already waiting to begin.
    fixed: 4.2.0
    proof: proofs/failed-write.yaml
    seed: 0
    signature:
      fingerprint: '^no-panic/.*\bpage_manager\.rs'
      text: ['(crash|panicked): assertion failed: !self\.needs_recovery']
  - name: growth-not-synced
    class: storage
    about: After a power loss, the header can describe a longer file than the disk has, and the database never opens again.
    report: "CHANGELOG.md, 4.2.0: crashes while growing or resizing the file"
    version: 2.1.1
    fixed: 4.2.0
    proof: proofs/growth.yaml
    seed: 3
    signature:
      fingerprint: '^no-panic/'
      text: ['(crash|panicked): assertion failed: storage\.raw_file_len\(\)\? >= header']
  - name: crash-in-repair-corrupts
    class: storage
    about: A crash in a commit and another in the following repair roll back or corrupt committed transactions.
    report: "CHANGELOG.md, 4.2.0: a crash while recovering from an earlier crash"
    version: 2.1.1
    fixed: 4.2.0
    proof: proofs/crash-in-repair.yaml
    seed: 0
    signature:
      fingerprint: '^(durable/|linearizable/|known-values/|no-panic/(?!.*page_manager\.rs))'
      # The node goes down between a restart and being ready.
      text: ['restarts \(boot \d+\)\n(?:(?!.*node-ready).*\n)*?.*  is down$']
      # A failed sync can lose data without this bug.
      not_text: ['\] n1: (?!ended).*\bsyncs?\b.*\bfails?\b.*\n(?:(?!.*ended: ).*\n)*?.*stderr\| .*I/O error']
      passes_on: 4.2.0
