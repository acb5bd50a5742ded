//! The store's data: the versions of every key, the leases and the member attributes.

use super::{
    change_index::ChangeIndex, remote_leases::RemoteLeases, session::Sessions, slots::Slots,
};
use crate::pb::{KeyValue, internal};
use bytes::Bytes;
use prost::Message as _;
use std::{
    collections::{BTreeMap, BTreeSet, btree_map::Entry},
    ops::Bound,
};

/// One version of a key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Version {
    /// The revision at which the key was last created.
    pub create_revision: i64,
    /// The revision that wrote this version.
    pub mod_revision: i64,
    /// The number of puts since the key was created, or 0 for a deletion.
    pub version: i64,
    /// The value, or `None` for a deletion.
    pub value: Option<Bytes>,
    /// The id of the attached lease, or 0 for none.
    pub lease: i64,
    /// The position of this change within its revision, starting at 0.
    pub sub: u32,
}

impl Version {
    /// Returns the approximate size in bytes.
    pub(super) fn size(&self, key: &Bytes) -> usize {
        key.len() + self.value.as_ref().map_or(0, Bytes::len) + size_of::<Version>()
    }
}

/// One change of one key.
#[derive(Clone, Copy, Debug)]
pub struct KeyChange<'s> {
    /// The key.
    pub key: &'s Bytes,
    /// The version that the change wrote.
    pub version: &'s Version,
    /// The key's version just before this change's revision, or `None` if the key did not exist
    /// then or that version was compacted.
    pub before: Option<&'s Version>,
}

/// A lease. The store has no clock, so the leader tracks the deadline separately.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Lease {
    /// The time to live after each renewal, in seconds.
    pub ttl: i64,
    /// The grant number, which distinguishes leases that reuse an id.
    pub grant: u64,
    /// The attached keys, which are deleted with the lease.
    pub keys: BTreeSet<Bytes>,
}

/// The multi-version key-value store. Clones share the bytes of keys and values.
#[derive(Clone, Debug, PartialEq)]
pub struct Store {
    pub(super) revision: i64,
    pub(super) compacted: i64,
    /// The versions of each key, oldest first.
    pub(super) keys: BTreeMap<Bytes, Vec<Version>>,
    pub(super) leases: BTreeMap<i64, Lease>,
    /// The number of leases ever granted.
    pub(super) grants: u64,
    /// The keys that each revision changed, from the compaction revision on.
    pub(super) change_index: ChangeIndex,
    /// The attributes that members have published.
    pub(super) members: BTreeMap<u64, internal::MemberInfo>,
    pub(super) size: usize,
    pub(super) running_hash: u32,
    pub(super) sessions: Sessions,
    pub(super) remote_leases: RemoteLeases,
    pub(super) slots: Slots,
}

impl Default for Store {
    fn default() -> Self {
        Store {
            revision: 1,
            compacted: -1,
            keys: BTreeMap::new(),
            leases: BTreeMap::new(),
            grants: 0,
            change_index: ChangeIndex::default(),
            members: BTreeMap::new(),
            size: 0,
            running_hash: 0,
            sessions: Sessions::default(),
            remote_leases: RemoteLeases::default(),
            slots: Slots::default(),
        }
    }
}

impl Store {
    /// Returns the current revision.
    pub fn revision(&self) -> i64 {
        self.revision
    }

    /// Returns the compaction revision, below which reads are rejected. As in etcd, it is -1 before
    /// the first compaction.
    pub fn compacted(&self) -> i64 {
        self.compacted
    }

    /// Returns all leases, by id.
    pub fn leases(&self) -> &BTreeMap<i64, Lease> {
        &self.leases
    }

    /// Returns the number of leases ever granted. If neither this number nor the number of live
    /// leases has changed, the set of leases has not changed.
    pub fn grants(&self) -> u64 {
        self.grants
    }

    /// Returns the other Raft groups in which a lease may have keys. `grant` is the lease's grant
    /// number, which is unique even if lease ids are reused.
    pub fn key_groups(&self, grant: u64) -> impl Iterator<Item = u64> {
        self.remote_leases.key_groups(grant)
    }

