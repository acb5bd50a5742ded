//! The simulated disk: a page cache over 512-byte sectors, with POSIX durability.
//!
//! ```text
//! write ─► current contents ── sync_data ─► durable contents
//!            │ unsynced sectors keep their old contents, in layers between syncs and truncations
//!            └─ power loss: each such sector is independently kept, lost or torn
//! create / rename / remove ─► current names ── sync_dir ─► durable names
//!                               └─ power loss: some of the unsynced changes are kept, mostly a prefix
//! ```
//!
//! Killing a process loses no data, because the kernel keeps its page cache. Syncs are served in
//! order, each with a random latency from the disk's profile. Reads take no time, and only
//! a fault reveals whether they need the device (see [`cache`]). Old changes become durable without a
//! sync (see [`writeback`]).
//!
//! **Architecture Invariant:** a power loss never changes data that a completed `sync_data`
//! covered, except after a fault: a failed sync, a misdirected write (see [`inode`]) or corruption.
//!
//! Each truncation and each batch of writes leaves a layer of previous contents. A failed sync
//! leaves *ghost* sectors in the cache, marked clean, and its changes of length *uncommitted*. The
//! *misplaced* and *stray* sectors of a misdirected write become visible once the cache is lost.

mod blocking;
mod cache;
mod describe;
mod dir;
mod handle;
mod image;
mod injected_errors;
mod inode;
mod layers;
mod loss_report;
mod names;
mod posix;
mod power_loss;
mod read_only;
mod sync_errors;
mod tree;
mod volume;
mod what_if;
mod writeback;

pub use dir::SimDir;
pub use handle::{BlockingSync, SimDisk, SimFile};
pub use image::{FileContents, FileImage, FileView};
pub(crate) use inode::LossChooser;
pub use layers::{Adoption, FIRST_ADOPTED_ID, LayerLookup, adopted_id};
pub use posix::FileStatus;
pub use volume::Volume;
pub(crate) use what_if::SaferDisks;

use crate::queue::{Key, Queue, TimerEvent};
use inode::{Coverage, Inode, Undo};
use names::{Names, matches_pattern};
use squall_effect::{Damage, DiskAccess, DiskChange, Errno, Probability};
use squall_env::WallTime;
use squall_history::{LostOperation, SeededStream, SimTime, stream};
use std::{
    any::Any,
    collections::{BTreeMap, BTreeSet, VecDeque},
    io,
    ops::Range,
    sync::Arc,
    task::Waker,
    time::Duration,
};
use sync_errors::{ErrorCursor, SyncError};
use tree::Node;

/// The size of a disk sector in bytes. A power loss keeps, loses or tears each unsynced sector
/// independently.
pub const SECTOR: usize = 512;

/// The size in bytes of a page of the cache, and of a block of the file system.
const BLOCK: usize = 4096;

/// The bytes that a sync of a whole file covers.
const WHOLE_FILE: Range<usize> = 0..usize::MAX;

/// The time between two writebacks, like Linux's `dirty_writeback_centisecs`.
const WRITEBACK_INTERVAL: Duration = Duration::from_secs(5);

/// The hidden directory of a disk that holds the changes to a node's root.
pub const ROOT_LAYER: &str = ".squall-root";

/// The hidden directory that holds further volumes, if the disk's root is itself mounted.
pub const VOLUMES_DIR: &str = ".squall-volumes";

/// Returns whether a path on a disk is in [`ROOT_LAYER`].
pub fn is_in_root_layer(path: &str) -> bool {
    path.strip_prefix(ROOT_LAYER)
        .is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// Guarantees that a disk gives beyond those of POSIX. The default is none.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DiskGuarantees {
    /// If true, a power loss keeps or loses each sector as a whole. A write of several sectors can
    /// still be torn between them.
    pub atomic_sectors: bool,
    /// If true, metadata is journaled as on ext4. Creations, renames and removals survive in order.
    /// A sync of a directory makes them all durable, and a sync of a file those that preceded the
    /// last change to its own metadata.
    pub journaled_names: bool,
}

