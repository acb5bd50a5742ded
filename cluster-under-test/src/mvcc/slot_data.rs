//! Imports and removes the keys of a slot that moves between stores.

use super::store::{Store, Version};
use crate::{
    pb::internal,
    slot::{Slot, slot_of},
};
use bytes::Bytes;
use std::collections::BTreeSet;

impl Store {
    /// Imports one version of a key from another Raft group's store. `floor` is the compaction
    /// revision of the key's hash slot.
    pub(super) fn import_version(&mut self, v: internal::Version, floor: i64) {
        let (key, revision) = (v.key.clone(), v.mod_revision);
        self.fold(&key);
        self.fold(&revision.to_le_bytes());
        self.append(key, Version::from_wire(v));
        // A version below the compaction revision is readable, but is not an event for watches.
        if revision < floor {
            self.change_index.pop(revision);
        }
    }

    /// Returns the live keys in `slot` that are attached to one of these leases.
    pub(super) fn keys_attached_to(&self, slot: Slot, leases: &BTreeSet<i64>) -> Vec<Bytes> {
        let is_attached = |versions: &Vec<Version>| {
            versions
                .last()
                .is_some_and(|v| v.value.is_some() && leases.contains(&v.lease))
        };
        self.keys
            .iter()
            .filter(|(key, versions)| slot_of(key) == slot && is_attached(versions))
            .map(|(key, _)| key.clone())
            .collect()
    }

    /// Removes all keys, history and cached responses of a slot.
    pub(super) fn drop_slot(&mut self, slot: Slot) {
        let Store {
            keys,
            leases,
            change_index: index,
            size,
            ..
        } = self;
        keys.retain(|key, versions| {
            let in_slot = slot_of(key) == slot;
            if in_slot {
                *size -= versions.iter().map(|v| v.size(key)).sum::<usize>();
                leases
                    .values_mut()
                    .for_each(|lease| _ = lease.keys.remove(key));
            }
            !in_slot
        });
        // Renumber the remaining changes of each revision.
        index.retain(
            |key| slot_of(key) != slot,
            |revision, old, new, key| {
                let versions = keys.get_mut(key).into_iter().flatten();
                versions
                    .filter(|v| (v.mod_revision, v.sub) == (revision, old))
                    .for_each(|v| v.sub = new);
            },
        );
        self.sessions.drop_slot(slot);
    }
}
