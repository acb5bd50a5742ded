//! Integration tests of the etcd scenarios, and of the etcd service on the simulated machine. The
//! tests share one binary, because linking a separate binary for each file would be slow.

mod api_coverage;
mod diagnostics;
mod labels;
mod leases;
mod moves;
mod raft_features;
mod shards;
mod slow_links;
mod support;
mod swarms;
mod watches;
