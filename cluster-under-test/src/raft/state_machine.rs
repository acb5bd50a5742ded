//! openraft's state machine: the MVCC store in memory, its snapshots on the disk.
//!
//! A snapshot is written to a temporary file, synced, renamed, and the directory synced, before
//! anybody is told of it. After a restart the newest good one is loaded and the log re-applied.

use super::{
    applying::Applying,
    convert::{LogId, SnapshotMeta, meta_to},
    long::Long,
    progress::{Progress, Progressing},
    recent::Recent,
    snapshot::{
        Content, CurrentSnapshot, DIR, KEPT_MAX, bad_data, file_name, opened, read_whole, seal,
        spoilt,
    },
    tell::{tell_members, tell_slot},
    types::{CommandReply, Types},
};
use crate::{Bug, Failpoint};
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

/// The pause before space is looked for again.
const WAIT_FOR_SPACE: Duration = Duration::from_millis(200);

/// So many values are looked up before others have their turn.
const VALUES_AT_ONCE: usize = 1024;

struct Shared<E: Env> {
    applying: Mutex<Applying<E>>,
    progress: Progressing,
    members: Progressing,
    current: Mutex<Option<CurrentSnapshot<E>>>,
    /// The file that most values are in, if they are in one.
    mapped: Mutex<Option<Mapped>>,
    /// One snapshot is written at a time.
    writing: tokio::sync::Mutex<()>,
    disk: E::Disk,
    observer: Arc<dyn Observer>,
}

/// The state machine of one node. Clones share it.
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
    /// Loads the newest good snapshot of the disk; an empty state without one.
    pub(crate) async fn open(disk: E::Disk, observer: Arc<dyn Observer>) -> io::Result<Self> {
        disk.create_dir(DIR).await?;
        // The process before may have died between a rename and its sync: nothing that is only in the
        // cache may be trusted, or the log would be purged behind a snapshot that a power loss takes away.
        sync_dir::<E>(&disk, DIR).await?;
        let mut names: Vec<String> = disk
            .list(DIR)
            .await?
            .into_iter()
            .filter(|n| n.ends_with(".snap"))
            .collect();
        let newest = names.pop();
        let mut applying = Applying::<E>::at(Store::default(), None, StoredMembership::default());
        let (mut current, mut mapped) = (None, None);
        if let Some(name) = newest {
            // A snapshot has its name only once it is durable and whole: a bad one is corruption.
            let path = format!("{DIR}/{name}");
            let (bytes, is_mapped) = read_whole::<E>(&disk, &path).await?;
            let (meta, store) = opened::<E>(&bytes).map_err(|e| spoilt(&path, &e))?;
            is_mapped.iter().for_each(Mapped::give_back);
            mapped = is_mapped;
            applying = Applying::at(store, meta.last_log_id, meta.last_membership.clone());
            current = Some(CurrentSnapshot {
                meta,
                bytes: Content::Whole(&bytes).kept(),
            });
        }
        let shared = Shared {
            applying: Mutex::new(applying),
            progress: Progressing::default(),
            members: Progressing::default(),
            current: Mutex::new(current),
            mapped: Mutex::new(mapped),
            writing: tokio::sync::Mutex::new(()),
            disk,
            observer,
        };
        Ok(StateMachine {
            shared: Arc::new(shared),
        })
    }

    /// Tells what state was found on the disk.
    pub(crate) fn tell_restored(&self) {
        let applying = self.applying();
        self.shared
            .observer
            .compacted(applying.store.compacted().max(0).unsigned_abs());
        if let Some(id) = &applying.last_applied {
            self.shared
                .observer
                .restored(id.index, id.leader_id.term, applying.store.chain());
            tell_members::<E>(&*self.shared.observer, &applying.membership);
        }
    }

    /// The state, as applied so far.
    pub(crate) fn applying(&self) -> MutexGuard<'_, Applying<E>> {
        self.shared
            .applying
            .lock()
            .expect("applying does not panic")
    }

    /// Changes whenever more was applied. As long as somebody has it, the leader tells this node at once what is committed.
    pub(crate) fn progress(&self) -> Progress {
        self.shared.progress.awaited()
    }

    /// The same, for whoever may be told a little later.
    pub(crate) fn progress_at_leisure(&self) -> Progress {
        self.shared.progress.at_leisure()
    }

    /// The same, of who is a member.
    pub(crate) fn changes_of_members(&self) -> Progress {
        self.shared.members.at_leisure()
    }

    /// Whether somebody waits for what is applied here.
    pub(crate) fn is_awaited(&self) -> bool {
        self.shared.progress.is_awaited()
    }

    /// Waits until everything up to a log index is applied here.
    pub(crate) async fn applied(&self, index: u64, mut progress: Progress) {
        while self
            .applying()
            .last_applied
            .as_ref()
            .is_none_or(|id| id.index < index)
        {
            if progress.changed().await.is_err() {
                // Nothing is applied any more: whoever waits has a deadline.
                std::future::pending::<()>().await;
            }
        }
    }

    /// Where the snapshot ends that is on the disk, if there is one.
    pub(crate) fn durable_snapshot(&self) -> Option<LogId<E>> {
        self.shared
            .current
            .lock()
            .expect("no panic under this lock")
            .as_ref()
            .and_then(|current| current.meta.last_log_id)
    }

    /// From now on the values that a long snapshot holds are looked up in its file: that is memory which the system can take back.
    async fn lean_on(&self, meta: &SnapshotMeta<E>, long: &Long) -> io::Result<()> {
        let Some(mapped) = self.mapped(meta).await? else {
            return Ok(());
        };
        let mut values = long.values().peekable();
        while values.peek().is_some() {
            {
                let mut applying = self.applying();
                for (version, value, at) in values.by_ref().take(VALUES_AT_ONCE) {
                    applying
                        .store
                        .replace(version, value, mapped.bytes.slice(at));
                }
            }
            E::sleep(Duration::ZERO).await;
        }
        *self.shared.mapped.lock().expect("no panic under this lock") = Some(mapped);
        Ok(())
    }

    /// The file of a snapshot as memory, if it is there still and the machine has that.
    async fn mapped(&self, meta: &SnapshotMeta<E>) -> io::Result<Option<Mapped>> {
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

    /// Makes a snapshot durable, then the current one, then deletes older ones.
    async fn publish(&self, meta: &SnapshotMeta<E>, content: Content<'_>) -> io::Result<()> {
        let _one_at_a_time = self.shared.writing.lock().await;
        let disk = &self.shared.disk;
        let newer = |current: &Option<CurrentSnapshot<E>>| {
            current
                .as_ref()
                .is_some_and(|c| c.meta.last_log_id > meta.last_log_id)
        };
        if newer(
            &self
                .shared
                .current
                .lock()
                .expect("no panic under this lock"),
        ) {
            return Ok(());
        }
        let name = file_name::<E>(meta);
        let (temporary, path) = (format!("{DIR}/{name}.tmp"), format!("{DIR}/{name}"));
        // What is not durable yet can wait for space; what it would have let go stays.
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
            E::sleep(WAIT_FOR_SPACE).await;
        }
        E::failpoint(Failpoint::DuringSnapshotWrite).await?;
        disk.rename(&temporary, &path).await?;
        sync_dir::<E>(disk, DIR).await?;
        *self
            .shared
            .current
            .lock()
            .expect("no panic under this lock") = Some(CurrentSnapshot {
            meta: meta.clone(),
            bytes: content.kept(),
        });
        for old in disk
            .list(DIR)
            .await?
            .into_iter()
            .filter(|n| n.as_str() < name.as_str())
        {
            disk.remove(&format!("{DIR}/{old}")).await?;
        }
        Ok(())
    }
}

