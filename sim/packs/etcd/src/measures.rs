//! Names the numbers by which a run finds the part of the store in which replicas diverge.

use squall_cluster::mvcc::{Outline, Store};
use squall_run::StateMeasure;

/// Returns the measures of `store`. The keys come after the parts whose divergence also changes keys.
pub(crate) fn measures(store: &Store) -> [StateMeasure; 8] {
    let Outline {
        revision,
        keys,
        leases,
        grants,
        sessions,
        cached_responses,
        members,
        slot_epochs,
    } = store.outline();
    let measure = |part, name, value| StateMeasure { part, name, value };
    [
        measure("shards", "the sum of the shards' epochs", slot_epochs),
        measure("members", "the number of members", members),
        measure("leases", "the number of leases", leases),
        measure("leases", "the number of leases ever granted", grants),
        measure("sessions", "the number of sessions", sessions),
        measure(
            "sessions",
            "the number of cached responses",
            cached_responses,
        ),
        measure("keys", "the revision", revision),
        measure("keys", "the number of keys", keys),
    ]
}
