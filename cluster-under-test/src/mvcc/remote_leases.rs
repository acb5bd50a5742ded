//! Tracks leases across Raft groups. Group 0 owns the leases, and the data groups hold their keys.
//!
//! ```text
//!   note (group 0) ──► attach (data group) ──► puts, each naming its grant
//!   revoke or expiry (group 0) ──► end (each noted group) ──► ended (group 0)
//! ```
//!
//! Before a lease's first key is put in a data group, group 0 records that group, so that
//! revocation reaches every key. A data group remembers the grant numbers of leases that have
//! ended, so it rejects a late attempt to attach such a lease, and therefore any late put.

use crate::pb::internal;
use std::collections::{BTreeMap, BTreeSet};

/// A store's state for leases that span several groups.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct RemoteLeases {
    /// The Raft groups in which each live lease may have keys, indexed by the lease's unique grant
    /// number. Used only in group 0, which owns the leases.
    key_groups: BTreeMap<u64, BTreeSet<u64>>,
    /// The revoked leases that may still have keys in data groups. Maps the grant number to the
    /// lease id and those groups. Used only in group 0.
    ending: BTreeMap<u64, (i64, BTreeSet<u64>)>,
    /// The unique grant numbers of the leases that have been revoked or have expired. Used only in
    /// the Raft groups that store keys.
    ended: BTreeSet<u64>,
}

impl RemoteLeases {
    /// Records in group 0 that a lease is revoked, and that its keys in other groups must be
    /// deleted.
    pub(super) fn begin_ending(&mut self, id: i64, grant: u64) {
        if let Some(groups) = self.key_groups.remove(&grant) {
            self.ending.insert(grant, (id, groups));
        }
    }

    /// Records in group 0 that the lease with grant number `grant` may have keys in `group`.
    pub(super) fn note(&mut self, grant: u64, group: u64) {
        self.key_groups.entry(grant).or_default().insert(group);
    }

    /// Records in group 0 that the revoked lease with grant number `grant` has no keys left in any
    /// group.
    pub(super) fn finish_ending(&mut self, grant: u64) {
        self.ending.remove(&grant);
    }

    /// Records in a data group that the lease with grant number `grant` has been revoked or has
    /// expired.
    pub(super) fn end(&mut self, grant: u64) {
        self.ended.insert(grant);
    }

    /// Returns whether this data group has recorded that the lease with grant number `grant` was
    /// revoked or has expired.
    pub(super) fn has_ended(&self, grant: u64) -> bool {
        self.ended.contains(&grant)
    }

    pub(super) fn key_groups(&self, grant: u64) -> impl Iterator<Item = u64> {
        self.key_groups.get(&grant).into_iter().flatten().copied()
    }

    pub(super) fn ending(&self) -> impl Iterator<Item = (i64, u64, &BTreeSet<u64>)> {
        self.ending
            .iter()
            .map(|(grant, (id, groups))| (*id, *grant, groups))
    }

    /// Writes the state of leases that span Raft groups into a snapshot.
    pub(super) fn to_snapshot(&self, snapshot: &mut internal::Snapshot) {
        let spread = |id, grant, groups: &BTreeSet<u64>, over| internal::LeaseSpread {
            id,
            grant,
            groups: groups.iter().copied().collect(),
            over,
        };
        let noted = self
            .key_groups
            .iter()
            .map(|(grant, groups)| spread(0, *grant, groups, false));
        let ending = self
            .ending
            .iter()
            .map(|(grant, (id, groups))| spread(*id, *grant, groups, true));
        snapshot.spread = noted.chain(ending).collect();
        snapshot.over = self.ended.iter().copied().collect();
    }

    /// Removes the state of leases that span Raft groups from `snapshot`, and returns that state.
    pub(super) fn from_snapshot(snapshot: &mut internal::Snapshot) -> RemoteLeases {
        let mut known = RemoteLeases {
            ended: std::mem::take(&mut snapshot.over).into_iter().collect(),
            ..RemoteLeases::default()
        };
        for internal::LeaseSpread {
            id,
            grant,
            groups,
            over,
        } in std::mem::take(&mut snapshot.spread)
        {
            let groups = groups.into_iter().collect();
            if over {
                known.ending.insert(grant, (id, groups));
            } else {
                known.key_groups.insert(grant, groups);
            }
        }
        known
    }

    /// Feeds the state of leases that span Raft groups to a hash function.
    pub(super) fn hash_into(&self, mut feed: impl FnMut(&[u8])) {
        let ending = self
            .ending
            .iter()
            .map(|(grant, (_, groups))| (grant, groups));
        for (grant, groups) in self.key_groups.iter().chain(ending) {
            feed(&grant.to_le_bytes());
            groups.iter().for_each(|group| feed(&group.to_le_bytes()));
        }
        self.ended
            .iter()
            .for_each(|grant| feed(&grant.to_le_bytes()));
    }
}
