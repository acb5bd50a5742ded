//! Exports a store as an etcd database file, which `etcdctl snapshot restore` accepts.
//!
//! The file has everything that clients see: all key versions since the last compaction, the
//! compaction revision and the leases. It omits etcd's log and member metadata, because a restore
//! creates both afresh. It also omits users and alarms, which this service does not have.

mod bolt;

use crate::{
    mvcc::{Store, Version},
    pb::KeyValue,
};
use bolt::{Entries, File};
use bytes::Bytes;
use prost::Message;
use squall_collections::DynSort;

/// etcd's `leasepb.Lease` message, without the field for the remaining TTL. A restored lease
/// therefore starts with its full TTL.
#[derive(Clone, PartialEq, Message)]
struct Lease {
    #[prost(int64, tag = "1")]
    id: i64,
    #[prost(int64, tag = "2")]
    ttl: i64,
}

/// All versions of all keys, in the order in which they were written.
struct History(Vec<(Bytes, Version)>);

impl History {
    /// Returns the key version at `index` as the `KeyValue` that etcd stores. For a deletion, only
    /// the key is set.
    fn key_value(&self, index: usize) -> KeyValue {
        let (key, version) = &self.0[index];
        if version.value.is_some() {
            version.to_kv(key, false)
        } else {
            KeyValue {
                key: key.clone(),
                ..Default::default()
            }
        }
    }
}

impl Entries for History {
    fn count(&self) -> usize {
        self.0.len()
    }

    fn key(&self, index: usize) -> Vec<u8> {
        let version = &self.0[index].1;
        let mut key = revision_key(version.mod_revision, version.sub);
        if version.value.is_none() {
            key.push(b't');
        }
        key
    }

    fn value_length(&self, index: usize) -> usize {
        self.key_value(index).encoded_len()
    }

    fn value(&self, index: usize, to: &mut Vec<u8>) {
        self.key_value(index)
            .encode(to)
            .expect("encoding into a Vec cannot fail");
    }
}

/// Encodes a revision and sub-revision as a key of etcd's `key` bucket.
fn revision_key(revision: i64, sub: u32) -> Vec<u8> {
    [
        &revision.to_be_bytes()[..],
        b"_",
        &i64::from(sub).to_be_bytes(),
    ]
    .concat()
}

/// A point-in-time copy of a store. Making the copy is quick, because the slower work of sorting
/// its versions is done later.
pub(crate) struct Backup {
    history: Vec<(Bytes, Version)>,
    leases: Vec<Lease>,
    compacted: i64,
}

impl Backup {
    /// Copies the current contents of a store. Values are shared rather than duplicated.
    pub(crate) fn of(store: &Store) -> Backup {
        Backup {
            history: store
                .versions()
                .map(|(key, version)| (key.clone(), version.clone()))
                .collect(),
            leases: store
                .leases()
                .iter()
                .map(|(id, lease)| Lease {
                    id: *id,
                    ttl: lease.ttl,
                })
                .collect(),
            compacted: store.compacted(),
        }
    }

    /// Estimates the file length in bytes. The exact length would require a pass over the whole
    /// store.
    pub(crate) fn estimated_length(store: &Store) -> u64 {
        File::EMPTY + (store.size() as u64).next_multiple_of(File::PAGE)
    }

    /// Converts the backup to a bbolt file. This only computes the layout; pages are generated on
    /// demand.
    pub(crate) fn into_file(self) -> File {
        File::new(self.buckets())
    }

    /// Returns all the buckets that etcd expects, sorted by name.
    fn buckets(self) -> Vec<(&'static str, Box<dyn Entries>)> {
        let Backup {
            mut history,
            leases,
            compacted,
        } = self;
        history.dyn_sort_by_key(|(_, version)| (version.mod_revision, version.sub));
        let mut leases: Vec<_> = leases
            .iter()
            .map(|lease| (lease.id.to_be_bytes().to_vec(), lease.encode_to_vec()))
            .collect();
        // Sorting by the encoded id puts negative ids last, as in etcd.
        leases.dyn_sort();
        let mut meta = Vec::new();
        if compacted > 0 {
            // Record the compaction as both scheduled and finished.
            let floor = revision_key(compacted, 0);
            meta = vec![
                (b"finishedCompactRev".to_vec(), floor.clone()),
                (b"scheduledCompactRev".to_vec(), floor),
            ];
        }
        let none = || Box::new(Vec::new()) as Box<dyn Entries>;
        vec![
            ("alarm", none()),
            ("auth", none()),
            ("authRoles", none()),
            ("authUsers", none()),
            ("cluster", none()),
            ("key", Box::new(History(history))),
            ("lease", Box::new(leases)),
            ("members", none()),
            ("members_removed", none()),
            ("meta", Box::new(meta)),
        ]
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        mvcc::apply,
        pb::{
            etcdserverpb::{CompactionRequest, DeleteRangeRequest, LeaseGrantRequest, PutRequest},
            internal::command::Request,
        },
    };
    use squall_env::real::TokioEnv;

    /// Returns the entries of the named bucket.
    fn entries(store: &Store, name: &str) -> Vec<(Vec<u8>, Vec<u8>)> {
        let buckets = Backup::of(store).buckets();
        assert!(buckets.is_sorted_by(|(one, _), (next, _)| one < next));
        let (_, entries) = buckets
            .into_iter()
            .find(|(bucket, _)| *bucket == name)
            .unwrap();
        let entry = |index| {
            let mut value = Vec::new();
            entries.value(index, &mut value);
            assert_eq!(value.len(), entries.value_length(index));
            (entries.key(index), value)
        };
        (0..entries.count()).map(entry).collect()
    }

