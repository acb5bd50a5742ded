//! Futexes.

use super::time::read_duration;
use crate::linux::{
    abi::{Flags, FutexOp, Ptr, Symbolic},
    end::End,
    kernel::{Deadline, FutexWait, Kernel, OnSignal, Reply, Thread, Wait, unsupported},
    sys::pages::PAGE,
};
use libc::timespec;
use nix::errno::Errno;
use squall_collections::DynSort;

const ALL_BITS: u32 = u32::MAX;

/// A futex in the memory of the current process.
#[derive(Clone, Copy)]
struct Futex {
    address: u64,
    /// True if it may also be mapped at another address or by another process.
    is_shared: bool,
}

fn shared_position(k: &Kernel, pid: u32, address: u64) -> Result<Option<(u64, u64)>, End> {
    let position = k.processes[&pid].tracee.memory.shared_position(address);
    position.map_err(End::failed("list mappings"))
}

/// Returns the indices of up to `count` threads that wait on the futex for any of `bits`, longest
/// waiting first.
fn waiters(k: &Kernel, futex: Futex, bits: u32, count: i32) -> Result<Vec<usize>, End> {
    // Reading a process's mappings is slow, so this happens only on demand.
    let mut own_position = None;
    let mut is_same = |pid: u32, wait: FutexWait| -> Result<bool, End> {
        if (pid, wait.address) == (k.pid(), futex.address) {
            return Ok(true);
        }
        if !futex.is_shared || !wait.is_shared || wait.address % PAGE != futex.address % PAGE {
            return Ok(false);
        }
        let own = match own_position {
            Some(known) => known,
            None => *own_position.insert(shared_position(k, k.pid(), futex.address)?),
        };
        Ok(own.is_some() && own == shared_position(k, pid, wait.address)?)
    };
    let mut found = Vec::new();
    for (index, thread) in k.threads.iter().enumerate() {
        if let Some(wait) = thread.call.as_ref().and_then(|call| call.futex)
            && wait.bits & bits != 0
            && !wait.is_woken
            && is_same(thread.pid, wait)?
        {
            found.push((wait.since, index));
        }
    }
    found.dyn_sort();
    found.truncate(count.max(0) as usize);
    Ok(found.into_iter().map(|(_, index)| index).collect())
}

fn futex_wait(thread: &mut Thread) -> &mut FutexWait {
    let wait = thread.call.as_mut().and_then(|call| call.futex.as_mut());
    wait.expect("the thread must wait on a futex")
}

fn wake_bits(k: &mut Kernel, futex: Futex, bits: u32, count: i32) -> Result<i64, End> {
    let woken = waiters(k, futex, bits, count)?;
    for index in &woken {
        let thread = &mut k.threads[*index];
        futex_wait(thread).is_woken = true;
        thread.wait = None;
    }
    Ok(woken.len() as i64)
}

/// Wakes up to `count` waiters of a futex, in any process.
pub(super) fn wake(k: &mut Kernel, word: Ptr<u32>, count: i32) -> Result<(), End> {
    let (address, is_shared) = (word.0, true);
    wake_bits(k, Futex { address, is_shared }, ALL_BITS, count).map(drop)
}

/// Returns the deadline of a wait, whose timeout is relative only for `FUTEX_WAIT`.
fn deadline(k: &mut Kernel, op: FutexOp, timeout: Ptr<timespec>) -> Reply<Option<Deadline>> {
    k.deadline(|k| {
        let time = read_duration(k, timeout)?;
        Ok(time.map(|time| match op.0 & libc::FUTEX_CMD_MASK {
            libc::FUTEX_WAIT => k.clock.after(time),
            _ if op.has(libc::FUTEX_CLOCK_REALTIME) => Deadline::Wall(time),
            _ => Deadline::Monotonic(time),
        }))
    })
}

fn wait(k: &mut Kernel, futex: Futex, value: i32, bits: u32, deadline: Option<Deadline>) -> Reply {
    let word = Ptr::<i32>::new(futex.address);
    let queued = k.call().futex;
    match queued {
        Some(wait) if wait.is_woken => return Ok(0),
        Some(_) => {}
        None if k.memory().get(word)? != value => return Err(Errno::EAGAIN.into()),
        None => {
            k.call().futex = Some(FutexWait {
                address: futex.address,
                is_shared: futex.is_shared,
                bits,
                since: k.clock.now(),
                is_woken: false,
            });
        }
    }
    match deadline {
        _ if k.has_passed(deadline) => Err(Errno::ETIMEDOUT.into()),
        Some(_) => Err(Wait::sleep(deadline, OnSignal::Fail).into()),
        None => {
            k.examine_endless_wait();
            Err(Wait::sleep(None, OnSignal::Restart).into())
        }
    }
}

fn requeue(k: &mut Kernel, source: Futex, to_wake: i32, to_move: i32, target: u64) -> Reply {
    if to_wake < 0 || to_move < 0 {
        return Err(Errno::EINVAL.into());
    }
    let pid = k.pid();
    let woken = wake_bits(k, source, ALL_BITS, to_wake)?;
    let moved = waiters(k, source, ALL_BITS, to_move)?;
    for index in &moved {
        let thread = &mut k.threads[*index];
        // The target may have another address in another process, which gets a spurious wake-up.
        if thread.pid == pid {
            futex_wait(thread).address = target;
        } else {
            (futex_wait(thread).is_woken, thread.wait) = (true, None);
        }
    }
    Ok(woken + moved.len() as i64)
}

pub(super) fn futex(
    k: &mut Kernel,
    word: Ptr,
    op: FutexOp,
    value: i32,
    timeout: Ptr<timespec>,
    target: Ptr,
    extra: Flags,
) -> Reply {
    let (address, is_shared) = (word.0, !op.has(libc::FUTEX_PRIVATE_FLAG));
    let (futex, operation) = (Futex { address, is_shared }, op.0 & libc::FUTEX_CMD_MASK);
    let bits = match operation {
        libc::FUTEX_WAIT_BITSET | libc::FUTEX_WAKE_BITSET => extra.0 as u32,
        _ => ALL_BITS,
    };
    match operation {
        _ if !address.is_multiple_of(4) || bits == 0 => Err(Errno::EINVAL.into()),
        libc::FUTEX_WAIT | libc::FUTEX_WAIT_BITSET => {
            let deadline = deadline(k, op, timeout)?;
            wait(k, futex, value, bits, deadline)
        }
        libc::FUTEX_WAKE | libc::FUTEX_WAKE_BITSET => Ok(wake_bits(k, futex, bits, value.max(1))?),
        libc::FUTEX_CMP_REQUEUE if k.memory().get::<i32>(word.cast())? != extra.0 => {
            Err(Errno::EAGAIN.into())
        }
        // These pass a number of waiters instead of a timeout.
        libc::FUTEX_REQUEUE | libc::FUTEX_CMP_REQUEUE => {
            requeue(k, futex, value, timeout.0 as i32, target.0)
        }
        _ => Err(unsupported(format!("futex operation {operation}"))),
    }
}
