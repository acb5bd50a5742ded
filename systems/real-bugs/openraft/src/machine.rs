//! The state machine. It is held in memory, and only its snapshots are durable.

use crate::{Types, disk};
use futures_util::{Stream, TryStreamExt};
use openraft::{
    EntryPayload, RaftSnapshotBuilder,
    alias::{LogIdOf, SnapshotMetaOf, SnapshotOf, StoredMembershipOf},
    storage::{EntryResponder, RaftStateMachine},
};
use serde::{Deserialize, Serialize};
use std::{
    collections::BTreeMap,
    fmt, io,
    sync::{Arc, Mutex},
};

const FILE: &str = "snapshot";

pub type Data = BTreeMap<String, String>;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Command {
    pub key: String,
    pub value: String,
    /// Whether the value is added to the key's list instead of replacing it.
    pub append: bool,
}

impl fmt::Display for Command {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "write {}", self.key)
    }
}

#[derive(Clone, Default, Serialize, Deserialize)]
pub struct State {
    pub meta: SnapshotMetaOf<Types>,
    pub data: Data,
}

impl State {
    pub fn into_snapshot(self) -> SnapshotOf<Types, Data> {
        SnapshotOf::<Types, Data> {
            meta: self.meta,
            snapshot: self.data,
        }
    }
}

#[derive(Clone)]
pub struct Machine {
    state: Arc<Mutex<State>>,
    saved: Arc<tokio::sync::Mutex<Option<State>>>,
}

impl Machine {
    pub fn open() -> io::Result<Self> {
        let bytes = disk::read(FILE)?;
        let saved: Option<State> = if bytes.is_empty() {
            None
        } else {
            Some(serde_json::from_slice(&bytes)?)
        };
        Ok(Self {
            state: Arc::new(Mutex::new(saved.clone().unwrap_or_default())),
            saved: Arc::new(saved.into()),
        })
    }

    pub fn get(&self, key: &str) -> Option<String> {
        self.state.lock().unwrap().data.get(key).cloned()
    }

    /// Saves a snapshot, unless a newer one was installed while it was being built.
    async fn save(&self, state: &State) -> io::Result<()> {
        let mut saved = self.saved.lock().await;
        if saved
            .as_ref()
            .is_none_or(|saved| saved.meta.last_log_id < state.meta.last_log_id)
        {
            let bytes = serde_json::to_vec(state)?;
            tokio::task::spawn_blocking(move || disk::replace(FILE, &bytes)).await??;
            *saved = Some(state.clone());
        }
        Ok(())
    }
}

impl RaftSnapshotBuilder<Types> for Machine {
    type SnapshotData = Data;

    async fn build_snapshot(&mut self) -> io::Result<SnapshotOf<Types, Data>> {
        let state = self.state.lock().unwrap().clone();
        self.save(&state).await?;
        println!("built a snapshot");
        Ok(state.into_snapshot())
    }
}

impl RaftStateMachine<Types> for Machine {
    type SnapshotData = Data;
    type SnapshotBuilder = Self;

    async fn applied_state(
        &mut self,
    ) -> io::Result<(Option<LogIdOf<Types>>, StoredMembershipOf<Types>)> {
        let state = self.state.lock().unwrap();
        Ok((state.meta.last_log_id, state.meta.last_membership.clone()))
    }

    async fn apply<S>(&mut self, mut entries: S) -> io::Result<()>
    where
        S: Stream<Item = io::Result<EntryResponder<Types>>> + Unpin + Send,
    {
        while let Some((entry, responder)) = entries.try_next().await? {
            let mut state = self.state.lock().unwrap();
            state.meta.last_log_id = Some(entry.log_id);
            match entry.payload {
                EntryPayload::Blank => {}
                EntryPayload::Normal(Command {
                    key,
                    value,
                    append: false,
                }) => drop(state.data.insert(key, value)),
                EntryPayload::Normal(Command { key, value, .. }) => {
                    state.data.entry(key).or_default().extend([&value, " "])
                }
                EntryPayload::Membership(members) => {
                    state.meta.last_membership =
                        StoredMembershipOf::<Types>::new(Some(entry.log_id), members);
                }
            }
            if let Some(responder) = responder {
                responder.send(());
            }
        }
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> Self {
        self.clone()
    }

    async fn install_snapshot(
        &mut self,
        meta: &SnapshotMetaOf<Types>,
        data: Data,
    ) -> io::Result<()> {
        let state = State {
            meta: meta.clone(),
            data,
        };
        self.save(&state).await?;
        *self.state.lock().unwrap() = state;
        println!("installed a snapshot");
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> io::Result<Option<SnapshotOf<Types, Data>>> {
        Ok(self.saved.lock().await.clone().map(State::into_snapshot))
    }
}
