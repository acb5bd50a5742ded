//! openraft's state machine: the in-memory MVCC store, with snapshots on disk.
//!
//! A snapshot is reported only after it is written to a temporary file, synced and renamed, and the
//! directory is synced. A restart loads the newest snapshot and applies the log after it.

use super::{
    SnapshotTransfers,
    applied_state::AppliedState,
    convert::{LogId, SnapshotMeta, meta_to_pb},
    effective_membership::MembershipReporter,
    large_snapshot::LargeSnapshot,
    progress::{Progress, ProgressNotifier},
    recent::RecentChanges,
    report::{report_members, report_slot},
    snapshot::{
        Content, CurrentSnapshot, DIR, bad_data, corrupt_file, encode_file, file_name, load_store,
        read_file,
    },
    types::{CommandReply, Types},
};
use crate::{Failpoint, Limit, bug::Bug};
use crate::{
    mvcc::{Store, apply_once},
    observe::Observer,
    pb::internal,
    slot::Slot,
    wal::sync_dir,
};
use bytes::Bytes;
use futures_util::{Stream, TryStreamExt};
use openraft::{
    EntryPayload, OptionalSend, RaftSnapshotBuilder, StoredMembership,
    storage::{EntryResponder, RaftStateMachine},
    type_config::alias::{SnapshotOf, StoredMembershipOf},
};
use prost::Message;
use squall_env::{Disk, Env, File, Mapped, OpenMode};
use std::{
    io,
    sync::{Arc, Mutex, MutexGuard},
    time::Duration,
};

/// The delay before retrying a snapshot write when the disk is full.
const SPACE_RETRY_INTERVAL: Duration = Duration::from_millis(200);

/// The number of store values to replace with slices of a memory-mapped snapshot file before
/// yielding to other tasks.
const VALUES_PER_BATCH: usize = 1024;

struct Shared<E: Env> {
    state: Mutex<AppliedState<E>>,
    progress: ProgressNotifier,
    members: ProgressNotifier,
    current: Mutex<Option<CurrentSnapshot<E>>>,
    /// The memory-mapped snapshot file that holds most of the store's values, if any.
    mapped: Mutex<Option<Mapped>>,
    /// The lock that serializes snapshot writes.
    writing: tokio::sync::Mutex<()>,
    disk: E::Disk,
    observer: Arc<dyn Observer>,
    /// The reporter of the membership that Raft uses, once Raft has started.
    effective: Mutex<Option<MembershipReporter<E>>>,
    transfers: SnapshotTransfers,
}

/// The state machine of one Raft group. Clones share the same state.
pub struct StateMachine<E: Env> {
    shared: Arc<Shared<E>>,
}

impl<E: Env> Clone for StateMachine<E> {
    fn clone(&self) -> Self {
        StateMachine {
            shared: self.shared.clone(),
        }
    }
}

impl<E: Env> StateMachine<E> {
    /// Loads the newest snapshot from disk, or starts with an empty store if there is none.
    pub(crate) async fn open(disk: E::Disk, observer: Arc<dyn Observer>) -> io::Result<Self> {
        disk.create_dir(DIR).await?;
        // The previous process may have crashed between a rename and its sync. Sync now, or the log
        // could be purged up to a snapshot that a power loss then removes.
        sync_dir::<E>(&disk, DIR).await?;
        let mut names: Vec<String> = disk
            .list(DIR)
            .await?
            .into_iter()
            .filter(|n| n.ends_with(".snap"))
            .collect();
        let newest = names.pop();
        let mut state = AppliedState::<E>::new(Store::default(), None, StoredMembership::default());
        let (mut current, mut mapped) = (None, None);
        if let Some(name) = newest {
            // A snapshot gets its name only once it is durable, so an invalid one is corrupt.
            let path = format!("{DIR}/{name}");
            let (bytes, mapping) = read_file::<E>(&disk, &path).await?;
            let (meta, store) = load_store::<E>(&bytes).map_err(|e| corrupt_file(&path, &e))?;
            mapping.iter().for_each(Mapped::release_pages);
            mapped = mapping;
            state = AppliedState::new(store, meta.last_log_id, meta.last_membership.clone());
            current = Some(CurrentSnapshot {
                meta,
                bytes: Content::Encoded(&bytes).in_memory::<E>(),
            });
        }
        let shared = Shared {
            state: Mutex::new(state),
            progress: ProgressNotifier::default(),
            members: ProgressNotifier::default(),
            current: Mutex::new(current),
            mapped: Mutex::new(mapped),
            writing: tokio::sync::Mutex::new(()),
            disk,
            observer,
            effective: Mutex::default(),
            transfers: SnapshotTransfers::default(),
        };
        Ok(StateMachine {
            shared: Arc::new(shared),
        })
    }

