//! A process's handles to its disk and its open files. The handles of a dead process have no
//! effect.

use super::{
    DiskState, ROOT_LAYER, SyncTarget, VOLUMES_DIR, WHOLE_FILE, inode::Metadata,
    sync_errors::ErrorCursor, tree::Node, volume::Volume,
};
use crate::{host::Host, machine::State, process::Process, tap::DeviceEvent};
use squall_effect::{DiskAccess, Errno};
use squall_env::{Disk, File, LocalInstant, OpenMode};
use squall_history::{
    SimTime,
    calls::{FileCall, NodeCall, Side},
};
use std::{
    borrow::Cow,
    future::Future,
    io,
    ops::Range,
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    task::{Context, Poll},
};

/// The disk of a process's host.
#[derive(Clone)]
pub struct SimDisk {
    pub(super) process: Arc<Process>,
    pub(super) volume: Volume,
    /// The directory that paths are relative to, with a trailing slash. It is empty for the disk's
    /// root.
    root: Arc<str>,
}

/// An open file of a process.
pub struct SimFile {
    pub(super) process: Arc<Process>,
    pub(super) volume: Volume,
    pub(super) inode: u64,
    errors: ErrorCursor,
    pub(super) is_direct: AtomicBool,
}

impl SimDisk {
    /// Returns the disk of the running task's host.
    ///
    /// # Panics
    /// If called outside a simulated process.
    pub fn current() -> SimDisk {
        SimDisk {
            process: Process::current(),
            volume: Volume::Disk,
            root: "".into(),
        }
    }

    /// Like [`SimDisk::current`], but returns `None` outside a simulated process.
    pub fn try_current() -> Option<SimDisk> {
        Process::try_current().map(|process| SimDisk {
            process,
            volume: Volume::Disk,
            root: "".into(),
        })
    }

    /// Returns the root of one of this host's file systems.
    pub fn volume(&self, volume: Volume) -> SimDisk {
        SimDisk {
            process: self.process.clone(),
            volume,
            root: "".into(),
        }
    }
}

impl SimDisk {
    /// Returns `path` relative to the disk's root.
    pub(super) fn path<'p>(&self, path: &'p str) -> Cow<'p, str> {
        match (&*self.root, path) {
            ("", _) => path.into(),
            (root, "") => root[..root.len() - 1].to_string().into(),
            (root, _) => format!("{root}{path}").into(),
        }
    }

    /// Returns the size in bytes of the file at `path`, or `None` if `path` is a directory.
    ///
    /// # Errors
    /// `NotFound` if the path does not exist.
    pub fn lookup(&self, path: &str) -> io::Result<Option<u64>> {
        let path = &*self.path(path);
        on_disk(&self.process, |now, state, host| {
            let Some(inode) = state
                .volume(host, self.volume)
                .names
                .current
                .get(path)?
                .inode()
            else {
                return Ok(None);
            };
            note_read(state, now, host, self.volume);
            Ok(Some(
                state.volume(host, self.volume).inode(inode).len() as u64
            ))
        })
    }

    /// Returns the entries of a directory, sorted by name, each with a flag that is true for a
    /// directory.
    ///
    /// # Errors
    /// `NotFound` if the directory does not exist.
    pub fn read_dir(&self, dir: &str) -> io::Result<Vec<(String, bool)>> {
        let dir = &*self.path(dir);
        on_disk(&self.process, |now, state, host| {
            note_read(state, now, host, self.volume);
            let tree = &state.volume(host, self.volume).names.current;
            Ok(tree
                .children(tree.dir(dir)?)
                .filter(|(name, _)| !dir.is_empty() || ![ROOT_LAYER, VOLUMES_DIR].contains(name))
                .map(|(name, node)| (name.to_string(), node.inode().is_none()))
                .collect())
        })
    }
}

impl SimFile {
    pub(super) fn open(
        process: &Arc<Process>,
        volume: Volume,
        disk: &mut DiskState,
        inode: u64,
    ) -> SimFile {
        let file = disk.inode(inode);
        file.handles += 1;
        SimFile {
            process: process.clone(),
            volume,
            inode,
            errors: ErrorCursor::new(file.sync_error),
            is_direct: AtomicBool::new(false),
        }
    }

    /// Describes a call on this file, unless the file has no name on the disk.
    pub fn call(&self, call: FileCall) -> Option<NodeCall> {
        call_on(&self.process, self.volume, Node::File(self.inode), call)
    }