impl DiskGuarantees {
    /// Returns whether the disk follows the ext4 model, which leaves out what only other file systems
    /// do.
    fn is_ext4(self) -> bool {
        self.atomic_sectors && self.journaled_names
    }
}

/// The permissions and modification time of a file or directory. They are durable at once.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FileAttributes {
    /// The permission bits, and any file type bits that the process has set.
    pub mode: u32,
    /// The time of the last modification.
    pub modified: WallTime,
}

/// The behaviour of a healthy disk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DiskProfile {
    /// The shortest time that a sync takes.
    pub sync_min: Duration,
    /// The longest time that a sync takes.
    pub sync_max: Duration,
}

enum SyncTarget {
    File {
        inode: u64,
        coverage: Coverage,
        /// The number of the last change to the directory tree that a journal would commit.
        upto: u64,
    },
    /// A sync of the directory `dir`. `upto` is the sequence number of the last change to the
    /// directory tree that the sync covers.
    Dir { dir: u64, upto: u64 },
}

impl SyncTarget {
    /// Returns the number of the last change to names that the sync commits, if they are journaled.
    fn journal_position(&self) -> u64 {
        let (SyncTarget::File { upto, .. } | SyncTarget::Dir { upto, .. }) = self;
        *upto
    }
}

struct PendingSync {
    target: SyncTarget,
    /// The number of changes to the directory tree when the sync was requested.
    name_changes: u64,
    waker: Option<Waker>,
    done: bool,
    /// The fault that makes the sync fail, and its error.
    failure: Option<(DiskChange, Errno)>,
    /// The time at which the sync was requested. The device starts the sync at `started_at`, once
    /// earlier syncs have completed.
    requested_at: SimTime,
    started_at: SimTime,
    /// The sync's latency on a healthy disk. Each fault in `extra_latencies` adds to it.
    base_latency: Duration,
    extra_latencies: Vec<(DiskChange, Duration)>,
    /// The sync's completion event in the event queue.
    completion: Option<Key>,
}

impl PendingSync {
    fn max_duration(&self) -> Duration {
        self.base_latency
            + self
                .extra_latencies
                .iter()
                .map(|(_, by)| *by)
                .sum::<Duration>()
    }
}

/// A blocking sync in flight. The simulated process keeps running during the sync, so its later
/// changes to the disk are recorded here, to be undone if it dies before the sync completes.
struct Blocking {
    ticket: u64,
    /// The number of changes to the directory tree at the time when the process continued past this
    /// sync. `next_ticket` is the disk's next sync ticket at that time.
    changes: u64,
    next_ticket: u64,
    /// The undo records of later changes to files, oldest first.
    undo: Vec<(u64, Undo)>,
}

/// The place from which a file or directory comes. Only the caller interprets it.
pub type AnyOrigin = Arc<dyn Any + Send + Sync>;

/// The state of a file or directory that comes from elsewhere. See [`layers`].
#[derive(Clone)]
struct Adopted {
    origin: AnyOrigin,
    /// The length of a file whose contents have not been copied yet.
    missing_len: Option<u64>,
    /// The names in a directory for which its origin no longer counts.
    taken: BTreeSet<String>,
}