    /// Returns the transfers of this group's snapshots, which postpone new snapshots.
    pub(crate) fn transfers(&self) -> &SnapshotTransfers {
        &self.shared.transfers
    }

    /// Returns the observer of this group.
    pub(crate) fn observer(&self) -> &dyn Observer {
        &*self.shared.observer
    }

    /// Reports the state that was restored from disk to the observer.
    pub(crate) fn report_restored(&self) {
        let state = self.state();
        self.shared
            .observer
            .compacted(state.store.compacted().max(0).unsigned_abs());
        if let Some(id) = &state.last_applied {
            self.shared.observer.store_loaded(id.index, &state.store);
            self.shared
                .observer
                .restored(id.index, id.leader_id.term, state.store.running_hash());
            report_members::<E>(&*self.shared.observer, &state.membership);
        }
    }

    /// Sets the reporter that [`Self::report_effective_membership`] uses.
    pub(crate) fn set_membership_reporter(&self, reporter: MembershipReporter<E>) {
        *self.shared.effective.lock().expect("mutex poisoned") = Some(reporter);
    }

    /// Reports the membership that Raft uses to the observer, if it may have changed.
    pub(crate) fn report_effective_membership(&self) {
        let applied = self.state().membership.log_id().map(|id| id.index);
        if let Some(reporter) = &mut *self.shared.effective.lock().expect("mutex poisoned") {
            reporter.report(&*self.shared.observer, applied);
        }
    }

    /// Locks and returns the applied state.
    pub(crate) fn state(&self) -> MutexGuard<'_, AppliedState<E>> {
        self.shared.state.lock().expect("mutex poisoned")
    }

    /// Subscribes to applied entries. While the subscription exists, the leader sends this node
    /// commit index updates immediately.
    pub(crate) fn progress(&self) -> Progress {
        self.shared.progress.urgent()
    }

    /// Returns a subscription that is notified when more entries have been applied. Unlike
    /// [`Self::progress`], it lets the leader delay sending this node a new commit index.
    pub(crate) fn lazy_progress(&self) -> Progress {
        self.shared.progress.lazy()
    }

    /// Subscribes to applied membership changes.
    pub(crate) fn membership_changes(&self) -> Progress {
        self.shared.members.lazy()
    }

    /// Returns whether any task needs immediate commit index updates, that is, holds a subscription
    /// from [`Self::progress`].
    pub(crate) fn is_awaited(&self) -> bool {
        self.shared.progress.is_awaited()
    }

    /// Waits until the entry at `index` is applied on this node.
    pub(crate) async fn wait_applied(&self, index: u64, mut progress: Progress) {
        while self
            .state()
            .last_applied
            .as_ref()
            .is_none_or(|id| id.index < index)
        {
            if progress.changed().await.is_err() {
                // The state machine has stopped. Leave it to the caller's deadline.
                std::future::pending::<()>().await;
            }
        }
    }

    /// Returns the last log id of the durable snapshot, if there is one.
    pub(crate) fn durable_snapshot(&self) -> Option<LogId<E>> {
        self.shared
            .current
            .lock()
            .expect("mutex poisoned")
            .as_ref()
            .and_then(|current| current.meta.last_log_id)
    }

    /// Replaces the store's values with slices of a large snapshot's memory-mapped file, so that
    /// the operating system can reclaim their memory.
    async fn map_values_from_file(
        &self,
        meta: &SnapshotMeta<E>,
        large: &LargeSnapshot,
    ) -> io::Result<()> {
        let Some(mapped) = self.map_file(meta).await? else {
            return Ok(());
        };
        let mut values = large.values().peekable();
        while values.peek().is_some() {
            {
                let mut state = self.state();
                for (version, value, at) in values.by_ref().take(VALUES_PER_BATCH) {
                    state
                        .store
                        .relocate_value(version, value, mapped.bytes.slice(at));
                }
            }
            E::sleep(Duration::ZERO).await;
        }
        *self.shared.mapped.lock().expect("mutex poisoned") = Some(mapped);
        Ok(())
    }

    /// Maps a snapshot's file into memory. Returns `None` if the file is gone or the disk does not
    /// support mapping.
    async fn map_file(&self, meta: &SnapshotMeta<E>) -> io::Result<Option<Mapped>> {
        match self
            .shared
            .disk
            .open(
                &format!("{DIR}/{}", file_name::<E>(meta)),
                OpenMode::Existing,
            )
            .await
        {
            Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(None),
            file => file?.map().await,
        }
    }

    /// Writes a snapshot durably, makes it the current one, and deletes older ones.
    async fn publish(&self, meta: &SnapshotMeta<E>, content: Content<'_>) -> io::Result<()> {
        let _guard = self.shared.writing.lock().await;
        let disk = &self.shared.disk;
        let newer = |current: &Option<CurrentSnapshot<E>>| {
            current
                .as_ref()
                .is_some_and(|c| c.meta.last_log_id > meta.last_log_id)
        };
        if newer(&self.shared.current.lock().expect("mutex poisoned")) {
            return Ok(());
        }
        let name = file_name::<E>(meta);
        let (temporary, path) = (format!("{DIR}/{name}.tmp"), format!("{DIR}/{name}"));
        // Wait for space if the disk is full. The older snapshot and the log remain meanwhile.
        while let Err(e) = content.write_new::<E>(disk, &temporary).await {
            if e.kind() != io::ErrorKind::StorageFull || E::bug(Bug::FullDiskIsFatal) {
                return Err(e);
            }
            disk.remove(&temporary).await.or_else(|e| {
                if e.kind() == io::ErrorKind::NotFound {
                    Ok(())
                } else {
                    Err(e)
                }
            })?;
            E::sleep(SPACE_RETRY_INTERVAL).await;
        }
        if E::bug(Bug::OldSnapshotRemovedFirst) {
            self.remove_older_than(&name).await?;
        }
        E::failpoint(Failpoint::DuringSnapshotWrite).await?;
        disk.rename(&temporary, &path).await?;
        sync_dir::<E>(disk, DIR).await?;
        *self.shared.current.lock().expect("mutex poisoned") = Some(CurrentSnapshot {
            meta: meta.clone(),
            bytes: content.in_memory::<E>(),
        });
        self.remove_older_than(&name).await
    }

    /// Deletes the snapshot files that are older than the one with this name.
    async fn remove_older_than(&self, name: &str) -> io::Result<()> {
        let disk = &self.shared.disk;
        for old in disk
            .list(DIR)
            .await?
            .into_iter()
            .filter(|n| n.as_str() < name)
        {
            disk.remove(&format!("{DIR}/{old}")).await?;
        }
        Ok(())
    }
}

