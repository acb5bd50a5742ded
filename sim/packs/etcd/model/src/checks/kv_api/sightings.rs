//! The states of keys that responses show, indexed by revision.

use super::context::Call;
use crate::ops::kv::{KvRequest, KvResult, StoredKey};
use std::collections::BTreeMap;

/// Every returned state of a key that includes its value.
#[derive(Default)]
pub(super) struct Sightings<'h> {
    /// For each key and mod revision, the state and the last revision at which it was returned.
    states: BTreeMap<&'h str, BTreeMap<i64, (&'h StoredKey, i64)>>,
}

impl<'h> Sightings<'h> {
    pub(super) fn of(calls: &[Call<'h>]) -> Sightings<'h> {
        let mut sightings = Sightings::default();
        for call in calls {
            let Some(response) = call.response else {
                continue;
            };
            let before =
                response.header.revision - i64::from(response.created_revision(call.request));
            for step in response.steps(call.request) {
                let (kvs, at) = match step {
                    (KvRequest::Range(range), KvResult::Range { kvs, .. }) if !range.keys_only => (
                        &kvs[..],
                        if range.revision > 0 {
                            range.revision
                        } else {
                            before
                        },
                    ),
                    (_, KvResult::Put { prev_kv }) => (prev_kv.as_slice(), before),
                    (_, KvResult::Delete { prev_kvs, .. }) => (&prev_kvs[..], before),
                    _ => continue,
                };
                for kv in kvs {
                    let of_key = sightings.states.entry(&kv.key).or_default();
                    let (_, last) = of_key
                        .entry(kv.mod_revision)
                        .or_insert((kv, kv.mod_revision));
                    *last = at.max(*last);
                }
            }
        }
        sightings
    }

    /// Returns each state, with the last revision at which it was returned.
    pub(super) fn all(&self) -> impl Iterator<Item = (&'h StoredKey, i64)> {
        self.states.values().flat_map(BTreeMap::values).copied()
    }

    /// Returns the state that `key` had at `revision`, if a response shows it.
    pub(super) fn at(&self, key: &str, revision: i64) -> Option<&'h StoredKey> {
        let (_, (kv, last)) = self.states.get(key)?.range(..=revision).next_back()?;
        (*last >= revision).then_some(*kv)
    }

    /// Returns the state of `key` that `revision` wrote, if a response shows it.
    pub(super) fn written_at(&self, key: &str, revision: i64) -> Option<&'h StoredKey> {
        self.at(key, revision)
            .filter(|kv| kv.mod_revision == revision)
    }
}