    /// Calls `change` with the file's disk, unless a fault makes the write fail.
    pub(super) fn modify<T>(
        &self,
        change: impl FnOnce(&mut DiskState) -> io::Result<T>,
    ) -> io::Result<T> {
        on_disk(&self.process, |_, state, host| {
            check_write(&mut state.hosts[host], self.volume)?;
            change(state.volume(host, self.volume))
        })
    }

    /// Returns up to `len` bytes from `offset`. If `may_evict` is false, all pages stay in the cache.
    pub(super) fn read(&self, offset: usize, len: usize, may_evict: bool) -> io::Result<Vec<u8>> {
        let is_direct = self.is_direct.load(Ordering::Relaxed);
        on_disk(&self.process, |now, state, host| {
            note_read(state, now, host, self.volume);
            let disk = state.volume(host, self.volume);
            if may_evict {
                disk.inode(self.inode).reclaim();
            }
            let admitted = disk.admit_read(self.inode, offset, len, is_direct);
            state.hosts[host].saw_injected_error |= admitted != Ok(len);
            let len = admitted.map_err(|errno| io::Error::from_raw_os_error(errno.number()))?;
            let file = state.volume(host, self.volume).inode(self.inode);
            Ok(if is_direct {
                file.read_direct(offset, len)
            } else {
                file.read(offset, len)
            })
        })
    }

    /// Writes `data` at `offset` like `pwrite`, and returns the number of bytes written. If the disk
    /// fills up, the write ends with the last block that fits. A fault can also cut it short.
    ///
    /// # Errors
    /// If a fault makes the write fail, or nothing fits.
    pub fn write_some(&self, offset: u64, data: &[u8]) -> io::Result<usize> {
        if data.is_empty() {
            return Ok(0);
        }
        on_disk(&self.process, |_, state, host| {
            state.volume(host, self.volume).check_writable()?;
            let admitted = state.volume(host, self.volume).admit_write(
                self.inode,
                offset as usize,
                data.len(),
            );
            state.hosts[host].saw_injected_error |= admitted != Ok(data.len());
            let len = admitted.map_err(|errno| io::Error::from_raw_os_error(errno.number()))?;
            let (disk, offset) = (state.volume(host, self.volume), offset as usize);
            let len = disk.allocate_some(self.inode, offset..offset + len)?;
            disk.write(self.inode, offset, &data[..len]);
            Ok(len)
        })
    }

    /// Like [`File::sync_data`], but writes only the pages that hold `bytes`.
    ///
    /// # Errors
    /// If a fault makes this sync fail, or has failed another that this handle has not reported.
    pub async fn sync_range(&self, bytes: Range<u64>) -> io::Result<()> {
        self.sync(bytes, Metadata::Needed).await
    }

    pub(super) async fn sync(&self, bytes: Range<u64>, metadata: Metadata) -> io::Result<()> {
        if self.volume != Volume::Disk {
            return Ok(());
        }
        let bytes = bytes.start as usize..bytes.end.max(bytes.start) as usize;
        reported_sync(
            &self.process,
            Node::File(self.inode),
            Some(&self.errors),
            |disk| disk.file_target(self.inode, bytes, metadata),
        )
        .await
    }

    /// Starts a blocking sync of the file, for callers that cannot use `.await`. Call
    /// [`BlockingSync::finish`] to get the result.
    ///
    /// # Errors
    /// If the process is dead.
    pub fn start_sync(&self) -> io::Result<BlockingSync> {
        BlockingSync::start(
            &self.process,
            self.volume,
            Node::File(self.inode),
            Some(self.errors.clone()),
            |disk| disk.file_target(self.inode, WHOLE_FILE, Metadata::All),
        )
    }
}

/// Starts a sync and reports it to the machine's observer (`Tap`), if one is attached. Returns the
/// sync's ID and its completion time.
fn start_sync(
    state: &mut State,
    now: SimTime,
    host: usize,
    target: impl FnOnce(&mut DiskState) -> SyncTarget,
) -> (u64, SimTime) {
    let has_tap = state.has_tap();
    let disk = &mut state.hosts[host].disk;
    let target = target(disk);
    let path = has_tap.then(|| disk.path_of(&target));
    let (ticket, at) = disk.sync_start(now, target);
    if let Some(path) = &path {
        state.emit(now, host, DeviceEvent::Syncs { ticket, what: path });
    }
    (ticket, at)
}

