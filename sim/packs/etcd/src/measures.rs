//! Names the numbers by which a run finds the part of the store in which replicas diverge, and the
//! keys, leases and sessions that those count.

use squall_cluster::mvcc::{KeyChange, Outline, Store};
use squall_history::abbreviate;
use squall_run::{ItemId, ItemValue, ReplicaItems, StateItems, StateMeasure};

const KEYS: &str = "keys";
const LEASES: &str = "leases";
const SESSIONS: &str = "sessions";

/// Returns the measures of `store`. The keys come after the parts whose divergence also changes keys.
pub(crate) fn measures(store: &Store) -> [StateMeasure; 9] {
    let Outline {
        revision,
        keys,
        leases,
        grants,
        sessions,
        session_uses,
        cached_responses,
        members,
        slot_epochs,
    } = store.outline();
    let measure = |part, name, value| StateMeasure { part, name, value };
    [
        measure("shards", "the sum of the shards' epochs", slot_epochs),
        measure("members", "the number of members", members),
        measure(LEASES, "the number of leases", leases),
        measure(LEASES, "the number of leases ever granted", grants),
        measure(SESSIONS, "the number of sessions", sessions),
        measure(SESSIONS, "the number of uses of sessions", session_uses),
        measure(SESSIONS, "the number of cached responses", cached_responses),
        measure(KEYS, "the revision", revision),
        measure(KEYS, "the number of keys", keys),
    ]
}

/// The leases and the sessions of a store, and the keys that its latest revision changed.
pub(crate) struct StoreItems<'s>(pub(crate) &'s Store);

impl ReplicaItems for StoreItems<'_> {
    fn items(&self, part: &str) -> StateItems {
        let StoreItems(store) = self;
        match part {
            KEYS => {
                let changes = store.changes(store.revision());
                let item = |change: KeyChange<'_>| {
                    let value = [change.version.mod_revision, change.version.version];
                    (
                        ItemId::Bytes(change.key[..].into()),
                        value.map(i64::unsigned_abs),
                    )
                };
                changes.map(item).collect()
            }
            LEASES => store
                .leases()
                .iter()
                .map(|(id, lease)| {
                    (
                        ItemId::Number(id.cast_unsigned()),
                        [lease.grant, lease.ttl.unsigned_abs()],
                    )
                })
                .collect(),
            SESSIONS => store
                .open_sessions()
                .map(|session| {
                    (
                        ItemId::Number(session.id),
                        [session.last_used, session.cached_responses],
                    )
                })
                .collect(),
            _ => vec![],
        }
    }

    fn name(&self, part: &str, id: &ItemId) -> String {
        match id {
            ItemId::Bytes(key) => format!("key `{}`", abbreviate(&String::from_utf8_lossy(key))),
            ItemId::Number(id) if part == LEASES => format!("lease {id:x}"),
            ItemId::Number(id) => format!("session {id}"),
        }
    }

    fn describe(&self, part: &str, value: Option<ItemValue>) -> String {
        match (part, value) {
            (KEYS, Some([revision, 0])) => format!("deleted at revision {revision}"),
            (KEYS, Some([revision, version])) => {
                format!("at revision {revision} (version {version})")
            }
            (KEYS, None) => "at an earlier revision or absent".to_string(),
            (_, None) => "absent".to_string(),
            (LEASES, Some([grant, ttl])) => format!("alive (TTL {ttl} s, grant {grant})"),
            (_, Some([last_used, responses])) => {
                format!("open (last use {last_used}, cached responses {responses})")
            }
        }
    }
}