/// A host's disk, and the page cache in front of it.
pub(crate) struct DiskState {
    pub(crate) profile: DiskProfile,
    rng: SeededStream,
    /// The disk's active faults. They draw random numbers from `fault_rng`, so that they do not
    /// change the sequence of normal latencies.
    faults: Vec<DiskChange>,
    fault_rng: SeededStream,
    /// The faults that have affected an operation since they were last added.
    pub(crate) met_faults: Vec<DiskChange>,
    /// The number of bytes that can still be allocated. Only used while a fault limits the space.
    free: u64,
    /// True if files take space in whole blocks, rather than byte by byte.
    allocates_blocks: bool,
    /// The error that follows a write which a fault has cut short.
    next_write_error: Option<injected_errors::Injected>,
    /// The blocks of files that have been read or written since reads began to fail.
    cached: BTreeSet<(u64, usize)>,
    read_only: Option<read_only::ReadOnly>,
    pub(crate) remount_limits: read_only::RemountLimits,
    /// True if an allocation has failed since the host's last boot.
    pub(crate) ran_out_of_space: bool,
    /// True if the disk has been replaced with an empty one.
    pub(crate) wiped: bool,
    /// True once a process has written to a file or changed its length.
    pub(crate) was_written: bool,
    inodes: BTreeMap<u64, Inode>,
    /// The inodes that may have changes which are not durable.
    dirty: BTreeSet<u64>,
    /// The time of the current operation.
    now: SimTime,
    next_writeback: SimTime,
    names: Names,
    guarantees: DiskGuarantees,
    safer: SaferDisks,
    /// True once `safer` may have made a difference.
    pub(crate) has_lost_power: bool,
    /// The permissions and times that a process has set.
    attributes: BTreeMap<Node, FileAttributes>,
    change_times: BTreeMap<Node, WallTime>,
    access_times: BTreeMap<Node, WallTime>,
    /// The targets of the files that are symbolic links.
    link_targets: BTreeMap<Node, String>,
    adopted: BTreeMap<Node, Adopted>,
    /// The ids of the users and the groups of files.
    owners: BTreeMap<Node, [u32; 2]>,
    default_owner: [u32; 2],
    has_disposable_root: bool,
    blocking: VecDeque<Blocking>,
    next_inode: u64,
    free_at: SimTime,
    syncs: BTreeMap<u64, Box<PendingSync>>,
    next_ticket: u64,
    /// The value of `next_ticket` when the host's latest process started.
    first_ticket_of_process: u64,
    /// The ticket (id) of the latest sync that completed, or 0 if none has.
    last_completed: u64,
    /// The time at which the latest successful sync completed.
    last_sync: Option<SimTime>,
    /// The operations that power losses have undone.
    pub(crate) lost_operations: Vec<LostOperation>,
}

impl DiskState {
    /// Returns the random streams for the disk of `host`: one for latencies and power losses, and
    /// one for faults.
    pub(crate) fn rngs(seed: u64, host: &str) -> [SeededStream; 2] {
        ["disk", "slow disk"].map(|label| stream(seed, &format!("{label} {host}")))
    }

    /// Replaces the disk's random streams.
    pub(crate) fn reseed(&mut self, rng: [SeededStream; 2]) {
        [self.rng, self.fault_rng] = rng;
    }

    pub(crate) fn new(profile: DiskProfile, [rng, fault_rng]: [SeededStream; 2]) -> DiskState {
        DiskState {
            profile,
            rng,
            faults: Vec::new(),
            fault_rng,
            met_faults: Vec::new(),
            free: 0,
            allocates_blocks: false,
            next_write_error: None,
            cached: BTreeSet::new(),
            read_only: None,
            remount_limits: read_only::RemountLimits::NONE,
            ran_out_of_space: false,
            wiped: false,
            was_written: false,
            inodes: BTreeMap::new(),
            dirty: BTreeSet::new(),
            now: SimTime(0),
            next_writeback: SimTime(0),
            names: Names::default(),
            guarantees: DiskGuarantees::default(),
            safer: SaferDisks::default(),
            has_lost_power: false,
            attributes: BTreeMap::new(),
            change_times: BTreeMap::new(),
            access_times: BTreeMap::new(),
            link_targets: BTreeMap::new(),
            adopted: BTreeMap::new(),
            owners: BTreeMap::new(),
            default_owner: [0; 2],
            has_disposable_root: false,
            blocking: VecDeque::new(),
            next_inode: 1,
            free_at: SimTime(0),
            syncs: BTreeMap::new(),
            next_ticket: 1,
            first_ticket_of_process: 1,
            last_completed: 0,
            last_sync: None,
            lost_operations: Vec::new(),
        }
    }

