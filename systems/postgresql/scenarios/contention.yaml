# Fails with --set 'isolation=read committed', and shows write skew with 'isolation=repeatable read'.
format: 1
name: postgresql-contention
about: Transactions compete for two rows, without faults.
system: generic
workloads:
  - list-append: { clients: 3, keys: 2, max_steps: 4, think: 10ms, isolation: serializable }
duration: 3s
sometimes: [write-acknowledged]