/// A sync that blocks the calling thread. The caller should wait until
/// [`BlockingSync::completes_at`] if it can, and then call [`BlockingSync::finish`].
#[must_use = "call `finish` to get the result of the sync"]
pub struct BlockingSync {
    process: Arc<Process>,
    ticket: u64,
    completes_at: LocalInstant,
    call: Option<NodeCall>,
    errors: Option<ErrorCursor>,
}

impl BlockingSync {
    pub(super) fn start(
        process: &Arc<Process>,
        volume: Volume,
        node: Node,
        errors: Option<ErrorCursor>,
        target: impl FnOnce(&mut DiskState) -> SyncTarget,
    ) -> io::Result<BlockingSync> {
        if volume != Volume::Disk {
            return Err(io::ErrorKind::Unsupported.into());
        }
        let call = sync_call(process, node);
        if let Some(call) = &call {
            process.report_call(Side::Before, call);
        }
        on_disk(process, |now, state, host| {
            state.hosts[host].disk.check_writable()?;
            let (ticket, at) = start_sync(state, now, host, target);
            state.hosts[host]
                .disk
                .schedule_sync(&mut state.queue, host, ticket, at);
            Ok(BlockingSync {
                process: process.clone(),
                ticket,
                completes_at: state.hosts[host].clock.local(at),
                call,
                errors,
            })
        })
    }

    /// Returns the expected completion time of the sync, on the host's clock.
    pub fn completes_at(&self) -> LocalInstant {
        self.completes_at
    }

    /// Lets the caller continue as if the sync had completed, and returns
    /// [`BlockingSync::completes_at`].
    ///
    /// While the sync is still in flight, whatever the process sends is held back. If the process
    /// is killed or loses power first, that output and its further changes to the disk are
    /// discarded, as if it had died inside the sync.
    ///
    /// # Errors
    /// If a fault makes the sync fail, or the process is dead.
    pub fn finish(self) -> io::Result<LocalInstant> {
        let result = on_disk(&self.process, |_, state, host| {
            let disk = &mut state.hosts[host].disk;
            let sync = disk
                .syncs
                .get(&self.ticket)
                .ok_or_else(|| io::Error::other("the disk was replaced"))?;
            let is_done = sync.done;
            let errno = disk.sync_error(self.ticket, self.errors.as_ref());
            if is_done {
                disk.syncs.remove(&self.ticket);
            } else if disk.block_on(self.ticket) {
                state.traffic().hold_output(host, self.ticket);
            }
            report(&mut state.hosts[host], errno).map(|()| self.completes_at)
        });
        if let Some(call) = &self.call {
            self.process.report_call(Side::After, call);
        }
        result
    }
}

impl Drop for SimFile {
    fn drop(&mut self) {
        let (_, mut state) = self.process.machine().lock();
        // A power loss may have removed the file while this handle was open.
        if let Some(inode) = state
            .volume(self.process.host, self.volume)
            .inodes
            .get_mut(&self.inode)
        {
            inode.handles -= 1;
            if std::mem::take(&mut inode.writes_on_close) {
                inode.start_writeback();
            }
        }
    }
}

pub(super) fn on_disk<T>(
    process: &Process,
    act: impl FnOnce(SimTime, &mut State, usize) -> io::Result<T>,
) -> io::Result<T> {
    if !process.is_alive() {
        return Err(io::Error::other("the process is dead"));
    }
    let (now, mut state) = process.machine().lock();
    state.assert_running(process.host, process.incarnation);
    state.hosts[process.host].disk.advance(now);
    act(now, &mut state, process.host)
}

/// A future that waits for a sync to complete. It stays pending forever if the process dies or the
/// host loses power.
pub(super) struct SyncFuture<'f> {
    errors: Option<&'f ErrorCursor>,
    process: Arc<Process>,
    ticket: u64,
}

impl Future for SyncFuture<'_> {
    type Output = io::Result<()>;

    fn poll(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        let (_, mut state) = self.process.machine().lock();
        let host = &mut state.hosts[self.process.host];
        match host.disk.syncs.get_mut(&self.ticket) {
            Some(sync) if sync.done => {
                let errno = host.disk.sync_error(self.ticket, self.errors);
                host.disk.syncs.remove(&self.ticket);
                Poll::Ready(report(host, errno))
            }
            Some(sync) => {
                sync.waker = Some(cx.waker().clone());
                Poll::Pending
            }
            None => Poll::Pending,
        }
    }
}

