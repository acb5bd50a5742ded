//! The system calls, with one module per family. `table` classifies every call.

mod addresses;
mod control;
mod describe;
mod descriptors;
mod epoll;
mod exec;
mod exit;
mod files;
mod futex;
mod identity;
mod interfaces;
mod locks;
mod memory;
mod messages;
mod metadata;
mod names;
mod paths;
mod poll;
mod processes;
mod robust;
mod segments;
mod signal_fd;
mod signals;
mod socket_options;
mod sockets;
mod table;
mod threads;
mod time;
mod timerfd;
mod timers;
mod transfer;

pub(super) use describe::{CompletedCall, name};
pub(super) use exit::end_process;
pub(super) use table::dispatch;
