//! Leases whose keys are in several stores: group 0 has the leases, the other groups have the keys.
//!
//! ```text
//!   note (group 0) ──► attach (another) ──► puts there      each put says which grant it means
//!   revoke or expiry (group 0) ──► end (each noted) ──► ended (group 0)
//! ```
//!
//! Group 0 notes where a lease may have keys before the first one is there, so that its end reaches all of them. What is over leaves its
//! grant behind: an attachment that comes late is refused, and so is a put, whose lease is not there.

use crate::pb::internal;
use std::collections::{BTreeMap, BTreeSet};

/// What a store knows of leases that reach beyond it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Spread {
    /// Of group 0: in which groups a grant may have keys.
    noted: BTreeMap<u64, BTreeSet<u64>>,
    /// Of group 0: grants that are over, and may have keys in these groups still; with the id of each.
    ending: BTreeMap<u64, (i64, BTreeSet<u64>)>,
    /// Of the others: grants that are over.
    over: BTreeSet<u64>,
}

impl Spread {
    /// A lease of group 0 is gone.
    pub(super) fn gone(&mut self, id: i64, grant: u64) {
        if let Some(groups) = self.noted.remove(&grant) {
            self.ending.insert(grant, (id, groups));
        }
    }

    /// A lease of group 0 may have keys in a group.
    pub(super) fn note(&mut self, grant: u64, group: u64) {
        self.noted.entry(grant).or_default().insert(group);
    }

    /// A lease that is over has no keys left anywhere.
    pub(super) fn ended(&mut self, grant: u64) {
        self.ending.remove(&grant);
    }

    /// A lease of another group is over here.
    pub(super) fn end(&mut self, grant: u64) {
        self.over.insert(grant);
    }

    /// Whether it is.
    pub(super) fn is_over(&self, grant: u64) -> bool {
        self.over.contains(&grant)
    }

    pub(super) fn noted(&self, grant: u64) -> impl Iterator<Item = u64> {
        self.noted.get(&grant).into_iter().flatten().copied()
    }

    pub(super) fn ending(&self) -> impl Iterator<Item = (i64, u64, &BTreeSet<u64>)> {
        self.ending
            .iter()
            .map(|(grant, (id, groups))| (*id, *grant, groups))
    }

    /// For a snapshot.
    pub(super) fn to_snapshot(&self, snapshot: &mut internal::Snapshot) {
        let spread = |id, grant, groups: &BTreeSet<u64>, over| internal::LeaseSpread {
            id,
            grant,
            groups: groups.iter().copied().collect(),
            over,
        };
        let noted = self
            .noted
            .iter()
            .map(|(grant, groups)| spread(0, *grant, groups, false));
        let ending = self
            .ending
            .iter()
            .map(|(grant, (id, groups))| spread(*id, *grant, groups, true));
        snapshot.spread = noted.chain(ending).collect();
        snapshot.over = self.over.iter().copied().collect();
    }

    /// What a snapshot holds.
    pub(super) fn from_snapshot(snapshot: &mut internal::Snapshot) -> Spread {
        let mut known = Spread {
            over: std::mem::take(&mut snapshot.over).into_iter().collect(),
            ..Spread::default()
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
                known.noted.insert(grant, groups);
            }
        }
        known
    }

    /// Shows every bit of it to a hash.
    pub(super) fn visit(&self, mut eat: impl FnMut(&[u8])) {
        let ending = self
            .ending
            .iter()
            .map(|(grant, (_, groups))| (grant, groups));
        for (grant, groups) in self.noted.iter().chain(ending) {
            eat(&grant.to_le_bytes());
            groups.iter().for_each(|group| eat(&group.to_le_bytes()));
        }
        self.over.iter().for_each(|grant| eat(&grant.to_le_bytes()));
    }
}