/// A point-in-time copy of the state, from which a snapshot is built.
pub struct SnapshotBuilder<E: Env> {
    machine: StateMachine<E>,
    meta: SnapshotMeta<E>,
    /// The store's contents as a protobuf snapshot message. The store itself is not cloned, because
    /// that would allocate once for each key.
    snapshot: internal::Snapshot,
}

impl<E: Env> RaftSnapshotBuilder<Types<E>> for SnapshotBuilder<E> {
    type SnapshotData = Bytes;

    async fn build_snapshot(&mut self) -> Result<SnapshotOf<Types<E>, Bytes>, io::Error> {
        if E::bug(Bug::AppliedAheadOfData) {
            let (machine, disk) = (&self.machine, &self.machine.shared.disk);
            self.meta =
                planted::read_meta_after_writing_data(machine, disk, &self.snapshot).await?;
        }
        if E::bug(Bug::SnapshotWithoutLeases) {
            self.snapshot.leases.clear();
        }
        if E::bug(Bug::SnapshotWithoutSessions) {
            planted::drop_cached_responses(&mut self.snapshot);
        }
        self.snapshot.meta = Some(meta_to_pb::<E>(&self.meta));
        let previous_file = self
            .machine
            .shared
            .mapped
            .lock()
            .expect("mutex poisoned")
            .clone();
        // If the previous snapshot was large, take this path too, so that its file is released.
        let bytes = if self.snapshot.encoded_len() > Limit::SNAPSHOT_MEMORY_BYTES.get::<E>()
            || previous_file.is_some()
        {
            let large =
                LargeSnapshot::new::<E>(std::mem::take(&mut self.snapshot), previous_file).await;
            self.machine
                .publish(&self.meta, Content::Large(&large))
                .await?;
            self.machine
                .map_values_from_file(&self.meta, &large)
                .await?;
            // openraft only uses the metadata of this result.
            Bytes::new()
        } else {
            let bytes = encode_file(&self.snapshot);
            self.machine
                .publish(&self.meta, Content::Encoded(&bytes))
                .await?;
            bytes
        };
        if let Some(id) = &self.meta.last_log_id {
            self.machine
                .shared
                .observer
                .snapshot_built(id.index, id.leader_id.term);
        }
        Ok(openraft::Snapshot {
            meta: self.meta.clone(),
            snapshot: bytes,
        })
    }
}

