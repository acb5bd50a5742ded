//! The last changes, kept beside the store: a watch that is a little behind is served from here, whatever
//! was compacted meanwhile. What a key held before the compaction it is not told, as in etcd, and as by a node that began anew.

use crate::mvcc::{KeyChange, Store, Version};
use bytes::Bytes;
use std::{collections::VecDeque, ops::ControlFlow};

/// How many changes are kept.
const CHANGES_MAX: usize = 4096;

/// How many bytes of keys and values are kept.
const BYTES_MAX: usize = 4 << 20;

struct Change {
    key: Bytes,
    version: Version,
    before: Option<Version>,
}

impl Change {
    fn bytes(&self) -> usize {
        let values = [Some(&self.version), self.before.as_ref()]
            .into_iter()
            .flatten()
            .filter_map(|v| v.value.as_ref());
        self.key.len() + values.map(Bytes::len).sum::<usize>()
    }
}

/// The last changes of a store, whole revisions.
pub(crate) struct Recent {
    /// Boxed: the ring has room for twice as many, and is moved when it grows.
    changes: VecDeque<Box<Change>>,
    bytes: usize,
    /// Every change from this revision on is here.
    from: i64,
}

impl Recent {
    /// Nothing, of a store that is loaded.
    pub(crate) fn after(store: &Store) -> Self {
        Recent {
            changes: VecDeque::new(),
            bytes: 0,
            from: store.revision() + 1,
        }
    }

    /// Whether nothing was taken in since the store was loaded.
    pub(crate) fn is_new(&self) -> bool {
        self.changes.is_empty()
    }

    /// Takes in what `revision` changed.
    pub(crate) fn take_in(&mut self, store: &Store, revision: i64) {
        for KeyChange {
            key,
            version,
            before,
        } in store.changes(revision)
        {
            let change = Change {
                key: key.clone(),
                version: version.clone(),
                before: before.cloned(),
            };
            self.bytes += change.bytes();
            self.changes.push_back(Box::new(change));
        }
        while self.changes.len() > CHANGES_MAX || self.bytes > BYTES_MAX {
            let Some(oldest) = self.changes.front().map(|c| c.version.mod_revision) else {
                return;
            };
            while let Some(change) = self
                .changes
                .pop_front_if(|c| c.version.mod_revision == oldest)
            {
                self.bytes -= change.bytes();
            }
            self.from = oldest + 1;
        }
    }

    /// Visits every change from revision `from` on, in order, until told to stop. `floor`, before which what concerns the visitor is
    /// compacted away, is the error where a change may be missing.
    pub(crate) fn visit(
        &self,
        store: &Store,
        from: i64,
        floor: i64,
        mut visit: impl FnMut(KeyChange<'_>) -> ControlFlow<()>,
    ) -> Result<(), i64> {
        if from >= self.from {
            let first = self
                .changes
                .partition_point(|c| c.version.mod_revision < from);
            let changes = self.changes.range(first..).map(Box::as_ref).map(
                |Change {
                     key,
                     version,
                     before,
                 }| {
                    let before = before.as_ref().filter(|_| version.mod_revision > floor);
                    KeyChange {
                        key,
                        version,
                        before,
                    }
                },
            );
            let _ = changes.into_iter().try_for_each(&mut visit);
            return Ok(());
        }
        if from < floor {
            return Err(floor);
        }
        let _ = store.changes(from).try_for_each(visit);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        mvcc::apply,
        pb::{
            etcdserverpb::{CompactionRequest, PutRequest},
            internal::command::Request,
        },
    };
    use squall_env::real::TokioEnv;

    #[test]
    fn whoever_remembers_tells_no_more_of_what_is_compacted_away_than_whoever_does_not() {
        let mut store = Store::default();
        let mut recent = Recent::after(&store);
        let applied = |store: &mut Store, request| apply::<TokioEnv>(store, &request, 1).revision;
        for value in ["1", "2", "3"] {
            let revision = applied(
                &mut store,
                Request::Put(PutRequest {
                    key: "a".into(),
                    value: value.into(),
                    ..Default::default()
                }),
            );
            recent.take_in(&store, revision);
        }
        applied(
            &mut store,
            Request::Compact(CompactionRequest {
                revision: 3,
                physical: false,
            }),
        );
        let told = |recent: &Recent| {
            let mut told = Vec::new();
            let seen = recent.visit(&store, 3, store.compacted(), |change| {
                told.push((
                    change.version.mod_revision,
                    change.before.map(|before| before.mod_revision),
                ));
                ControlFlow::Continue(())
            });
            seen.map(|()| told)
        };
        assert_eq!(told(&recent), Ok(vec![(3, None), (4, Some(3))]));
        assert_eq!(told(&Recent::after(&store)), told(&recent));
    }
}