    /// Prepares the disk for a new process. A fault that has ended must not make that process fail.
    pub(crate) fn note_boot(&mut self, now: SimTime) {
        self.ran_out_of_space = false;
        self.remount(now);
        self.inodes.values_mut().for_each(Inode::forget_read_errors);
        if !self.fails_syncs() {
            self.inodes
                .values_mut()
                .for_each(Inode::cancel_unreported_failure);
            // A sync of the dead process would otherwise leave its error when it completes.
            for sync in self.syncs.values_mut().filter(|sync| !sync.done) {
                sync.failure = None;
            }
        }
    }

    /// Returns whether a fault keeps making syncs fail.
    fn fails_syncs(&self) -> bool {
        self.faults.iter().any(|fault| matches!(fault, DiskChange::Errors { on, .. } if on.contains(&DiskAccess::Sync)))
    }

    /// Returns the paths of the files whose contents a power loss could change. During a blocking
    /// sync there are none, because the process runs ahead of the disk.
    pub(crate) fn files_at_risk(&self) -> Vec<String> {
        let is_at_risk = |id: &&u64| {
            !self.has_blocking_syncs() && self.inodes.get(id).is_some_and(Inode::is_at_risk)
        };
        let at_risk = self.dirty.iter().filter(is_at_risk);
        at_risk
            .filter_map(|id| self.names.current.path_of(Node::File(*id)))
            .filter(|path| !self.is_disposable(path))
            .collect()
    }

    /// Returns whether the disk has no files.
    pub(crate) fn is_empty(&self) -> bool {
        self.names.current.files().is_empty()
    }

    /// Returns whether `path` is in a container's root, at which no fault is aimed.
    fn is_disposable(&self, path: &str) -> bool {
        self.has_disposable_root && is_in_root_layer(path)
    }

    fn missing_len(&self, node: Node) -> Option<u64> {
        self.adopted.get(&node)?.missing_len
    }

    fn inode(&mut self, id: u64) -> &mut Inode {
        self.inodes
            .get_mut(&id)
            .expect("an open file must have an inode")
    }

    fn create(&mut self, path: &str) -> io::Result<u64> {
        let inode = self.next_inode;
        self.names.link(path, Node::File(inode))?;
        self.next_inode += 1;
        let mut file = Inode::default();
        file.journal_layout(self.names.changes);
        self.inodes.insert(inode, file);
        Ok(inode)
    }

    /// Notes that `node` has gained, lost or changed a name, or has other new attributes.
    fn journal_attributes(&mut self, node: Node) {
        if let Some(file) = node.inode().and_then(|id| self.inodes.get_mut(&id)) {
            file.journal_attributes(self.names.changes);
        }
    }

    /// Returns whether the completed sync whose id is `ticket` failed.
    pub(crate) fn has_failed(&self, ticket: u64) -> bool {
        self.syncs
            .get(&ticket)
            .is_some_and(|sync| sync.failure.is_some())
    }

    /// Starts a sync, and returns its ticket (the sync's id) and its expected completion time. The
    /// sync may complete earlier if a fault that delays it ends.
    fn sync_start(&mut self, now: SimTime, target: SyncTarget) -> (u64, SimTime) {
        let base_latency = self
            .rng
            .duration(self.profile.sync_min, self.profile.sync_max);
        let slow = self.faults.iter().filter_map(|w| {
            if let DiskChange::Slow(by) = w {
                Some((w, by))
            } else {
                None
            }
        });
        let extra_latencies = slow
            .map(|(change, by)| (change.clone(), self.fault_rng.duration(by.min, by.max)))
            .collect();
        self.meet_faults(|fault| matches!(fault, DiskChange::Slow(_)));
        let ticket = self.next_ticket;
        self.next_ticket += 1;
        let failure = self.injected_error(DiskAccess::Sync);
        let started_at = self.free_at.max(now);
        let sync = PendingSync {
            target,
            name_changes: self.names.changes,
            waker: None,
            done: false,
            failure,
            requested_at: now,
            started_at,
            base_latency,
            extra_latencies,
            completion: None,
        };
        self.free_at = started_at + sync.max_duration();
        self.syncs.insert(ticket, Box::new(sync));
        (ticket, self.free_at)
    }

