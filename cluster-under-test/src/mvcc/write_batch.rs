//! Writes to the store: puts, deletions, leases, members, sessions and compaction.

use super::{Lease, RequestError, Store, Version, bug_switches::Bugs};
use crate::pb::{
    KeyValue,
    etcdserverpb::{
        CompactionResponse, DeleteRangeRequest, DeleteRangeResponse, LeaseGrantRequest,
        LeaseGrantResponse, LeaseRevokeResponse, PutRequest, PutResponse,
    },
    internal::{LeaseExpiry, LeaseMeant, MemberInfo},
};
use bytes::Bytes;
use prost::Message as _;

/// The writes of one command, which all share one revision.
pub(super) struct WriteBatch<'s> {
    pub(super) store: &'s mut Store,
    pub(super) revision: i64,
    pub(super) changed: bool,
    pub(super) bugs: Bugs,
    /// The grant number that each lease must have for a put to use that lease. Grant numbers
    /// distinguish leases that reuse an id. A lease that is not listed may have any grant number.
    pub(super) expected_grants: &'s [LeaseMeant],
}

impl WriteBatch<'_> {
    pub(super) fn current(&self, key: &[u8]) -> Option<&Version> {
        self.store.at(key, self.revision)
    }

    /// Returns whether a key may be attached to lease `id`. Id 0 means no lease, which is always
    /// valid.
    pub(super) fn has_lease(&self, id: i64) -> bool {
        let is_expected = |lease: &Lease| {
            self.expected_grants.iter().all(|expected_grants| {
                expected_grants.id != id || expected_grants.grant == lease.grant
            })
        };
        id == 0 || self.store.leases.get(&id).is_some_and(is_expected)
    }

    fn previous(&self, key: &Bytes) -> Option<KeyValue> {
        self.current(key).map(|v| v.to_kv(key, false))
    }

    pub(super) fn put(&mut self, put: &PutRequest) -> Result<PutResponse, RequestError> {
        let prev_kv = if put.prev_kv {
            self.previous(&put.key)
        } else {
            None
        };
        if self.bugs.by_local_clock {
            return Ok(PutResponse {
                header: None,
                prev_kv,
            });
        }
        let before = self.current(&put.key).cloned();
        if !self.has_lease(put.lease) {
            return Err(RequestError::LeaseNotFound);
        }
        if (put.ignore_value || put.ignore_lease) && before.is_none() {
            return Err(RequestError::KeyNotFound);
        }
        // Planted bug: a recreated key continues from its deleted version.
        let deleted = if self.bugs.created_survives {
            self.store.last_put(&put.key)
        } else {
            None
        };
        let earlier = before.as_ref().or(deleted);
        let (create_revision, version) =
            earlier.map_or((self.revision, 1), |v| (v.create_revision, v.version + 1));
        let value = match before.as_ref().filter(|_| put.ignore_value) {
            Some(before) => before.value.clone(),
            None => Some(put.value.clone()),
        };
        let old_lease = before.as_ref().map_or(0, |v| v.lease);
        let lease = if put.ignore_lease && !self.bugs.ignore_lease_detaches {
            old_lease
        } else {
            put.lease
        };
        self.store.push(
            put.key.clone(),
            Version {
                create_revision,
                mod_revision: self.revision,
                version,
                value,
                lease,
                sub: 0,
            },
        );
        if self.bugs.overwrite_detaches && old_lease == lease {
            planted::detach(self.store, lease, &put.key);
        }
        self.changed = true;
        Ok(PutResponse {
            header: None,
            prev_kv,
        })
    }

    pub(super) fn delete(&mut self, delete: &DeleteRangeRequest) -> DeleteRangeResponse {
        let mut found: Vec<(Bytes, KeyValue)> = self
            .store
            .scan(&delete.key, &delete.range_end, self.revision)
            .map(|(key, v)| (key.clone(), v.to_kv(key, false)))
            .collect();
        // Planted bug: also delete the key at `range_end`.
        if self.bugs.delete_includes_end && !delete.range_end.is_empty() {
            found.extend(
                self.previous(&delete.range_end)
                    .map(|kv| (delete.range_end.clone(), kv)),
            );
        }
        found
            .iter()
            .for_each(|(key, _)| self.write_tombstone(key.clone()));
        let deleted = found.len() as i64;
        let prev_kvs = if delete.prev_kv {
            found.into_iter().map(|(_, kv)| kv).collect()
        } else {
            vec![]
        };
        DeleteRangeResponse {
            header: None,
            deleted,
            prev_kvs,
        }
    }

    /// Deletes an existing key.
    pub(super) fn write_tombstone(&mut self, key: Bytes) {
        let tombstone = Version {
            create_revision: 0,
            mod_revision: self.revision,
            version: 0,
            value: None,
            lease: 0,
            sub: 0,
        };
        self.store.push(key, tombstone);
        self.changed = true;
    }

    pub(super) fn grant(
        &mut self,
        grant: &LeaseGrantRequest,
    ) -> Result<LeaseGrantResponse, RequestError> {
        if self.store.leases.contains_key(&grant.id) && !self.bugs.grant_replaces {
            return Err(RequestError::LeaseExists);
        }
        self.store.grant(grant.id, grant.ttl);
        Ok(LeaseGrantResponse {
            header: None,
            id: grant.id,
            ttl: grant.ttl,
            error: String::new(),
        })
    }

    /// Removes a lease and deletes its keys, in key order.
    pub(super) fn revoke(&mut self, id: i64) -> Result<LeaseRevokeResponse, RequestError> {
        let lease = self
            .store
            .leases
            .remove(&id)
            .ok_or(RequestError::LeaseNotFound)?;
        self.store.remote_leases.begin_ending(id, lease.grant);
        self.store.fold(&id.to_le_bytes());
        for key in lease.keys {
            if self.bugs.lease_keys_one_by_one {
                planted::split_revision(self);
            }
            self.write_tombstone(key);
        }
        Ok(LeaseRevokeResponse { header: None })
    }

    /// Revokes an expired lease. `term` is the term of the command's log entry.
    ///
    /// Fails if the lease's id has since been reused, or if the leader found the lease expired in a
    /// term other than `term`. The term matters because a new leader resets all lease deadlines.
    pub(super) fn expire(
        &mut self,
        expiry: &LeaseExpiry,
        term: u64,
    ) -> Result<LeaseRevokeResponse, RequestError> {
        match self.store.leases.get(&expiry.id) {
            Some(lease)
                if lease.grant == expiry.grant
                    && (expiry.term == term || self.bugs.expire_in_any_term) =>
            {
                self.revoke(expiry.id)
            }
            _ => Err(RequestError::LeaseNotFound),
        }
    }

    /// Updates a member's attributes. An update with an empty name keeps the stored name and client
    /// URLs.
    pub(super) fn update_member(&mut self, update: &MemberInfo) -> MemberInfo {
        let mut member = self.store.members.remove(&update.id).unwrap_or_default();
        member.id = update.id;
        member.vote_wanted = update.vote_wanted;
        if !update.name.is_empty() {
            member.name = update.name.clone();
            member.client_urls = update.client_urls.clone();
        }
        self.store.fold(&update.encode_to_vec());
        self.store.members.insert(update.id, member.clone());
        member
    }

    pub(super) fn open_session(&mut self, max_sessions: u64) -> u64 {
        let id = self.store.sessions.open(max_sessions);
        self.store.fold(&id.to_le_bytes());
        id
    }

    pub(super) fn join_session(&mut self, id: u64, max_sessions: u64) -> u64 {
        self.store.sessions.join(id, max_sessions);
        self.store.fold(&id.to_le_bytes());
        id
    }

    pub(super) fn compact(&mut self, revision: i64) -> Result<CompactionResponse, RequestError> {
        if revision > self.store.revision {
            return Err(RequestError::FutureRevision);
        }
        if revision <= self.store.compacted {
            return Err(RequestError::Compacted);
        }
        let beyond = (revision + self.bugs.compact_beyond).min(self.store.revision);
        self.store.compact(beyond);
        self.store.compacted = revision;
        self.store.fold(&revision.to_le_bytes());
        Ok(CompactionResponse { header: None })
    }
}

/// Deliberately faulty code, which `WriteBatch` calls only when a planted bug is enabled.
pub(super) mod planted {
    use super::{Store, WriteBatch};

    /// Implements the planted bugs `txn-revision-per-op` and `lease-keys-one-by-one`: starts a new
    /// revision if the batch has already changed a key.
    pub(in crate::mvcc) fn split_revision(batch: &mut WriteBatch<'_>) {
        if batch.changed {
            batch.store.revision = batch.revision;
            batch.revision += 1;
        }
    }

    /// Implements the planted bug `overwrite-detaches`: removes a key from its lease's set of keys.
    pub(super) fn detach(store: &mut Store, lease: i64, key: &[u8]) {
        if let Some(lease) = store.leases.get_mut(&lease) {
            lease.keys.remove(key);
        }
    }
}
