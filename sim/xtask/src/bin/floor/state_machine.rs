//! A map in memory as openraft's state machine. A snapshot is a copy of the map.

use crate::types::{Put, Types};
use futures_util::{Stream, TryStreamExt as _};
use openraft::{
    EntryPayload, RaftSnapshotBuilder, Snapshot,
    alias::{LogIdOf, SnapshotMetaOf, SnapshotOf, StoredMembershipOf},
    storage::{EntryResponder, RaftStateMachine},
};
use std::{
    collections::BTreeMap,
    io,
    sync::{Arc, Mutex, MutexGuard},
};

/// The replicated data.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Data {
    pub values: BTreeMap<String, Version>,
    /// The number of puts that have been applied.
    pub puts: u64,
}

/// A value, and the log index of the put that wrote it.
#[derive(Clone, Debug, PartialEq)]
pub struct Version {
    pub index: u64,
    pub value: String,
}

#[derive(Default)]
pub struct State {
    pub data: Data,
    applied: SnapshotMetaOf<Types>,
    snapshot: Option<SnapshotOf<Types, Data>>,
}

impl State {
    fn take_snapshot(&mut self) -> SnapshotOf<Types, Data> {
        let snapshot = Snapshot {
            meta: self.applied.clone(),
            snapshot: self.data.clone(),
        };
        self.snapshot.insert(snapshot).clone()
    }
}

/// The state machine of one node. Clones share it.
#[derive(Clone, Default)]
pub struct StateMachine(Arc<Mutex<State>>);

impl StateMachine {
    pub fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().expect("mutex poisoned")
    }
}

impl RaftSnapshotBuilder<Types> for StateMachine {
    type SnapshotData = Data;

    async fn build_snapshot(&mut self) -> io::Result<SnapshotOf<Types, Data>> {
        Ok(self.state().take_snapshot())
    }
}

impl RaftStateMachine<Types> for StateMachine {
    type SnapshotData = Data;
    type SnapshotBuilder = StateMachine;

    async fn applied_state(
        &mut self,
    ) -> io::Result<(Option<LogIdOf<Types>>, StoredMembershipOf<Types>)> {
        let applied = self.state().applied.clone();
        Ok((applied.last_log_id, applied.last_membership))
    }

    async fn apply<S>(&mut self, mut entries: S) -> io::Result<()>
    where
        S: Stream<Item = io::Result<EntryResponder<Types>>> + Unpin + Send,
    {
        while let Some((entry, responder)) = entries.try_next().await? {
            let State { data, applied, .. } = &mut *self.state();
            applied.last_log_id = Some(entry.log_id);
            match entry.payload {
                EntryPayload::Normal(Put { key, value }) => {
                    let index = entry.log_id.index;
                    data.values.insert(key, Version { index, value });
                    data.puts += 1;
                }
                EntryPayload::Membership(membership) => {
                    applied.last_membership =
                        StoredMembershipOf::<Types>::new(applied.last_log_id, membership);
                }
                EntryPayload::Blank => {}
            }
            if let Some(responder) = responder {
                responder.send(());
            }
        }
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> StateMachine {
        self.clone()
    }

    async fn install_snapshot(
        &mut self,
        meta: &SnapshotMetaOf<Types>,
        data: Data,
    ) -> io::Result<()> {
        let mut state = self.state();
        state.applied = meta.clone();
        state.data = data;
        state.take_snapshot();
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> io::Result<Option<SnapshotOf<Types, Data>>> {
        Ok(self.state().snapshot.clone())
    }
}