/// Reports a read of `volume`, if that is the disk.
fn note_read(state: &State, now: SimTime, host: usize, volume: Volume) {
    if volume == Volume::Disk {
        state.note_disk_read(now, host);
    }
}

/// Returns an error if a fault makes a write fail.
fn check_write(host: &mut Host, volume: Volume) -> io::Result<()> {
    if volume != Volume::Disk {
        return Ok(());
    }
    host.disk.check_writable()?;
    let injected = host.disk.injected_error(DiskAccess::Write);
    report(host, injected.map(|(_, errno)| errno))
}

/// Passes an injected error, if any, to the host's process.
fn report(host: &mut Host, errno: Option<Errno>) -> io::Result<()> {
    host.saw_injected_error |= errno.is_some();
    errno.map_or(Ok(()), |errno| {
        Err(io::Error::from_raw_os_error(errno.number()))
    })
}

/// Describes a call on `node`, unless it has no name on the disk, or is disposable.
pub(super) fn call_on(
    process: &Process,
    volume: Volume,
    node: Node,
    call: FileCall,
) -> Option<NodeCall> {
    if volume != Volume::Disk {
        return None;
    }
    let (_, state) = process.machine().lock();
    let disk = &state.hosts[process.host].disk;
    let path = disk.names.current.path_of(node)?;
    (!disk.is_disposable(&path)).then(|| NodeCall::file(call, &[&path]))
}

/// Describes a sync of `node`, if its handle must report it.
fn sync_call(process: &Process, node: Node) -> Option<NodeCall> {
    process
        .handles_report_calls()
        .then(|| call_on(process, Volume::Disk, node, FileCall::Sync))?
}

/// Syncs `node`, and reports the call if it is observed.
pub(super) async fn reported_sync(
    process: &Arc<Process>,
    node: Node,
    errors: Option<&ErrorCursor>,
    target: impl FnOnce(&mut DiskState) -> SyncTarget,
) -> io::Result<()> {
    let call = sync_call(process, node);
    process.pass_call(Side::Before, call.as_ref()).await;
    let result = match sync(process, errors, target) {
        Ok(syncing) => syncing.await,
        Err(error) => Err(error),
    };
    process.pass_call(Side::After, call.as_ref()).await;
    result
}

pub(super) fn sync<'f>(
    process: &Arc<Process>,
    errors: Option<&'f ErrorCursor>,
    target: impl FnOnce(&mut DiskState) -> SyncTarget,
) -> io::Result<SyncFuture<'f>> {
    let ticket = on_disk(process, |now, state, host| {
        state.hosts[host].disk.check_writable()?;
        let (ticket, at) = start_sync(state, now, host, target);
        let State { hosts, queue, .. } = state;
        hosts[host].disk.schedule_sync(queue, host, ticket, at);
        Ok(ticket)
    })?;
    Ok(SyncFuture {
        errors,
        process: process.clone(),
        ticket,
    })
}

impl Disk for SimDisk {
    type File = SimFile;

    fn within(&self, dir: &str) -> SimDisk {
        SimDisk {
            process: self.process.clone(),
            volume: self.volume,
            root: format!("{}/", self.path(dir)).into(),
        }
    }

    async fn open(&self, path: &str, mode: OpenMode) -> io::Result<SimFile> {
        let path = &*self.path(path);
        on_disk(&self.process, |_, state, host| {
            let disk = state.volume(host, self.volume);
            let inode = match (disk.names.current.get(path), mode) {
                (Ok(_), OpenMode::New) => Err(io::Error::new(
                    io::ErrorKind::AlreadyExists,
                    format!("{path} already exists"),
                )),
                (Ok(Node::File(inode)), _) => Ok(inode),
                (Ok(Node::Dir(_)), _) => Err(io::Error::new(
                    io::ErrorKind::IsADirectory,
                    format!("{path} is a directory"),
                )),
                (Err(error), OpenMode::Existing) => Err(error),
                (Err(_), OpenMode::OrCreate | OpenMode::New) => {
                    disk.check_writable().and_then(|()| disk.create(path))
                }
            }?;
            Ok(SimFile::open(&self.process, self.volume, disk, inode))
        })
    }

