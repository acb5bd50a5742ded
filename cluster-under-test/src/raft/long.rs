//! A snapshot that is too long to be in memory a second time. It is encoded while it is written, and then the store's values are looked up
//! in its file.

use crate::pb::internal;
use bytes::Bytes;
use prost::Message;
use squall_env::{Env, Mapped};
use std::{ops::Range, time::Duration};

/// How many bytes stand before what a snapshot file holds.
pub(super) const HEAD: usize = 12;

/// A file is written in parts of about this size.
pub(super) const PART: usize = 4 << 20;

/// The tag of `Snapshot.versions`: field 6, length-delimited.
const VERSIONS: u8 = 6 << 3 | 2;

/// A snapshot, and how it lies in its file.
pub(super) struct Long {
    /// Everything but the versions.
    rest: Vec<u8>,
    versions: Vec<internal::Version>,
    /// Where in the file each version ends.
    ends: Vec<u64>,
    sum: u32,
    /// Where values are that an older snapshot has. To read them all must not bring them all in.
    older: Option<Mapped>,
}

impl Long {
    pub(super) async fn new<E: Env>(
        mut snapshot: internal::Snapshot,
        older: Option<Mapped>,
    ) -> Long {
        let versions = std::mem::take(&mut snapshot.versions);
        let mut long = Long {
            rest: snapshot.encode_to_vec(),
            versions,
            ends: Vec::new(),
            sum: 0,
            older,
        };
        long.sum = crc32c::crc32c(&long.rest);
        let mut end = HEAD + long.rest.len();
        let (mut ends, mut encoded, mut read) =
            (Vec::with_capacity(long.versions.len()), Vec::new(), 0);
        for version in &long.versions {
            encoded.clear();
            put(version, &mut encoded);
            long.sum = crc32c::crc32c_append(long.sum, &encoded);
            end += encoded.len();
            ends.push(end as u64);
            read += encoded.len();
            if read > PART {
                long.let_go();
                read = 0;
                // Others have their turn.
                E::sleep(Duration::ZERO).await;
            }
        }
        long.ends = ends;
        long.let_go();
        long
    }

    /// What was read of the older one need not stay in memory.
    fn let_go(&self) {
        if let Some(older) = &self.older {
            older.give_back();
        }
    }

    /// The file, from its beginning to its end.
    pub(super) fn parts(&self) -> impl Iterator<Item = Vec<u8>> + Send {
        let length = self
            .ends
            .last()
            .map_or(self.rest.len(), |end| *end as usize - HEAD);
        let mut first = self.sum.to_le_bytes().to_vec();
        first.extend_from_slice(&(length as u64).to_le_bytes());
        first.extend_from_slice(&self.rest);
        let mut versions = self.versions.iter();
        let mut next = Some(first);
        std::iter::from_fn(move || {
            let mut part = next.take().unwrap_or_default();
            while part.len() < PART
                && let Some(version) = versions.next()
            {
                put(version, &mut part);
            }
            self.let_go();
            (!part.is_empty()).then_some(part)
        })
    }

    /// The values that it was made of, each with its version and its place in the file.
    pub(super) fn values(
        &self,
    ) -> impl Iterator<Item = (&internal::Version, &Bytes, Range<usize>)> {
        self.versions
            .iter()
            .zip(&self.ends)
            .filter_map(|(version, end)| {
                let value = version.value.as_ref()?;
                // Fields are written in the order of their numbers.
                let behind = internal::Version {
                    lease: version.lease,
                    sub: version.sub,
                    ..Default::default()
                }
                .encoded_len();
                let end = *end as usize - behind;
                Some((version, value, end - value.len()..end))
            })
    }
}

fn put(version: &internal::Version, to: &mut Vec<u8>) {
    to.push(VERSIONS);
    version.encode_length_delimited(to).expect("a Vec has room");
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        mvcc::{Store, apply},
        pb::{
            etcdserverpb::{DeleteRangeRequest, PutRequest},
            internal::command::Request,
        },
    };
    use squall_env::real::TokioEnv;

    #[tokio::test]
    async fn it_is_the_same_snapshot_and_each_value_is_where_it_says() {
        let mut store = Store::default();
        let mut put = |key: String, value: Vec<u8>| {
            apply::<TokioEnv>(
                &mut store,
                &Request::Put(PutRequest {
                    key: key.into(),
                    value: value.into(),
                    ..Default::default()
                }),
                1,
            );
        };
        (0..3000u32).for_each(|i| {
            put(
                format!("k{}", i % 1000),
                i.to_le_bytes().repeat(i as usize % 1000),
            )
        });
        let gone = DeleteRangeRequest {
            key: "k7".into(),
            ..Default::default()
        };
        apply::<TokioEnv>(&mut store, &Request::DeleteRange(gone), 1);
        let long = Long::new::<TokioEnv>(store.to_snapshot(), None).await;
        let parts: Vec<Vec<u8>> = long.parts().collect();
        let file = parts.concat();
        assert!(parts.len() > 1, "{} bytes", file.len());
        assert_eq!(
            u32::from_le_bytes(file[..4].try_into().unwrap()),
            crc32c::crc32c(&file[HEAD..])
        );
        assert_eq!(
            u64::from_le_bytes(file[4..HEAD].try_into().unwrap()),
            (file.len() - HEAD) as u64
        );
        assert_eq!(
            Store::from_snapshot(internal::Snapshot::decode(&file[HEAD..]).unwrap()),
            store
        );
        assert_eq!(long.values().count(), 3000);
        assert!(long.values().all(|(_, value, at)| file[at] == value[..]));
    }
}