impl<E: Env> RaftStateMachine<Types<E>> for StateMachine<E> {
    type SnapshotData = Bytes;
    type SnapshotBuilder = SnapshotBuilder<E>;

    async fn applied_state(
        &mut self,
    ) -> Result<(Option<LogId<E>>, StoredMembershipOf<Types<E>>), io::Error> {
        let state = self.state();
        Ok((state.last_applied, state.membership.clone()))
    }

    async fn apply<S>(&mut self, mut entries: S) -> Result<(), io::Error>
    where
        S: Stream<Item = Result<EntryResponder<Types<E>>, io::Error>> + Unpin + OptionalSend,
    {
        let (mut first, mut chain) = (None, Vec::new());
        E::failpoint(Failpoint::BeforeApply).await?;
        while let Some((entry, responder)) = entries.try_next().await? {
            if let EntryPayload::Normal(command) = &entry.payload
                && command.is_compaction()
            {
                E::failpoint(Failpoint::DuringCompaction).await?;
            }
            let reply = {
                let mut state = self.state();
                let apply_twice =
                    E::bug(Bug::DivergedButReady) && planted::is_at_snapshot(self, &state);
                state.last_applied = Some(entry.log_id);
                state.store.fold(&entry.log_id.index.to_le_bytes());
                let reply = match entry.payload {
                    EntryPayload::Blank => CommandReply(None),
                    EntryPayload::Membership(membership) => {
                        state.membership = StoredMembership::new(Some(entry.log_id), membership);
                        report_members::<E>(&*self.shared.observer, &state.membership);
                        self.shared.members.notify();
                        CommandReply(None)
                    }
                    EntryPayload::Normal(command) => {
                        let command = internal::Command::decode(command.0).map_err(bad_data)?;
                        let term = entry.log_id.leader_id.term;
                        if apply_twice {
                            planted::apply_extra_time(&mut state, &command, term);
                        }
                        let AppliedState { store, recent, .. } = &mut *state;
                        let (before, floor, slots) =
                            (store.revision(), store.compacted(), store.slot_changes());
                        let applied = apply_once::<E>(store, &command, term);
                        let applied =
                            applied.ok_or_else(|| bad_data("the log contains an empty command"))?;
                        if store.slot_changes() != slots
                            && let Some(internal::command::Request::SlotStep(step)) =
                                &command.request
                        {
                            // An imported slot has changes older than the cached ones, so reset the
                            // cache.
                            *recent = RecentChanges::after(store);
                            report_slot(&*self.shared.observer, store, Slot(step.slot as u16));
                        } else if applied.revision > before {
                            recent.record::<E>(store, applied.revision);
                        }
                        if store.compacted() > floor {
                            self.shared
                                .observer
                                .compacted(store.compacted().unsigned_abs());
                        }
                        CommandReply(Some(applied))
                    }
                };
                first.get_or_insert(entry.log_id.index);
                chain.push(state.store.running_hash());
                self.shared
                    .observer
                    .store_applied(entry.log_id.index, &state.store);
                reply
            };
            if let Some(responder) = responder {
                responder.send(reply);
            }
        }
        if let Some(first) = first {
            self.shared.observer.applied(first, &chain);
            self.report_effective_membership();
            self.shared.progress.notify();
        }
        Ok(())
    }

    async fn try_create_snapshot_builder(&mut self, force: bool) -> Option<SnapshotBuilder<E>> {
        if !self.transfers().admit_snapshot() && !force {
            return None;
        }
        Some(self.get_snapshot_builder().await)
    }

    async fn get_snapshot_builder(&mut self) -> SnapshotBuilder<E> {
        let state = self.state();
        SnapshotBuilder {
            machine: self.clone(),
            meta: state.meta(),
            snapshot: state.store.to_snapshot(),
        }
    }