    /// Removes the delays and errors of the faults selected by `is_over` from the syncs in flight.
    /// Returns the id and the new completion time of every sync in flight.
    fn reschedule_syncs(
        &mut self,
        now: SimTime,
        is_over: impl Fn(&DiskChange) -> bool,
    ) -> Vec<(u64, SimTime)> {
        let mut completions = Vec::new();
        let mut free: Option<SimTime> = None;
        for (ticket, sync) in self.syncs.iter_mut().filter(|(_, sync)| !sync.done) {
            sync.failure.take_if(|(by, _)| is_over(by));
            sync.extra_latencies.retain(|(by, _)| !is_over(by));
            let started_at = free.map_or(sync.started_at, |free| free.max(sync.requested_at));
            let ends = (started_at + sync.max_duration()).max(now);
            sync.started_at = started_at;
            free = Some(ends);
            completions.push((*ticket, ends));
        }
        self.free_at = free.unwrap_or(self.free_at.min(now));
        completions
    }

    fn is_full(&self) -> bool {
        self.faults
            .iter()
            .any(|w| matches!(w, DiskChange::Full { .. }))
    }

    /// Returns the active faults.
    pub(crate) fn faults(&self) -> &[DiskChange] {
        &self.faults
    }

    /// Returns the space that a file takes, in bytes.
    fn space_of(&self, inode: u64) -> usize {
        let unit = if self.allocates_blocks { BLOCK } else { 1 };
        self.inodes[&inode].allocated().next_multiple_of(unit)
    }

    /// Returns the additional space that a write to `bytes` of a file takes.
    fn space_for(&self, inode: u64, bytes: Range<usize>) -> u64 {
        if self.allocates_blocks {
            (self.inodes[&inode].blocks_for(bytes) * BLOCK) as u64
        } else {
            self.inodes[&inode].space_for(bytes) as u64
        }
    }

    /// Takes the space for a write to `bytes` of a file, or fails with `StorageFull`.
    fn allocate(&mut self, inode: u64, bytes: Range<usize>) -> io::Result<()> {
        if self.is_full() {
            let left = self.free.checked_sub(self.space_for(inode, bytes));
            self.ran_out_of_space |= left.is_none();
            self.meet_faults(|fault| left.is_none() && matches!(fault, DiskChange::Full { .. }));
            self.free = left.ok_or_else(|| io::Error::from_raw_os_error(Errno::Enospc.number()))?;
        }
        Ok(())
    }

    /// Like [`DiskState::allocate`], but if only some blocks fit, takes the space for those. Returns
    /// the number of bytes that can be written.
    fn allocate_some(&mut self, inode: u64, bytes: Range<usize>) -> io::Result<usize> {
        let Err(full) = self.allocate(inode, bytes.clone()) else {
            return Ok(bytes.len());
        };
        let ends = ((bytes.start + 1).next_multiple_of(BLOCK)..bytes.end).step_by(BLOCK);
        let fits = |end: &usize| self.space_for(inode, bytes.start..*end) <= self.free;
        let end = ends.take_while(fits).last().ok_or(full)?;
        self.allocate(inode, bytes.start..end)?;
        Ok(end - bytes.start)
    }

    /// Returns the error that the sync `ticket` reports: its own, or that of an earlier sync of the
    /// same file which `cursor` has not passed.
    fn sync_error(&mut self, ticket: u64, cursor: Option<&ErrorCursor>) -> Option<Errno> {
        let sync = &self.syncs[&ticket];
        let own = sync.failure.as_ref().map(|(_, errno)| *errno);
        let (SyncTarget::File { inode, .. }, Some(cursor)) = (&sync.target, cursor) else {
            return own;
        };
        let Some(inode) = self.inodes.get_mut(inode) else {
            return own;
        };
        // A blocking sync reports its result before it completes.
        if let Some(errno) = own {
            SyncError::record(&mut inode.sync_error, ticket, errno);
        }
        own.or(cursor.report(&mut inode.sync_error))
    }

    /// Makes `bytes` of space available again.
    fn release(&mut self, bytes: usize) {
        self.free += if self.is_full() { bytes as u64 } else { 0 };
    }