    async fn create_dir(&self, path: &str) -> io::Result<()> {
        on_disk(&self.process, |_, state, host| {
            state
                .volume(host, self.volume)
                .names
                .create_dir_durably(&self.path(path))
        })
    }

    async fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        on_disk(&self.process, |_, state, host| {
            let disk = state.volume(host, self.volume);
            disk.check_writable()?;
            let replaced = disk.names.rename(&self.path(from), &self.path(to))?;
            if let Ok(Node::File(inode)) = disk.names.current.get(&self.path(to)) {
                let (rename, is_disposable) = (disk.names.changes, disk.is_disposable(to));
                let file = disk.inode(inode);
                file.note_rename(&self.path(from));
                file.journal_attributes(rename);
                // Entry points edit files with tools such as `sed -i`, and a damaged container would be
                // replaced.
                if is_disposable {
                    file.write_back(SimTime::MAX);
                } else if replaced.is_some() {
                    file.note_replacement(rename);
                }
            }
            replaced
                .into_iter()
                .for_each(|node| free_space_of(disk, node));
            disk.after_removal(self.volume);
            Ok(())
        })
    }

    async fn remove(&self, path: &str) -> io::Result<()> {
        on_disk(&self.process, |_, state, host| {
            let disk = state.volume(host, self.volume);
            disk.check_writable()?;
            let removed = disk.names.remove(&self.path(path), false)?;
            disk.journal_attributes(removed);
            free_space_of(disk, removed);
            disk.after_removal(self.volume);
            Ok(())
        })
    }

    async fn list(&self, dir: &str) -> io::Result<Vec<String>> {
        Ok(self
            .read_dir(dir)?
            .into_iter()
            .filter_map(|(name, is_dir)| (!is_dir).then_some(name))
            .collect())
    }

    async fn sync_dir(&self, dir: &str) -> io::Result<()> {
        let dir = on_disk(&self.process, |_, state, host| {
            state
                .volume(host, self.volume)
                .names
                .current
                .dir(&self.path(dir))
        })?;
        if self.volume != Volume::Disk {
            return Ok(());
        }
        reported_sync(&self.process, Node::Dir(dir), None, |disk| {
            SyncTarget::Dir {
                dir,
                upto: disk.names.changes,
            }
        })
        .await
    }
}

/// Releases the space of a file that has been unlinked, unless it has another name.
fn free_space_of(disk: &mut DiskState, node: Node) {
    if let Some(inode) = node.inode()
        && disk.names.current.links(node) == 0
    {
        let bytes = disk.space_of(inode);
        disk.release(bytes);
    }
}

impl File for SimFile {
    async fn read_at(&self, offset: u64, len: usize) -> io::Result<Vec<u8>> {
        self.read(offset as usize, len, false)
    }

    async fn write_at(&self, offset: u64, data: Vec<u8>) -> io::Result<()> {
        // An empty write does not extend the file.
        if data.is_empty() {
            return Ok(());
        }
        self.modify(|disk| {
            let offset = offset as usize;
            disk.allocate(self.inode, offset..offset + data.len())?;
            disk.write(self.inode, offset, &data);
            Ok(())
        })
    }

    async fn append(&self, data: Vec<u8>) -> io::Result<u64> {
        self.modify(|disk| {
            let end = disk.inode(self.inode).len();
            disk.allocate(self.inode, end..end + data.len())?;
            disk.write(self.inode, end, &data);
            Ok(end as u64)
        })
    }

    async fn truncate(&self, len: u64) -> io::Result<()> {
        self.modify(|disk| {
            disk.truncate(self.inode, len as usize);
            Ok(())
        })
    }

    async fn allocate(&self, len: u64) -> io::Result<()> {
        self.modify(|disk| {
            let len = len as usize;
            disk.allocate(self.inode, 0..len)?;
            if disk.inode(self.inode).len() < len {
                disk.truncate(self.inode, len);
            }
            disk.inode(self.inode).reserve(0..len);
            Ok(())
        })
    }

    async fn sync_data(&self) -> io::Result<()> {
        self.sync(0..u64::MAX, Metadata::Needed).await
    }

    async fn len(&self) -> io::Result<u64> {
        on_disk(&self.process, |_, state, host| {
            Ok(state.volume(host, self.volume).inode(self.inode).len() as u64)
        })
    }
}
