//! Integration tests of the etcd pack: its scenarios, and the service on the simulated machine.
//! They share one test program because each additional program is linked against all of its
//! dependencies again.

mod diagnostics;
mod labels;
mod leases;
mod moves;
mod raft_features;
mod shards;
mod support;
mod watches;