    async fn install_snapshot(
        &mut self,
        meta: &SnapshotMeta<E>,
        snapshot: Bytes,
    ) -> Result<(), io::Error> {
        let (_, mut store) = load_store::<E>(&snapshot)?;
        E::failpoint(Failpoint::DuringSnapshotInstall).await?;
        self.publish(meta, Content::Encoded(&snapshot)).await?;
        if snapshot.len() > Limit::SNAPSHOT_MEMORY_BYTES.get::<E>()
            && let Some(mapped) = self.map_file(meta).await?
        {
            store = load_store::<E>(&mapped.bytes)?.1;
            mapped.release_pages();
            *self.shared.mapped.lock().expect("mutex poisoned") = Some(mapped);
        }
        if E::bug(Bug::ShardEpochFromSnapshot) {
            store.overwrite_epochs(meta.last_log_id.map_or(0, |id| id.index));
        }
        let chain = store.running_hash();
        if let Some(id) = &meta.last_log_id {
            self.shared.observer.store_loaded(id.index, &store);
        }
        let membership = if E::bug(Bug::SnapshotKeepsMembers) {
            self.state().membership.clone()
        } else {
            meta.last_membership.clone()
        };
        {
            let mut state = self.state();
            let installed = AppliedState::new(store, meta.last_log_id, membership.clone());
            let replaced = std::mem::replace(&mut *state, installed);
            if E::bug(Bug::WatchSkipsSnapshot) {
                state.recent = replaced.recent;
            }
        }
        self.shared.progress.notify();
        self.shared.members.notify();
        if let Some(id) = &meta.last_log_id {
            self.shared
                .observer
                .snapshot_installed(id.index, id.leader_id.term, chain);
        }
        report_members::<E>(&*self.shared.observer, &membership);
        self.report_effective_membership();
        Ok(())
    }

    async fn get_current_snapshot(
        &mut self,
    ) -> Result<Option<SnapshotOf<Types<E>, Bytes>>, io::Error> {
        let current = || {
            self.shared
                .current
                .lock()
                .expect("mutex poisoned")
                .as_ref()
                .map(CurrentSnapshot::parts)
        };
        match current() {
            None => Ok(None),
            Some((meta, Some(snapshot))) => Ok(Some(openraft::Snapshot { meta, snapshot })),
            Some((_, None)) => {
                // Hold the lock so that a newer snapshot cannot delete the file during the read.
                let _guard = self.shared.writing.lock().await;
                let Some((meta, _)) = current() else {
                    return Ok(None);
                };
                let (snapshot, _) = read_file::<E>(
                    &self.shared.disk,
                    &format!("{DIR}/{}", file_name::<E>(&meta)),
                )
                .await?;
                Ok(Some(openraft::Snapshot { meta, snapshot }))
            }
        }
    }
}

/// The faulty code of the planted bugs in this file. None of it runs unless its bug is enabled.
mod planted {
    use super::StateMachine;
    use crate::{
        mvcc::apply_once,
        pb::internal,
        raft::{
            applied_state::AppliedState,
            convert::SnapshotMeta,
            snapshot::{self, encode_file},
        },
    };
    use squall_env::{Disk, Env, File as _, OpenMode};
    use std::io;

    /// Implements the planted bug `applied-ahead-of-data`: writes a snapshot's data, and only then
    /// reads the applied index, which may have advanced meanwhile.
    pub(super) async fn read_meta_after_writing_data<E: Env>(
        machine: &StateMachine<E>,
        disk: &E::Disk,
        data: &internal::Snapshot,
    ) -> io::Result<SnapshotMeta<E>> {
        let path = format!("{}/data.tmp", snapshot::DIR);
        let file = disk.open(&path, OpenMode::OrCreate).await?;
        file.truncate(0).await?;
        file.append(encode_file(data).to_vec()).await?;
        file.sync_data().await?;
        Ok(machine.state().meta())
    }

    /// Implements the planted bug `snapshot-without-sessions`: removes the cached responses of all
    /// client sessions from a snapshot.
    pub(super) fn drop_cached_responses(snapshot: &mut internal::Snapshot) {
        for session in &mut snapshot.sessions {
            session.answers.clear();
        }
    }

    /// Returns whether nothing has been applied since `state` was loaded from the durable snapshot.
    pub(super) fn is_at_snapshot<E: Env>(
        machine: &StateMachine<E>,
        state: &AppliedState<E>,
    ) -> bool {
        state.recent.is_empty() && machine.durable_snapshot() == state.last_applied
    }

    /// Implements the planted bug `diverged-but-ready`: applies a command one extra time, before
    /// the caller applies it normally.
    pub(super) fn apply_extra_time<E: Env>(
        state: &mut AppliedState<E>,
        command: &internal::Command,
        term: u64,
    ) {
        if let Some(applied) = apply_once::<E>(&mut state.store, command, term) {
            state.recent.record::<E>(&state.store, applied.revision);
        }
    }
}
