//! Writes a snapshot that is too large to duplicate in memory.
//!
//! The snapshot is encoded while it is written. Afterwards the store's values point into the
//! memory-mapped file.

use crate::pb::internal;
use bytes::Bytes;
use prost::Message;
use squall_env::{Env, Mapped};
use std::{ops::Range, time::Duration};

/// The length of a snapshot file's header: the checksum and the body length.
pub(super) const HEADER_LEN: usize = 12;

/// The approximate size of each write to a snapshot file.
pub(super) const PART_BYTES: usize = 4 << 20;

/// The protobuf tag of the field `Snapshot.versions`: field number 6, length-delimited.
const VERSIONS_TAG: u8 = 6 << 3 | 2;

/// A snapshot and its layout in the file.
pub(super) struct LargeSnapshot {
    /// The protobuf encoding of all snapshot fields except the key versions.
    rest: Vec<u8>,
    versions: Vec<internal::Version>,
    /// The file offset at which each encoded key version ends.
    ends: Vec<u64>,
    checksum: u32,
    /// The memory-mapped file of the previous snapshot, which holds many of the store's values. Its
    /// pages are released regularly, so that reading every value does not load the whole file into
    /// memory.
    previous_file: Option<Mapped>,
}

impl LargeSnapshot {
    pub(super) async fn new<E: Env>(
        mut snapshot: internal::Snapshot,
        previous_file: Option<Mapped>,
    ) -> LargeSnapshot {
        let versions = std::mem::take(&mut snapshot.versions);
        let mut large = LargeSnapshot {
            rest: snapshot.encode_to_vec(),
            versions,
            ends: Vec::new(),
            checksum: 0,
            previous_file,
        };
        large.checksum = crc32c::crc32c(&large.rest);
        let mut end = HEADER_LEN + large.rest.len();
        let (mut ends, mut encoded, mut read) =
            (Vec::with_capacity(large.versions.len()), Vec::new(), 0);
        for version in &large.versions {
            encoded.clear();
            encode_version(version, &mut encoded);
            large.checksum = crc32c::crc32c_append(large.checksum, &encoded);
            end += encoded.len();
            ends.push(end as u64);
            read += encoded.len();
            if read > PART_BYTES {
                large.release_pages();
                read = 0;
                // Yield to other tasks.
                E::sleep(Duration::ZERO).await;
            }
        }
        large.ends = ends;
        large.release_pages();
        large
    }

    /// Releases the resident pages of the previous snapshot's file.
    fn release_pages(&self) {
        if let Some(previous_file) = &self.previous_file {
            previous_file.release_pages();
        }
    }

    /// Returns the contents of the file, in parts of about [`PART_BYTES`].
    pub(super) fn parts(&self) -> impl Iterator<Item = Vec<u8>> + Send {
        let length = self
            .ends
            .last()
            .map_or(self.rest.len(), |end| *end as usize - HEADER_LEN);
        let mut first = self.checksum.to_le_bytes().to_vec();
        first.extend_from_slice(&(length as u64).to_le_bytes());
        first.extend_from_slice(&self.rest);
        let mut versions = self.versions.iter();
        let mut next = Some(first);
        std::iter::from_fn(move || {
            let mut part = next.take().unwrap_or_default();
            while part.len() < PART_BYTES
                && let Some(version) = versions.next()
            {
                encode_version(version, &mut part);
            }
            self.release_pages();
            (!part.is_empty()).then_some(part)
        })
    }

    /// Returns each stored value, together with its key version record and its byte range in the
    /// snapshot file.
    pub(super) fn values(
        &self,
    ) -> impl Iterator<Item = (&internal::Version, &Bytes, Range<usize>)> {
        self.versions
            .iter()
            .zip(&self.ends)
            .filter_map(|(version, end)| {
                let value = version.value.as_ref()?;
                // Fields are encoded in field number order, so only `lease` and `sub` follow the
                // value.
                let suffix_len = internal::Version {
                    lease: version.lease,
                    sub: version.sub,
                    ..Default::default()
                }
                .encoded_len();
                let end = *end as usize - suffix_len;
                Some((version, value, end - value.len()..end))
            })
    }
}

fn encode_version(version: &internal::Version, to: &mut Vec<u8>) {
    to.push(VERSIONS_TAG);
    version
        .encode_length_delimited(to)
        .expect("encoding into a Vec cannot fail");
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
    async fn round_trips_and_locates_each_value() {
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
        let large = LargeSnapshot::new::<TokioEnv>(store.to_snapshot(), None).await;
        let parts: Vec<Vec<u8>> = large.parts().collect();
        let file = parts.concat();
        assert!(parts.len() > 1, "{} bytes", file.len());
        assert_eq!(
            u32::from_le_bytes(file[..4].try_into().unwrap()),
            crc32c::crc32c(&file[HEADER_LEN..])
        );
        assert_eq!(
            u64::from_le_bytes(file[4..HEADER_LEN].try_into().unwrap()),
            (file.len() - HEADER_LEN) as u64
        );
        assert_eq!(
            Store::from_snapshot(internal::Snapshot::decode(&file[HEADER_LEN..]).unwrap()),
            store
        );
        assert_eq!(large.values().count(), 3000);
        assert!(large.values().all(|(_, value, at)| file[at] == value[..]));
    }
}
