//! Describes what a thread waits for.

use crate::linux::{
    calls,
    fs::{Lock, LockOwner},
    kernel::{Kernel, OnSignal, Thread},
    objects::{Address, FileId, Object, Socket},
};
use squall_history::{format_duration, stacks::ThreadState};
use squall_machine::Process;
use std::{collections::BTreeSet, time::Duration};

/// The most objects that are listed for one call.
const OBJECTS_MAX: usize = 4;

/// The most descriptors that are read from the arguments of `poll` or `select`.
const POLLED_MAX: u64 = 4096;

/// Returns a phrase for the thread at `index`, such as `waits in fsync on /data/log`.
pub(super) fn describe(k: &mut Kernel, index: usize) -> String {
    let thread = &k.threads[index];
    let name = calls::name(thread.traced.call().0);
    let wait = match (&thread.call, thread.wait) {
        _ if thread.is_stopped => return "is stopped by a signal".to_string(),
        (_, Some(_)) if thread.hold.is_some() => return "is stalled by a fault".to_string(),
        (Some(call), Some(wait)) if call.has_waited => wait,
        (Some(_), _) => return format!("is running, and calls {name}"),
        (None, _) if thread.yields > 0 => return "spins".to_string(),
        (None, _) => return "is running".to_string(),
    };
    let (target, files) = (
        target(k, thread).unwrap_or_default(),
        awaited_files(k, thread),
    );
    let mut text = format!("waits in {name}{}{target}", list_files(k, &files));
    if let Some(deadline) = wait.deadline.filter(|_| wait.on_signal != OnSignal::Defer) {
        let left = k
            .clock
            .monotonic(deadline)
            .saturating_sub(k.process.local_time().0);
        text += ThreadState::TIMEOUT;
        text += &format_duration(Duration::from_nanos(left));
    }
    text
}

/// Returns the owner of the glibc mutex that `thread` waits for. Other locks do not record one.
pub(super) fn mutex_holder(k: &Kernel, thread: &Thread) -> Option<u32> {
    const CONTENDED: u32 = 2;
    let futex = thread.call.as_ref()?.futex.filter(|it| !it.is_woken)?;
    let memory = &k.processes[&thread.pid].tracee.memory;
    let field = |index: u64| memory.peek::<u32>(futex.address + 4 * index);
    let (word, owner, users) = (field(0)?, field(2)?, field(3)?);
    // Other libraries' mutexes have the same values, but wait with `FUTEX_WAIT_BITSET`.
    let is_plain_wait = thread.traced.call().1[1] as i32 & libc::FUTEX_CMD_MASK == libc::FUTEX_WAIT;
    let is_mutex = (word == CONTENDED && is_plain_wait) || word == libc::FUTEX_WAITERS | owner;
    let is_thread = |it: &Thread| it.id == owner && (futex.is_shared || it.pid == thread.pid);
    (is_mutex && users > 0 && k.threads.iter().any(is_thread)).then_some(owner)
}

fn lock_holder(k: &Kernel, wanted: &Lock) -> Option<u32> {
    match k.locks.conflict(wanted)?.owner {
        LockOwner::Process(pid) => Some(pid),
        LockOwner::OpenFile(id) | LockOwner::Flock(id) => {
            let mut all = k.processes.iter();
            Some(
                *all.find(|it| it.1.descriptors.files().any(|file| file == id))?
                    .0,
            )
        }
    }
}

/// Describes the futex, the lock or the process that a call waits for.
fn target(k: &Kernel, thread: &Thread) -> Option<String> {
    let (call, (number, [first, ..])) = (thread.call.as_ref()?, thread.traced.call());
    if let Some(address) = call.futex.map(|it| it.address) {
        let joined = k
            .threads_in(thread.pid)
            .find(|it| it.exit_futex.0 == address);
        return Some(match (mutex_holder(k, thread), joined) {
            (Some(holder), _) => format!(" on mutex {address:#x}, held by thread {holder}"),
            (None, Some(other)) => format!(" for thread {} to exit", other.id),
            (None, None) => format!(" on {address:#x}"),
        });
    }
    if let Some(lock) = &call.wanted_lock {
        return Some(format!(", locked by process {}", lock_holder(k, lock)?));
    }
    match (number as i64, first as i32) {
        (libc::SYS_wait4, pid @ 1..) => Some(format!(" for process {pid}")),
        (libc::SYS_wait4 | libc::SYS_waitid, _) => Some(" for a child process".to_string()),
        _ => thread.vfork_child.map(|pid| format!(" for process {pid}")),
    }
}

/// Returns whether `thread` waits only for input from listeners and from accepted connections.
pub(super) fn awaits_request(k: &mut Kernel, index: usize) -> bool {
    use libc::*;
    const RECEIVING: [i64; 8] = [
        SYS_read,
        SYS_readv,
        SYS_recvfrom,
        SYS_recvmsg,
        SYS_poll,
        SYS_ppoll,
        SYS_select,
        SYS_pselect6,
    ];
    let thread = &k.threads[index];
    if thread.wait.is_none() || !RECEIVING.contains(&(thread.traced.call().0 as i64)) {
        return false;
    }
    let files = awaited_files(k, thread);
    let serves = |id: &FileId| match k.files.find(*id).map(|it| &it.object) {
        Some(Object::Socket(it)) => it.transport.is_listening() || it.transport.is_accepted(),
        _ => false,
    };
    !files.is_empty() && files.iter().all(serves)
}

