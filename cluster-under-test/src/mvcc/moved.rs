//! A slot's keys, as they come into a store and leave it.

use super::store::{Store, Version};
use crate::{
    pb::internal,
    slot::{Slot, slot_of},
};
use bytes::Bytes;
use std::collections::BTreeSet;

impl Store {
    /// Takes in a version that was made elsewhere, where its slot's past is known from `floor` on.
    pub(super) fn take_in(&mut self, v: internal::Version, floor: i64) {
        let (key, revision) = (v.key.clone(), v.mod_revision);
        self.fold(&key);
        self.fold(&revision.to_le_bytes());
        self.append(key, Version::from_wire(v));
        // What was so before the floor is a value, and no change that anybody is told.
        if revision < floor {
            self.written.pop(revision);
        }
    }

    /// The keys of a slot that say they hang on one of these leases.
    pub(super) fn hanging_on(&self, slot: Slot, leases: &BTreeSet<i64>) -> Vec<Bytes> {
        let hangs = |versions: &Vec<Version>| {
            versions
                .last()
                .is_some_and(|v| v.value.is_some() && leases.contains(&v.lease))
        };
        self.keys
            .iter()
            .filter(|(key, versions)| slot_of(key) == slot && hangs(versions))
            .map(|(key, _)| key.clone())
            .collect()
    }

    /// Forgets every key of a slot, as if it had never been here.
    pub(super) fn forget(&mut self, slot: Slot) {
        let Store {
            keys,
            leases,
            written,
            size,
            ..
        } = self;
        keys.retain(|key, versions| {
            let goes = slot_of(key) == slot;
            if goes {
                *size -= versions.iter().map(|v| v.size(key)).sum::<usize>();
                leases
                    .values_mut()
                    .for_each(|lease| _ = lease.keys.remove(key));
            }
            !goes
        });
        // The others of each revision close up.
        written.retain(
            |key| slot_of(key) != slot,
            |revision, old, new, key| {
                let versions = keys.get_mut(key).into_iter().flatten();
                versions
                    .filter(|v| (v.mod_revision, v.sub) == (revision, old))
                    .for_each(|v| v.sub = new);
            },
        );
        self.sessions.forget(slot);
    }
}
