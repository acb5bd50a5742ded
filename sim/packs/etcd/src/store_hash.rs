//! Hashes the replicas' stores at the end of a run.
//!
//! The run polls the hashes until the replicas agree, so most stores equal one that was hashed
//! before. Comparing two stores is much faster than hashing one, which multiplies for each byte.

use squall_cluster::mvcc::Store;
use std::{cell::RefCell, collections::VecDeque};

/// The number of stores that are remembered: two states for each of the most shards.
const RECENT_MAX: usize = 32;

thread_local! {
    /// The stores that this thread's run hashed last, newest first, with their hashes.
    static RECENT: RefCell<VecDeque<(Store, u64)>> = const { RefCell::new(VecDeque::new()) };
}

/// Returns [`Store::full_hash`], which is computed only if no recent store is equal.
pub(crate) fn full_hash(store: &Store) -> u64 {
    RECENT.with_borrow_mut(|recent| {
        if let Some((_, hash)) = recent.iter().find(|(known, _)| known == store) {
            return *hash;
        }
        let hash = store.full_hash();
        recent.truncate(RECENT_MAX - 1);
        recent.push_front((store.clone(), hash));
        hash
    })
}