    /// Completes a sync, making the data that it covers durable, even if the requesting process has
    /// died. Returns true if the write was misdirected.
    pub(crate) fn sync_done(&mut self, ticket: u64) -> bool {
        if self.guarantees.is_ext4() {
            self.check_journal(ticket);
        }
        let Some(sync) = self.syncs.get_mut(&ticket) else {
            return false;
        };
        let previous = std::mem::replace(&mut self.last_completed, ticket);
        assert!(
            ticket > previous,
            "sync {ticket} completed after sync {previous}, but each sync must complete only once \
             and in order"
        );
        sync.done = true;
        if let Some(waker) = sync.waker.take() {
            waker.wake();
        }
        if sync.failure.is_none() {
            self.last_sync = Some(sync.started_at + sync.max_duration());
            self.names.last_synced = sync.name_changes;
            if self.guarantees.journaled_names && self.names.pending() > 0 {
                self.names.commit_journal(sync.target.journal_position());
                self.drop_unreachable_inodes();
            }
        }
        let sync = &self.syncs[&ticket];
        match &sync.target {
            SyncTarget::File {
                inode, coverage, ..
            } => {
                let (inode, coverage, began) = (*inode, coverage.clone(), sync.requested_at);
                let errno = sync.failure.as_ref().map(|(_, errno)| *errno);
                let distance = if errno.is_some() {
                    None
                } else {
                    self.misdirection()
                };
                let failure = errno.map(|errno| (errno, self.aftermath(ticket)));
                let Some(inode) = self.inodes.get_mut(&inode) else {
                    return false;
                };
                inode.last_sync = Some(began);
                match (failure, distance) {
                    (Some((errno, aftermath)), _) => {
                        SyncError::record(&mut inode.sync_error, ticket, errno);
                        inode.note_failing_sync(&coverage, began);
                        inode.fail_sync(coverage, aftermath);
                    }
                    (None, None) => inode.complete_sync(coverage),
                    (None, Some(distance)) => return inode.misdirect_sync(coverage, distance),
                }
            }
            // Name changes are journalled, so they remain pending after a failed sync.
            SyncTarget::Dir { .. } if sync.failure.is_some() => {}
            SyncTarget::Dir { dir, upto } => {
                self.names.synced(*dir, *upto);
                self.drop_unreachable_inodes();
            }
        }
        false
    }

    /// Decides whether a fault misdirects the next write, and returns the distance in sectors.
    fn misdirection(&mut self) -> Option<usize> {
        let rates: Vec<Probability> = self
            .faults
            .iter()
            .filter_map(|w| {
                if let DiskChange::Misdirect { rate } = w {
                    Some(*rate)
                } else {
                    None
                }
            })
            .collect();
        let hit = rates.iter().any(|rate| {
            self.fault_rng
                .ratio(rate.numerator.into(), rate.denominator.into())
        });
        self.meet_faults(|fault| hit && matches!(fault, DiskChange::Misdirect { .. }));
        hit.then(|| self.fault_rng.in_range(1..=16) as usize)
    }

    /// Deletes the files that have no open handle and no directory entry, whether durable or
    /// pending.
    fn drop_unreachable_inodes(&mut self) {
        let is_open = |id| self.inodes.get(&id).is_some_and(|inode| inode.handles > 0);
        for id in self.names.take_unreachable(is_open) {
            self.drop_inode(id);
        }
    }

    fn drop_inode(&mut self, id: u64) {
        self.inodes.remove(&id);
        self.dirty.remove(&id);
        self.attributes.remove(&Node::File(id));
        self.change_times.remove(&Node::File(id));
        self.access_times.remove(&Node::File(id));
        self.owners.remove(&Node::File(id));
        self.link_targets.remove(&Node::File(id));
    }

    /// Makes all creations, renames and removals durable.
    pub(crate) fn commit_names(&mut self) {
        self.names.commit_journal(self.names.changes);
    }
}