/// Returns whether the thread at `index` sleeps in the background and has never had any work, like that
/// of an allocator. If no thread of its process waits for input, it may instead be part of a deadlock.
pub(super) fn is_dormant(k: &Kernel, index: usize) -> bool {
    let thread = &k.threads[index];
    let sleeps = thread.wait.is_some_and(|wait| !wait.for_io) && thread.hold.is_none();
    let awaits_input = |other: &Thread| other.wait.is_some_and(|wait| wait.for_io);
    sleeps
        && thread.id != thread.pid
        && !thread.vitals.has_worked
        && k.threads_in(thread.pid).any(awaits_input)
}

fn awaited_files(k: &Kernel, thread: &Thread) -> Vec<FileId> {
    use libc::*;
    if let Some((_, id)) = thread.call.as_ref().and_then(|it| it.descriptor) {
        return vec![id];
    }
    let (process, (number, args)) = (&k.processes[&thread.pid], thread.traced.call());
    let read = |base: u64, offset| process.tracee.memory.peek::<i32>(base.wrapping_add(offset));
    let up_to = |count: u64| 0..POLLED_MAX.min((count as u32).into());
    let is_in = |set, fd: u64| read(set, fd / 32 * 4).is_some_and(|it| it >> (fd % 32) & 1 == 1);
    let is_any = |calls: &[i64]| calls.contains(&(number as i64));
    let fds: BTreeSet<i32> = if is_any(&[SYS_poll, SYS_ppoll]) {
        up_to(args[1])
            .filter_map(|index| read(args[0], 8 * index))
            .collect()
    } else if is_any(&[SYS_select, SYS_pselect6]) {
        let selected = up_to(args[0]).filter(|fd| args[1..4].iter().any(|set| is_in(*set, *fd)));
        selected.map(|fd| fd as i32).collect()
    } else if is_any(&[
        SYS_flock,
        SYS_fcntl,
        SYS_ftruncate,
        SYS_fallocate,
        SYS_connect,
    ]) || is_any(&[
        SYS_write,
        SYS_writev,
        SYS_pwrite64,
        SYS_pwritev,
        SYS_pwritev2,
    ]) {
        [args[0] as i32].into()
    } else {
        BTreeSet::new()
    };
    fds.into_iter()
        .filter_map(|fd| process.descriptors.id(fd).ok())
        .collect()
}

/// Lists open files, and in place of an `epoll` instance its registered files.
fn list_files(k: &mut Kernel, files: &[FileId]) -> String {
    let mut all = Vec::new();
    for id in files {
        match k.files.find(*id).map(|it| &it.object) {
            Some(Object::Epoll(epoll)) => all.extend(epoll.interests.keys().map(|it| it.0)),
            _ => all.push(*id),
        }
    }
    let names = Vec::from_iter(all.iter().take(OBJECTS_MAX).map(|id| describe_file(k, *id)));
    match all.len() - names.len() {
        _ if all.is_empty() => String::new(),
        0 => format!(" on {}", names.join(", ")),
        more => format!(" on {} and {more} more", names.join(", ")),
    }
}

fn describe_file(k: &mut Kernel, id: FileId) -> String {
    let Some(file) = k.files.find(id) else {
        return "a closed descriptor".to_string();
    };
    let kind = match &mut file.object {
        Object::Socket(socket) => return describe_socket(socket, &k.process),
        Object::DataFile(_) | Object::ReadOnlyFile(_) | Object::Device(_) => "a file",
        Object::Directory(..) => "a directory",
        Object::Pipe(_) | Object::Output(_) => "a pipe",
        Object::SignalFd(_) => "a signalfd",
        Object::EventFd(_) => "an eventfd",
        Object::Epoll(_) => "an epoll instance",
        Object::Inotify(_) => "an inotify instance",
        Object::TimerFd(_) => "a timerfd",
    };
    file.path.as_deref().unwrap_or(kind).to_string()
}

fn describe_socket(socket: &mut Socket, process: &Process) -> String {
    let protocol = if socket.is_stream() { "TCP" } else { "UDP" };
    let (local, peer) = socket.transport.endpoints();
    let role = match peer {
        Some(_) => "connection to",
        None if socket.transport.is_listening() => "listener",
        None => "socket",
    };
    match (
        peer.unwrap_or(local),
        socket.transport.peer_process().map(|peer| peer.pid),
    ) {
        (Address::Ip(it), _) => match process
            .hosts()
            .iter()
            .find(|host| host.1 == it.ip().to_canonical())
        {
            Some((host, _)) => format!("{protocol} {role} {host}:{}", it.port()),
            None => format!("{protocol} {role} {it}"),
        },
        (Address::Unix(name), _) if !name.bytes.is_empty() => {
            format!("Unix {role} {}", name.bytes.escape_ascii())
        }
        (Address::Unix(_), Some(pid)) => format!("a Unix socket of process {pid}"),
        (Address::Unix(_) | Address::Netlink(_) | Address::Unspecified, _) => {
            "a local socket".to_string()
        }
    }
}