    #[test]
    fn bucket_contents_match_etcd() {
        const LEASE: i64 = 0x13b0_a2a2_e50e_d905;
        let mut store = Store::default();
        let put = |key: &'static str, value: &'static str, lease| {
            Request::Put(PutRequest {
                key: key.into(),
                value: value.into(),
                lease,
                ..Default::default()
            })
        };
        let delete = |key: &'static str| {
            Request::DeleteRange(DeleteRangeRequest {
                key: key.into(),
                ..Default::default()
            })
        };
        let requests = [
            Request::LeaseGrant(LeaseGrantRequest {
                id: LEASE,
                ttl: 3000,
            }),
            put("a", "1", 0),
            put("b", "2", LEASE),
            delete("a"),
            put("a", "3", 0),
            delete("a"),
            put("c", "x", 0),
            Request::Compact(CompactionRequest {
                revision: 5,
                physical: true,
            }),
            put("d", "1", 0),
        ];
        for request in &requests {
            apply::<TokioEnv>(&mut store, request, 1).result.unwrap();
        }
        // These bytes were read from the database of etcd 3.5.1.
        let expected: [(&[u8], &[u8]); 5] = [
            (
                b"\0\0\0\0\0\0\0\x03_\0\0\0\0\0\0\0\0",
                b"\n\x01b\x10\x03\x18\x03 \x01*\x0120\x85\xb2\xbb\xa8\xae\xd4\xa8\xd8\x13",
            ),
            (
                b"\0\0\0\0\0\0\0\x05_\0\0\0\0\0\0\0\0",
                b"\n\x01a\x10\x05\x18\x05 \x01*\x013",
            ),
            (b"\0\0\0\0\0\0\0\x06_\0\0\0\0\0\0\0\0t", b"\n\x01a"),
            (
                b"\0\0\0\0\0\0\0\x07_\0\0\0\0\0\0\0\0",
                b"\n\x01c\x10\x07\x18\x07 \x01*\x01x",
            ),
            (
                b"\0\0\0\0\0\0\0\x08_\0\0\0\0\0\0\0\0",
                b"\n\x01d\x10\x08\x18\x08 \x01*\x011",
            ),
        ];
        assert_eq!(
            entries(&store, "key"),
            expected.map(|(key, value)| (key.to_vec(), value.to_vec()))
        );
        let lease = (
            LEASE.to_be_bytes().to_vec(),
            b"\x08\x85\xb2\xbb\xa8\xae\xd4\xa8\xd8\x13\x10\xb8\x17".to_vec(),
        );
        assert_eq!(entries(&store, "lease"), [lease]);
        let floor = b"\0\0\0\0\0\0\0\x05_\0\0\0\0\0\0\0\0";
        let meta = ["finishedCompactRev", "scheduledCompactRev"]
            .map(|name| (name.as_bytes().to_vec(), floor.to_vec()));
        assert_eq!(entries(&store, "meta"), meta);
    }

    #[test]
    fn estimated_length_is_within_a_factor_of_two() {
        let lengths = |count: i32, value: usize| {
            let mut store = Store::default();
            for i in 0..count {
                let put = PutRequest {
                    key: format!("key/{}", i % 100).into(),
                    value: vec![b'x'; value].into(),
                    ..Default::default()
                };
                apply::<TokioEnv>(&mut store, &Request::Put(put), 1)
                    .result
                    .unwrap();
            }
            (
                Backup::estimated_length(&store),
                Backup::of(&store).into_file().length(),
            )
        };
        let (estimate, exact) = lengths(0, 0);
        assert_eq!(estimate, exact);
        for (count, value) in [
            (1, 1),
            (300, 0),
            (2000, 10),
            (2000, 256),
            (500, 3000),
            (20, 100_000),
        ] {
            let (estimate, exact) = lengths(count, value);
            assert!(
                estimate * 2 > exact && estimate < exact * 2,
                "{count} values of {value} bytes: estimated {estimate}, actual {exact}"
            );
        }
    }

    #[test]
    fn buckets_are_sorted_by_key() {
        let mut store = Store::default();
        assert!(entries(&store, "key").is_empty() && entries(&store, "meta").is_empty());
        for id in [-9, 7, i64::MAX] {
            apply::<TokioEnv>(
                &mut store,
                &Request::LeaseGrant(LeaseGrantRequest { id, ttl: 5 }),
                1,
            )
            .result
            .unwrap();
        }
        for i in 0..300 {
            let put = PutRequest {
                key: format!("k{}", i * 7 % 40).into(),
                ..Default::default()
            };
            apply::<TokioEnv>(&mut store, &Request::Put(put), 1)
                .result
                .unwrap();
        }
        let all = DeleteRangeRequest {
            key: "\0".into(),
            range_end: "\0".into(),
            ..Default::default()
        };
        apply::<TokioEnv>(&mut store, &Request::DeleteRange(all), 1)
            .result
            .unwrap();
        for (name, count) in [("lease", 3), ("key", 340)] {
            let entries = entries(&store, name);
            assert!(
                entries.len() == count && entries.is_sorted_by(|(one, _), (next, _)| one < next),
                "{name}"
            );
        }
    }
}
