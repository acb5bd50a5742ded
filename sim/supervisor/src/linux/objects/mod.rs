//! The things that a descriptor can refer to, and the table of descriptors.
//!
//! No operation here blocks. One that would have to wait fails with `EAGAIN`.

mod descriptors;
mod epoll;
mod errors;
mod events;
mod file;
mod notify;
mod open_file;
mod pipe;
mod signal_fd;
mod socket;
mod storage;
mod table;
mod timer;

pub(crate) use descriptors::Descriptors;
pub(crate) use epoll::{Epoll, Interest};
pub(crate) use errors::errno_of;
pub(crate) use events::{Edges, Wakeups, flags};
pub(crate) use file::{DataFile, Device, DirEntry, Directory, ReadOnlyFile, Status};
pub(crate) use notify::{Inotify, Notifier};
pub(crate) use open_file::{EventFd, Object, OpenFile};
pub(crate) use pipe::{NamedPipes, Pipe};
pub(crate) use signal_fd::SignalBoard;
pub(crate) use socket::{
    Address, Header, Incoming, Interface, NAME_SERVER, Network, Outgoing, PassedFile, Socket,
    SocketType, UnixName, handshake_timeouts, interfaces,
};
pub(crate) use storage::Storage;
pub(crate) use table::{FileId, FileTable};
pub(crate) use timer::{Now, Schedule, TimerFd, TimerFds};