    /// Returns the revoked leases that may still have keys in other groups, as (id, grant number,
    /// groups).
    pub fn ending_leases(&self) -> impl Iterator<Item = (i64, u64, &BTreeSet<u64>)> {
        self.remote_leases.ending()
    }

    /// Returns the attributes that members have published, by id. Removed members are included.
    pub fn members(&self) -> &BTreeMap<u64, internal::MemberInfo> {
        &self.members
    }

    /// Returns every version of every key, ordered by key and then by revision.
    pub fn versions(&self) -> impl Iterator<Item = (&Bytes, &Version)> {
        self.keys
            .iter()
            .flat_map(|(key, versions)| versions.iter().map(move |version| (key, version)))
    }

    /// Returns the approximate size of all versions, in bytes.
    pub fn size(&self) -> usize {
        self.size
    }

    /// Returns every change from revision `from` on, in the order in which they were made.
    pub fn changes(&self, from: i64) -> impl Iterator<Item = KeyChange<'_>> {
        self.change_index
            .since(from)
            .filter_map(|(revision, sub, key)| self.change(revision, sub, key))
    }

    fn change<'s>(&'s self, revision: i64, sub: u32, key: &'s Bytes) -> Option<KeyChange<'s>> {
        let (version, older) = prefix(self.keys.get(key)?, |v| {
            (v.mod_revision, v.sub) <= (revision, sub)
        })
        .split_last()?;
        // As in etcd, the creation of a key has no previous version.
        let before = live(older, revision - 1).filter(|_| version.version != 1);
        ((version.mod_revision, version.sub) == (revision, sub)).then_some(KeyChange {
            key,
            version,
            before,
        })
    }

    /// Hashes all versions up to `revision`. Replicas with the same compaction revision get the
    /// same hash.
    pub fn hash_kv(&self, revision: i64) -> u32 {
        let mut hash = 0;
        for (key, versions) in &self.keys {
            for v in versions.iter().filter(|v| v.mod_revision <= revision) {
                hash = crc32c::crc32c_append(hash, key);
                for n in [
                    v.create_revision,
                    v.mod_revision,
                    v.version,
                    v.lease,
                    i64::from(v.value.is_some()),
                ] {
                    hash = crc32c::crc32c_append(hash, &n.to_le_bytes());
                }
                hash = crc32c::crc32c_append(hash, v.value.as_deref().unwrap_or_default());
            }
        }
        hash
    }

    /// Returns the running hash of all applied commands and their effects. It is equal on all
    /// replicas at the same log index.
    pub fn running_hash(&self) -> u32 {
        self.running_hash
    }

    /// Mixes `bytes` into the store's running hash of all applied commands and their effects.
    pub fn fold(&mut self, bytes: &[u8]) {
        self.running_hash = crc32c::crc32c_append(self.running_hash, bytes);
    }

    /// Hashes the whole store: versions, leases, members, sessions and slots.
    pub fn full_hash(&self) -> u64 {
        let mut hash = 0xcbf2_9ce4_8422_2325u64;
        let mut feed = |bytes: &[u8]| {
            for b in bytes {
                hash = (hash ^ u64::from(*b)).wrapping_mul(0x100_0000_01b3);
            }
        };
        feed(&self.revision.to_le_bytes());
        feed(&self.compacted.to_le_bytes());
        for (key, versions) in &self.keys {
            feed(key);
            for v in versions {
                for n in [
                    v.create_revision,
                    v.mod_revision,
                    v.version,
                    v.lease,
                    i64::from(v.value.is_some()),
                ] {
                    feed(&n.to_le_bytes());
                }
                feed(v.value.as_deref().unwrap_or_default());
            }
        }
        for (id, lease) in &self.leases {
            feed(&id.to_le_bytes());
            feed(&lease.ttl.to_le_bytes());
            feed(&lease.grant.to_le_bytes());
        }
        for member in self.members.values() {
            feed(&member.encode_to_vec());
        }
        self.sessions.hash_into(&mut feed);
        self.remote_leases.hash_into(&mut feed);
        self.slots.hash_into(feed);
        hash
    }

    /// Returns the current version of a key, if the key exists.
    pub fn get(&self, key: &[u8]) -> Option<&Version> {
        self.at(key, self.revision)
    }

    /// Returns the version of a key at `revision`, if the key existed then.
    pub(super) fn at(&self, key: &[u8], revision: i64) -> Option<&Version> {
        live(self.keys.get(key)?, revision)
    }

    /// Returns the version written by the most recent put of a key, even if the key was deleted
    /// later.
    pub(super) fn last_put(&self, key: &[u8]) -> Option<&Version> {
        self.keys.get(key)?.iter().rfind(|v| v.value.is_some())
    }

    /// Returns the keys in an etcd range that existed at `revision`, in key order.
    pub(crate) fn scan<'s>(
        &'s self,
        key: &'s [u8],
        range_end: &'s [u8],
        revision: i64,
    ) -> impl Iterator<Item = (&'s Bytes, &'s Version)> + 's {
        let bounds = bounds(key, range_end);
        let keys = bounds.map(|bounds| self.keys.range::<[u8], _>(bounds));
        keys.into_iter()
            .flatten()
            .filter_map(move |(key, versions)| Some((key, live(versions, revision)?)))
    }

    /// Adds a key version that a command wrote in this store, and mixes it into the running hash of
    /// applied commands.
    pub(super) fn push(&mut self, key: Bytes, version: Version) {
        let mut mark = [0u8; 17];
        mark[..8].copy_from_slice(&version.mod_revision.to_le_bytes());
        mark[8..16].copy_from_slice(&version.version.to_le_bytes());
        mark[16] = u8::from(version.value.is_some());
        self.fold(&key);
        self.fold(&mark);
        if let Some(value) = &version.value {
            self.fold(value);
        }
        self.fold(&version.lease.to_le_bytes());
        self.append(key, version);
    }

    /// Appends a version to the history of `key`, and sets `version.sub` to the change's position
    /// within its revision. The version must be newer than all other versions of the key.
    pub(super) fn append(&mut self, key: Bytes, mut version: Version) {
        // A new key is copied, because it is a slice that would keep its whole request alive.
        let mut entry = match self.keys.entry(key) {
            Entry::Occupied(entry) => entry,
            // Start with capacity 1, because many keys are written only once.
            Entry::Vacant(entry) => {
                let key = Bytes::copy_from_slice(entry.key());
                drop(entry);
                self.keys.entry(key).insert_entry(Vec::with_capacity(1))
            }
        };
        let key = entry.key().clone();
        let versions = entry.get_mut();
        version.sub = self.change_index.push(version.mod_revision, key.clone());
        self.size += version.size(&key);
        // A key is attached to the lease of its last put, if any.
        let before = versions.last().map_or(0, |v| v.lease);
        if let Some(lease) = self
            .leases
            .get_mut(&before)
            .filter(|_| before != version.lease)
        {
            lease.keys.remove(&key);
        }
        if let Some(lease) = self.leases.get_mut(&version.lease) {
            lease.keys.insert(key);
        }
        // Grow in small steps. A `Vec` would reserve four at once, but most keys have few versions.
        if versions.len() == versions.capacity() {
            versions.reserve_exact(versions.len() / 2 + 1);
        }
        versions.push(version);
    }

    /// Replaces the stored value of `version` with `relocated`, which holds the same bytes at
    /// another address. Does nothing unless the stored value still points to the same memory as
    /// `value`.
    pub(crate) fn relocate_value(
        &mut self,
        version: &internal::Version,
        value: &Bytes,
        relocated: Bytes,
    ) {
        let versions = self
            .keys
            .get_mut(&version.key)
            .map_or(&mut [][..], Vec::as_mut_slice);
        let at = versions.binary_search_by_key(&(version.mod_revision, version.sub), |v| {
            (v.mod_revision, v.sub)
        });
        // Compare pointers, because comparing bytes would page in a mapped file.
        let same =
            |stored: &Bytes| stored.as_ptr() == value.as_ptr() && stored.len() == value.len();
        if let Ok(at) = at
            && versions[at].value.as_ref().is_some_and(same)
        {
            versions[at].value = Some(relocated);
        }
    }

    pub(super) fn grant(&mut self, id: i64, ttl: i64) {
        self.fold(&id.to_le_bytes());
        self.fold(&ttl.to_le_bytes());
        self.grants += 1;
        self.leases.insert(
            id,
            Lease {
                ttl,
                grant: self.grants,
                keys: BTreeSet::new(),
            },
        );
    }

    /// Drops the versions that no read at `revision` or later can return.
    pub(super) fn compact(&mut self, revision: i64) {
        self.compacted = revision;
        self.slots
            .states
            .values_mut()
            .for_each(|state| state.floor = state.floor.max(revision));
        self.change_index.compact(revision);
        let size = &mut self.size;
        self.keys.retain(|key, versions| {
            // Keep changes at `revision` itself, including deletions, because a watch may start
            // there.
            let at_floor = versions.partition_point(|v| v.mod_revision <= revision);
            let before = versions.partition_point(|v| v.mod_revision < revision);
            let mut dropped = if at_floor > before {
                before
            } else {
                before.saturating_sub(1)
            };
            // An older deletion is invisible to both reads and watches.
            if dropped < before && versions[dropped].value.is_none() {
                dropped += 1;
            }
            *size -= versions
                .drain(..dropped)
                .map(|v| v.size(key))
                .sum::<usize>();
            !versions.is_empty()
        });
    }
}

