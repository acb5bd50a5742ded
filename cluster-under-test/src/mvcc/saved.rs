//! A store as a snapshot has it.

use super::{
    session::Sessions,
    slots::Slots,
    spread::Spread,
    store::{Lease, Store, Version},
};
use crate::{pb::internal, slot::slot_of};
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};

impl Store {
    /// Everything, for a snapshot. `meta` is left for the caller.
    pub fn to_snapshot(&self) -> internal::Snapshot {
        let mut versions = Vec::with_capacity(self.keys.values().map(Vec::len).sum());
        versions.extend(self.versions().map(|(key, version)| version.to_wire(key)));
        let mut snapshot = internal::Snapshot {
            format: 1,
            meta: None,
            revision: self.revision,
            compacted: self.compacted,
            chain: self.chain,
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
        self.spread.to_snapshot(&mut snapshot);
        snapshot.slots = self.slots.to_snapshot();
        // Who knows nothing of these would forget them.
        if snapshot.slots.is_some() || !snapshot.spread.is_empty() || !snapshot.over.is_empty() {
            snapshot.format = 3;
        } else if snapshot.sessions_opened > 0 {
            snapshot.format = 2;
        }
        snapshot
    }

    /// The store that a snapshot holds.
    pub fn from_snapshot(mut snapshot: internal::Snapshot) -> Store {
        let (sessions, spread) = (
            Sessions::from_snapshot(&mut snapshot),
            Spread::from_snapshot(&mut snapshot),
        );
        let slots = snapshot
            .slots
            .take()
            .map_or(Slots::default(), Slots::from_snapshot);
        let mut keys: BTreeMap<Bytes, Vec<Version>> = BTreeMap::new();
        let mut written: BTreeMap<(i64, u32), Bytes> = BTreeMap::new();
        let mut size = 0;
        for v in snapshot.versions {
            // A key of its own: it would keep all that the snapshot was read from.
            let key = keys
                .get_key_value(&v.key)
                .map_or_else(|| Bytes::copy_from_slice(&v.key), |(key, _)| key.clone());
            let version = Version::from_wire(v);
            let floor = if slots.held.is_empty() {
                None
            } else {
                slots.held.get(&slot_of(&key).0).map(|held| held.floor)
            };
            if version.mod_revision >= floor.unwrap_or(snapshot.compacted) {
                written.insert((version.mod_revision, version.sub), key.clone());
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
            .collect();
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
            written: written.into(),
            members: snapshot.members.into_iter().map(|m| (m.id, m)).collect(),
            size,
            chain: snapshot.chain,
            sessions,
            spread,
            slots,
        }
    }
}
