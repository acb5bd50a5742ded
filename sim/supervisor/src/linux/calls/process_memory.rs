//! `process_vm_readv` and `process_vm_writev`, which copy between the processes of one node.

use crate::linux::{
    abi::{Flags, Ptr},
    credentials::permit,
    kernel::{INIT, Kernel, Reply},
    tracee::{Buffers, Memory},
};
use libc::iovec;
use nix::errno::Errno;

/// The most bytes that the supervisor holds at once.
const CHUNK_MAX: usize = 1 << 20;

/// An array of buffers, and its length.
type List = (Ptr<iovec>, u64);

/// Copies until either side ends or has a bad address, and returns the number of bytes.
fn copy([(source, mut from), (target, mut to)]: [(&Memory, Buffers); 2]) -> Reply {
    let (len, mut copied) = (from.len().min(to.len()), 0);
    while copied < len {
        let bytes = source.gather_some(&from, CHUNK_MAX.min(len - copied));
        match target.scatter_some(&to, &bytes) {
            0 if copied == 0 => return Err(Errno::EFAULT.into()),
            0 => break,
            written => {
                from.advance(written);
                to.advance(written);
                copied += written;
            }
        }
    }
    Ok(copied as i64)
}

fn transfer(k: &Kernel, pid: i32, lists: [List; 2], flags: Flags, is_read: bool) -> Reply {
    if flags.0 != 0 {
        return Err(Errno::EINVAL.into());
    }
    let [local, remote] = lists.map(|(list, count)| k.memory().read_buffers(list, count));
    let local = local?;
    if local.len() == 0 {
        return Ok(0);
    }
    let remote = remote?;
    let thread = match pid as u32 {
        _ if remote.len() == 0 => return Ok(0),
        0 => None,
        INIT if !k.processes.contains_key(&INIT) => return Err(Errno::EPERM.into()),
        id => k.thread_index(id),
    };
    let pid = k.threads[thread.ok_or(Errno::ESRCH)?].pid;
    permit(k.may_inspect(pid))?;
    let other = &k.processes[&pid];
    let (local, remote) = ((k.memory(), local), (&other.tracee.memory, remote));
    copy(if is_read {
        [remote, local]
    } else {
        [local, remote]
    })
}

pub(super) fn readv(
    k: &mut Kernel,
    pid: i32,
    local: Ptr<iovec>,
    local_count: u64,
    remote: Ptr<iovec>,
    remote_count: u64,
    flags: Flags,
) -> Reply {
    let lists = [(local, local_count), (remote, remote_count)];
    transfer(k, pid, lists, flags, true)
}

pub(super) fn writev(
    k: &mut Kernel,
    pid: i32,
    local: Ptr<iovec>,
    local_count: u64,
    remote: Ptr<iovec>,
    remote_count: u64,
    flags: Flags,
) -> Reply {
    let lists = [(local, local_count), (remote, remote_count)];
    transfer(k, pid, lists, flags, false)
}
