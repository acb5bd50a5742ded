format: 1
name: stores-calm
about: Every workload that the protocol supports, without faults.
system: generic
workloads: all
duration: 2s