impl DiskState {
    /// Corrupts one file and returns a description of the damage, or `None` if there was nothing to
    /// corrupt.
    pub(crate) fn damage(&mut self, now: SimTime, damage: &Damage) -> Option<String> {
        self.write_back(now);
        let (Damage::Flip { files, .. } | Damage::Cut { files, .. }) = damage;
        let mut candidates = self.names.current.files();
        candidates.retain(|(name, inode)| {
            files.as_ref().is_none_or(|f| matches_pattern(name, f))
                && !self.is_disposable(name)
                && !self.inodes[inode].data().is_empty()
        });
        if candidates.is_empty() {
            return None;
        }
        let (name, inode) = self.fault_rng.pick(&candidates).clone();
        let rng = &mut self.fault_rng;
        let inode = self
            .inodes
            .get_mut(&inode)
            .expect("a named file must have an inode");
        match damage {
            Damage::Flip { bits, .. } => {
                let flipped = inode.flip_bits(*bits, rng);
                (flipped > 0).then(|| format!("{flipped} bits of {name} flip"))
            }
            Damage::Cut { bytes, .. } => {
                let most = rng.in_range(1..=*bytes) as usize;
                Some(format!(
                    "{name} loses its last {} bytes",
                    inode.cut_tail(most)
                ))
            }
        }
    }

    /// Replaces the disk with an empty one.
    pub(crate) fn wipe(&mut self) {
        self.names = Names::default();
        self.syncs.clear();
        self.inodes.clear();
        self.attributes.clear();
        self.change_times.clear();
        self.access_times.clear();
        self.dirty.clear();
        self.link_targets.clear();
        self.adopted.clear();
        self.owners.clear();
        self.read_only = None;
        self.wiped = true;
    }
}

impl DiskState {
    /// Schedules the completion of a sync, replacing any earlier event for it.
    fn schedule_sync(&mut self, queue: &mut Queue, host: usize, ticket: u64, at: SimTime) {
        let due = queue.push(at, TimerEvent::Synced { host, ticket });
        let Some(sync) = self.syncs.get_mut(&ticket) else {
            return;
        };
        if let Some(before) = sync.completion.replace(due) {
            queue.cancel(before);
        }
    }

    fn end_faults(
        &mut self,
        queue: &mut Queue,
        host: usize,
        now: SimTime,
        is_over: impl Fn(&DiskChange) -> bool,
    ) {
        self.next_write_error.take_if(|(by, _)| is_over(by));
        for (ticket, at) in self.reschedule_syncs(now, is_over) {
            self.schedule_sync(queue, host, ticket, at);
        }
    }

    /// Adds a fault. The effects of several faults are combined.
    pub(crate) fn add_fault(&mut self, now: SimTime, change: DiskChange) {
        self.write_back(now);
        if let DiskChange::Full { free_space } = change {
            self.free = if self.is_full() {
                self.free.min(free_space)
            } else {
                free_space
            };
        }
        if !self.fails_reads() {
            self.cached.clear();
        }
        self.met_faults.retain(|met| *met != change);
        self.faults.push(change);
    }

    /// Notes that the active faults for which `is_met` holds have affected an operation.
    fn meet_faults(&mut self, is_met: impl Fn(&DiskChange) -> bool) {
        for fault in self.faults.iter().filter(|fault| is_met(fault)) {
            if !self.met_faults.contains(fault) {
                self.met_faults.push(fault.clone());
            }
        }
    }

    /// Removes one instance of a fault, along with its effect on the syncs in flight.
    pub(crate) fn remove_fault(
        &mut self,
        queue: &mut Queue,
        host: usize,
        now: SimTime,
        change: &DiskChange,
    ) {
        let Some(at) = self.faults.iter().position(|other| other == change) else {
            return;
        };
        self.faults.remove(at);
        // An identical fault may still be active.
        if !self.faults.contains(change) {
            self.end_faults(queue, host, now, |by| by == change);
        }
    }

    /// Removes all faults, along with their effects on the syncs in flight.
    pub(crate) fn clear_faults(&mut self, queue: &mut Queue, host: usize, now: SimTime) {
        self.faults.clear();
        self.end_faults(queue, host, now, |_| true);
    }
}
