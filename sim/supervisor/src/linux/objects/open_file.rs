//! An open file description: an object, with the offset and flags that its descriptors share.

use super::{
    epoll::Epoll,
    events::{
        Edges,
        flags::{IN, OUT, when},
    },
    file::{DataFile, Device, DirEntry, Directory, ReadOnlyFile, Status},
    notify::Inotify,
    pipe::Pipe,
    signal_fd::SignalFd,
    socket::Socket,
    timer::TimerFd,
};
use crate::program::OutputStream;
use nix::errno::Errno;

/// The counter of `eventfd`.
pub(crate) struct EventFd {
    pub(crate) count: u64,
    pub(crate) is_semaphore: bool,
    pub(crate) edges: Edges,
}

impl EventFd {
    pub(crate) fn read(&mut self, len: usize) -> Result<Vec<u8>, Errno> {
        let taken = match self.count {
            _ if len < 8 => return Err(Errno::EINVAL),
            0 => return Err(Errno::EAGAIN),
            _ if self.is_semaphore => 1,
            all => all,
        };
        if self.count == u64::MAX - 1 {
            self.edges.add();
        }
        self.count -= taken;
        Ok(taken.to_le_bytes().to_vec())
    }

    pub(crate) fn write(&mut self, bytes: &[u8]) -> Result<usize, Errno> {
        let added = bytes.first_chunk().map(|bytes| u64::from_le_bytes(*bytes));
        let added = added
            .filter(|added| *added != u64::MAX)
            .ok_or(Errno::EINVAL)?;
        let count = self
            .count
            .checked_add(added)
            .filter(|count| *count != u64::MAX);
        self.count = count.ok_or(Errno::EAGAIN)?;
        self.edges.add();
        Ok(8)
    }
}

pub(crate) enum Object {
    DataFile(DataFile),
    ReadOnlyFile(ReadOnlyFile),
    /// A directory, with its entries at the time when reading began.
    Directory(Directory, Vec<DirEntry>),
    Device(Device),
    Output(OutputStream),
    SignalFd(SignalFd),
    Pipe(Pipe),
    EventFd(EventFd),
    Epoll(Epoll),
    Inotify(Inotify),
    Socket(Socket),
    TimerFd(TimerFd),
}

pub(crate) struct OpenFile {
    pub(crate) object: Object,
    /// The access mode and status flags, as `F_GETFL` returns them.
    pub(crate) flags: i32,
    pub(crate) offset: u64,
    /// The absolute path that the file had when it was opened.
    pub(crate) path: Option<String>,
    /// The path as the program gave it, if any.
    pub(crate) given_path: String,
}

impl OpenFile {
    pub(crate) fn has_flag(&self, flag: i32) -> bool {
        self.flags & flag != 0
    }

    /// Passes `O_DIRECT` on to the disk, after the flags have been set.
    pub(crate) fn apply_flags(&self) {
        if let Object::DataFile(file) = &self.object {
            file.file.set_direct(self.has_flag(libc::O_DIRECT));
        }
    }

    pub(crate) fn is_readable(&self) -> bool {
        self.flags & libc::O_ACCMODE != libc::O_WRONLY && !self.has_flag(libc::O_PATH)
    }

    pub(crate) fn is_writable(&self) -> bool {
        self.flags & libc::O_ACCMODE != libc::O_RDONLY && !self.has_flag(libc::O_PATH)
    }

    /// Returns whether the object has an offset. Such an object is always ready, and `epoll`
    /// rejects it.
    pub(crate) fn is_seekable(&self) -> bool {
        use Object::*;
        match self.object {
            DataFile(_) | ReadOnlyFile(_) | Directory(..) | Device(_) => true,
            Socket(_) | Pipe(_) | Output(_) => false,
            SignalFd(_) | EventFd(_) | Epoll(_) | Inotify(_) | TimerFd(_) => false,
        }
    }

    /// Returns the object's metadata. An object without an inode number reports `id`.
    pub(crate) fn status(&self, id: u64) -> Result<Status, Errno> {
        let anonymous = |mode| Ok(Status::fixed((1 << 32) + id, mode, 0));
        use Object::*;
        match &self.object {
            DataFile(file) => file.status(),
            ReadOnlyFile(file) => Ok(file.status),
            Directory(dir, _) => dir.status(),
            Device(device) => Ok(device.status()),
            // Tools such as `ss` store a socket's inode number in an `int`.
            Socket(_) => Ok(Status::fixed((1 << 30) + id, libc::S_IFSOCK | 0o777, 0)),
            Pipe(pipe) if let Some(file) = pipe.file() => file.status(),
            Pipe(_) | Output(_) => anonymous(libc::S_IFIFO | 0o600),
            SignalFd(_) | EventFd(_) | Epoll(_) | Inotify(_) | TimerFd(_) => anonymous(0o600),
        }
    }

    /// Returns the number of bytes that a write can take now, if that is limited.
    pub(crate) fn space(&self) -> Option<usize> {
        use Object::*;
        match &self.object {
            Socket(socket) if socket.is_stream() => Some(socket.transport.space()),
            Pipe(pipe) => Some(pipe.space()),
            Socket(_) | Output(_) => None,
            DataFile(_) | ReadOnlyFile(_) | Directory(..) | Device(_) => None,
            SignalFd(_) | EventFd(_) | Epoll(_) | Inotify(_) | TimerFd(_) => None,
        }
    }

    /// Returns the readiness of any object but an `epoll` instance.
    pub(super) fn readiness(&mut self) -> u32 {
        use Object::*;
        match &mut self.object {
            Socket(socket) => socket.transport.readiness(),
            TimerFd(timer) => when(timer.is_readable(), IN),
            Pipe(pipe) => pipe.readiness(),
            EventFd(event) => when(event.count > 0, IN) | when(event.count < u64::MAX - 1, OUT),
            Inotify(instance) => when(instance.available() > 0, IN),
            Output(_) => OUT,
            SignalFd(signals) => signals.readiness(),
            DataFile(_) | ReadOnlyFile(_) | Directory(..) | Device(_) => IN | OUT,
            // Only the table can examine the files of an instance.
            Epoll(_) => IN | OUT,
        }
    }

    /// Returns the number of events so far of any object but an `epoll` instance.
    pub(super) fn edges(&self) -> u64 {
        use Object::*;
        match &self.object {
            Socket(socket) => socket.transport.edges().count(),
            TimerFd(timer) => timer.edges(),
            Pipe(pipe) => pipe.edges(),
            Inotify(instance) => instance.edges(),
            EventFd(event) => event.edges.count(),
            SignalFd(signals) => signals.board.edges.count(),
            DataFile(_) | ReadOnlyFile(_) | Directory(..) | Device(_) | Output(_) | Epoll(_) => 0,
        }
    }
}