/// A frozen view of the state, on its way into a snapshot.
pub struct SnapshotBuilder<E: Env> {
    machine: StateMachine<E>,
    meta: SnapshotMeta<E>,
    /// Not a copy of the store: that would be an allocation for each key.
    snapshot: internal::Snapshot,
}

impl<E: Env> SnapshotBuilder<E> {
    /// A planted bug: the data goes to the disk as it was, then the applied index is looked up, as it is now.
    async fn write_data_first(&mut self) -> io::Result<()> {
        let file = self
            .machine
            .shared
            .disk
            .open(&format!("{DIR}/data.tmp"), OpenMode::OrCreate)
            .await?;
        file.truncate(0).await?;
        file.append(seal(&self.snapshot).to_vec()).await?;
        file.sync_data().await?;
        self.meta = self.machine.applying().meta();
        Ok(())
    }
}

impl<E: Env> RaftSnapshotBuilder<Types<E>> for SnapshotBuilder<E> {
    type SnapshotData = Bytes;

    async fn build_snapshot(&mut self) -> Result<SnapshotOf<Types<E>, Bytes>, io::Error> {
        if E::bug(Bug::AppliedAheadOfData) {
            self.write_data_first().await?;
        }
        if E::bug(Bug::SnapshotWithoutLeases) {
            self.snapshot.leases.clear();
        }
        if E::bug(Bug::SnapshotWithoutSessions) {
            self.snapshot
                .sessions
                .iter_mut()
                .for_each(|session| session.answers.clear());
        }
        self.snapshot.meta = Some(meta_to::<E>(&self.meta));
        let older = self
            .machine
            .shared
            .mapped
            .lock()
            .expect("no panic under this lock")
            .clone();
        // What was long and no longer is must let go of its file, too.
        let bytes = if self.snapshot.encoded_len() > KEPT_MAX || older.is_some() {
            let long = Long::new::<E>(std::mem::take(&mut self.snapshot), older).await;
            self.machine
                .publish(&self.meta, Content::Long(&long))
                .await?;
            self.machine.lean_on(&self.meta, &long).await?;
            // openraft wants to know what it is of, and nothing else.
            Bytes::new()
        } else {
            let bytes = seal(&self.snapshot);
            self.machine
                .publish(&self.meta, Content::Whole(&bytes))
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
        let applying = self.applying();
        Ok((applying.last_applied, applying.membership.clone()))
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
                let mut applying = self.applying();
                let is_first = E::bug(Bug::DivergedButReady)
                    && applying.recent.is_new()
                    && self.durable_snapshot() == applying.last_applied;
                applying.last_applied = Some(entry.log_id);
                applying.store.fold(&entry.log_id.index.to_le_bytes());
                let reply = match entry.payload {
                    EntryPayload::Blank => CommandReply(None),
                    EntryPayload::Membership(membership) => {
                        applying.membership = StoredMembership::new(Some(entry.log_id), membership);
                        tell_members::<E>(&*self.shared.observer, &applying.membership);
                        self.shared.members.tell();
                        CommandReply(None)
                    }
                    EntryPayload::Normal(command) => {
                        let command = internal::Command::decode(command.0).map_err(bad_data)?;
                        let Applying { store, recent, .. } = &mut *applying;
                        if is_first {
                            let again =
                                apply_once::<E>(store, &command, entry.log_id.leader_id.term);
                            again
                                .into_iter()
                                .for_each(|applied| recent.take_in(store, applied.revision));
                        }
                        let (before, floor, slots) =
                            (store.revision(), store.compacted(), store.slot_changes());
                        let applied = apply_once::<E>(store, &command, entry.log_id.leader_id.term);
                        let applied =
                            applied.ok_or_else(|| bad_data("an empty command in the log"))?;
                        if store.slot_changes() != slots
                            && let Some(internal::command::Request::SlotStep(step)) =
                                &command.request
                        {
                            // What came with a slot is older than what was changed here last.
                            *recent = Recent::after(store);
                            tell_slot(&*self.shared.observer, store, Slot(step.slot as u16));
                        } else if applied.revision > before {
                            recent.take_in(store, applied.revision);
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
                chain.push(applying.store.chain());
                reply
            };
            if let Some(responder) = responder {
                responder.send(reply);
            }
        }
        if let Some(first) = first {
            self.shared.observer.applied(first, &chain);
            self.shared.progress.tell();
        }
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> SnapshotBuilder<E> {
        let applying = self.applying();
        SnapshotBuilder {
            machine: self.clone(),
            meta: applying.meta(),
            snapshot: applying.store.to_snapshot(),
        }
    }

    async fn install_snapshot(
        &mut self,
        meta: &SnapshotMeta<E>,
        snapshot: Bytes,
    ) -> Result<(), io::Error> {
        let (_, mut store) = opened::<E>(&snapshot)?;
        E::failpoint(Failpoint::DuringSnapshotInstall).await?;
        self.publish(meta, Content::Whole(&snapshot)).await?;
        if snapshot.len() > KEPT_MAX
            && let Some(mapped) = self.mapped(meta).await?
        {
            store = opened::<E>(&mapped.bytes)?.1;
            mapped.give_back();
            *self.shared.mapped.lock().expect("no panic under this lock") = Some(mapped);
        }
        if E::bug(Bug::ShardEpochFromSnapshot) {
            store.take_for_epochs(meta.last_log_id.map_or(0, |id| id.index));
        }
        let chain = store.chain();
        {
            let mut applying = self.applying();
            *applying = Applying::at(store, meta.last_log_id, meta.last_membership.clone());
        }
        self.shared.progress.tell();
        self.shared.members.tell();
        if let Some(id) = &meta.last_log_id {
            self.shared
                .observer
                .snapshot_installed(id.index, id.leader_id.term, chain);
        }
        tell_members::<E>(&*self.shared.observer, &meta.last_membership);
        Ok(())
    }

    async fn get_current_snapshot(
        &mut self,
    ) -> Result<Option<SnapshotOf<Types<E>, Bytes>>, io::Error> {
        let current = || {
            self.shared
                .current
                .lock()
                .expect("no panic under this lock")
                .as_ref()
                .map(CurrentSnapshot::parts)
        };
        match current() {
            None => Ok(None),
            Some((meta, Some(snapshot))) => Ok(Some(openraft::Snapshot { meta, snapshot })),
            Some((_, None)) => {
                // Nobody takes its file away meanwhile.
                let _one_at_a_time = self.shared.writing.lock().await;
                let Some((meta, _)) = current() else {
                    return Ok(None);
                };
                let (snapshot, _) = read_whole::<E>(
                    &self.shared.disk,
                    &format!("{DIR}/{}", file_name::<E>(&meta)),
                )
                .await?;
                Ok(Some(openraft::Snapshot { meta, snapshot }))
            }
        }
    }
}