impl Version {
    pub(super) fn to_wire(&self, key: &Bytes) -> internal::Version {
        internal::Version {
            key: key.clone(),
            create_revision: self.create_revision,
            mod_revision: self.mod_revision,
            version: self.version,
            value: self.value.clone(),
            lease: self.lease,
            sub: self.sub,
        }
    }

    pub(super) fn from_wire(v: internal::Version) -> Version {
        Version {
            create_revision: v.create_revision,
            mod_revision: v.mod_revision,
            version: v.version,
            value: v.value,
            lease: v.lease,
            sub: v.sub,
        }
    }

    /// Converts the version to etcd's `KeyValue`. `keys_only` omits the value.
    pub fn to_kv(&self, key: &Bytes, keys_only: bool) -> KeyValue {
        KeyValue {
            key: key.clone(),
            create_revision: self.create_revision,
            mod_revision: self.mod_revision,
            version: self.version,
            value: if keys_only {
                Bytes::new()
            } else {
                self.value.clone().unwrap_or_default()
            },
            lease: self.lease,
        }
    }
}

fn live(versions: &[Version], revision: i64) -> Option<&Version> {
    prefix(versions, |v| v.mod_revision <= revision)
        .last()
        .filter(|v| v.value.is_some())
}

/// Returns the longest prefix of `versions` that satisfies `is_old_enough`. Checks the newest
/// version before searching, because most requests read the current revision.
fn prefix(versions: &[Version], is_old_enough: impl Fn(&Version) -> bool) -> &[Version] {
    if versions.last().is_some_and(&is_old_enough) {
        versions
    } else {
        &versions[..versions.partition_point(is_old_enough)]
    }
}

type KeyBounds<'k> = (Bound<&'k [u8]>, Bound<&'k [u8]>);

/// Converts an etcd range to bounds, or returns `None` if the range is empty.
///
/// An empty `range_end` means only `key`, and `"\0"` means all keys from `key` on. Otherwise the
/// range is `[key, range_end)`.
fn bounds<'k>(key: &'k [u8], range_end: &'k [u8]) -> Option<KeyBounds<'k>> {
    match range_end {
        [] => Some((Bound::Included(key), Bound::Included(key))),
        [0] => Some((Bound::Included(key), Bound::Unbounded)),
        end if end <= key => None,
        end => Some((Bound::Included(key), Bound::Excluded(end))),
    }
}
