//! The replicated state: a multi-version key-value store with etcd's revision rules.
//!
//! * An empty store is at revision 1. A request that changes keys creates one revision, which all
//!   its changes share. Other requests create none.
//! * When a key is created, its `version` is 1 and its `create_revision` is the new revision.
//! * A key is attached to the lease of its last put. Revoking a lease deletes all its keys in one
//!   revision. Granting a lease, or revoking one without keys, creates no revision.
//! * A request in a session is applied once, and retries get the same response.
//! * Compaction at revision `r` keeps everything that a read at `r` or later can return.
//!
//! The store uses no clock, randomness or Raft state, so the same commands always produce the same
//! store.

mod applied;
mod apply;
mod bug_switches;
mod change_index;
mod check;
mod dedup;
mod lease_steps;
mod outline;
mod planted;
mod range;
mod rebalance;
mod remote_leases;
mod session;
mod slot_data;
mod slot_steps;
mod slots;
mod snapshot;
mod store;
mod txn;
mod write_batch;

pub use applied::{Applied, AppliedResponse};
pub use apply::apply;
pub(crate) use bug_switches::RangeBugs;
pub use check::{RequestError, check_command, check_range};
pub use dedup::apply_once;
pub use outline::Outline;
pub use range::range;
pub(crate) use range::range_with_bugs;
pub use session::SessionOutline;
pub use slots::{FIRST_EPOCH, Move};
pub use store::{KeyChange, Lease, Store, Version};

#[cfg(test)]
mod tests;
