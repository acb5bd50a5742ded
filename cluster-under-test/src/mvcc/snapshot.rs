//! Converts a store to and from a snapshot.

use super::{
    remote_leases::RemoteLeases,
    session::Sessions,
    slots::Slots,
    store::{Lease, Store, Version},
};
use crate::{pb::internal, slot::slot_of};
use bytes::Bytes;
use squall_collections::Collect;
use std::collections::{BTreeMap, BTreeSet};

impl Store {
    /// Returns the whole store as a snapshot. The caller must fill in `meta`.
    pub fn to_snapshot(&self) -> internal::Snapshot {
        let mut versions = Vec::with_capacity(self.keys.values().map(Vec::len).sum());
        versions.extend(self.versions().map(|(key, version)| version.to_wire(key)));
        let mut snapshot = internal::Snapshot {
            format: 1,
            meta: None,
            revision: self.revision,
            compacted: self.compacted,
            chain: self.running_hash,
            versions,
            leases: self
                .leases
                .iter()
                .map(|(id, lease)| internal::Lease {
                    id: *id,
                    ttl: lease.ttl,
                    grant: lease.grant,
                })
                .collect(),
            grants: self.grants,
            members: self.members.values().cloned().collect(),
            ..Default::default()
        };
        self.sessions.to_snapshot(&mut snapshot);
        self.remote_leases.to_snapshot(&mut snapshot);
        snapshot.slots = self.slots.to_snapshot();
        // Raise the format number, so that older versions reject fields that they would drop.
        if snapshot.slots.is_some() || !snapshot.spread.is_empty() || !snapshot.over.is_empty() {
            snapshot.format = 3;
        } else if snapshot.sessions_opened > 0 {
            snapshot.format = 2;
        }
        snapshot
    }

    /// Restores a store from a snapshot.
    pub fn from_snapshot(mut snapshot: internal::Snapshot) -> Store {
        let (sessions, spread) = (
            Sessions::from_snapshot(&mut snapshot),
            RemoteLeases::from_snapshot(&mut snapshot),
        );
        let slots = snapshot
            .slots
            .take()
            .map_or(Slots::default(), Slots::from_snapshot);
        let mut keys: BTreeMap<Bytes, Vec<Version>> = BTreeMap::new();
        let mut index: BTreeMap<(i64, u32), Bytes> = BTreeMap::new();
        let mut size = 0;
        for v in snapshot.versions {
            // Copy the key, or it would keep the whole snapshot buffer alive.
            let key = keys
                .get_key_value(&v.key)
                .map_or_else(|| Bytes::copy_from_slice(&v.key), |(key, _)| key.clone());
            let version = Version::from_wire(v);
            let floor = if slots.states.is_empty() {
                None
            } else {
                slots.states.get(&slot_of(&key).0).map(|state| state.floor)
            };
            if version.mod_revision >= floor.unwrap_or(snapshot.compacted) {
                index.insert((version.mod_revision, version.sub), key.clone());
            }
            size += version.size(&key);
            keys.entry(key)
                .or_insert_with(|| Vec::with_capacity(1))
                .push(version);
        }
        let mut leases: BTreeMap<i64, Lease> = snapshot
            .leases
            .into_iter()
            .map(|l| {
                (
                    l.id,
                    Lease {
                        ttl: l.ttl,
                        grant: l.grant,
                        keys: BTreeSet::new(),
                    },
                )
            })
            .collect_map();
        for (key, versions) in &keys {
            if let Some(lease) = versions.last().and_then(|v| leases.get_mut(&v.lease)) {
                lease.keys.insert(key.clone());
            }
        }
        Store {
            revision: snapshot.revision,
            compacted: snapshot.compacted,
            keys,
            leases,
            grants: snapshot.grants,
            change_index: index.into(),
            members: snapshot.members.into_iter().map(|m| (m.id, m)).collect(),
            size,
            running_hash: snapshot.chain,
            sessions,
            remote_leases: spread,
            slots,
        }
    }
}
