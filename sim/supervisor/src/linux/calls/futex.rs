//! Futexes.

use super::time::{TIMESPEC, read_duration};
use crate::linux::kernel::{
    Args, Deadline, FutexWait, Kernel, OnSignal, Reply, Thread, Wait, unsupported,
};
use nix::errno::Errno;

const ALL_BITS: u32 = u32::MAX;

/// Returns up to `count` threads that wait on the futex for any of `bits`, longest waiting first.
fn waiters(k: &mut Kernel, address: u64, bits: u32, count: i32) -> Vec<&mut Thread> {
    let wait_of = |thread: &Thread| thread.call.as_ref()?.futex;
    let matches =
        |wait: FutexWait| wait.address == address && wait.bits & bits != 0 && !wait.is_woken;
    let threads = k.threads.iter_mut();
    let mut found: Vec<_> = threads
        .filter(|thread| wait_of(thread).is_some_and(matches))
        .collect();
    found.sort_by_key(|thread| wait_of(thread).map(|wait| wait.since));
    found.truncate(count.max(0) as usize);
    found
}

fn futex_wait(thread: &mut Thread) -> &mut FutexWait {
    let wait = thread.call.as_mut().and_then(|call| call.futex.as_mut());
    wait.expect("the thread must wait on a futex")
}

fn wake_bits(k: &mut Kernel, address: u64, bits: u32, count: i32) -> i64 {
    let mut woken = waiters(k, address, bits, count);
    for thread in &mut woken {
        futex_wait(thread).is_woken = true;
        thread.wait = None;
    }
    woken.len() as i64
}

/// Wakes up to `count` waiters of a futex, and returns their number.
pub(super) fn wake(k: &mut Kernel, address: u64, count: i32) -> i64 {
    wake_bits(k, address, ALL_BITS, count)
}

fn wait(k: &mut Kernel, a: Args, bits: u32, is_absolute: bool) -> Reply {
    let deadline = k.deadline(|k| {
        Ok(
            read_duration(k, a[3], TIMESPEC)?.map(|time| match is_absolute {
                false => k.clock.after(time),
                true if a.int(1) & libc::FUTEX_CLOCK_REALTIME != 0 => Deadline::Wall(time),
                true => Deadline::Monotonic(time),
            }),
        )
    })?;
    let queued = k.call().futex;
    match queued {
        Some(wait) if wait.is_woken => return Ok(0),
        Some(_) => {}
        None if k.memory().read_u32(a[0])? != a[2] as u32 => return Err(Errno::EAGAIN.into()),
        None => {
            k.call().futex = Some(FutexWait {
                address: a[0],
                bits,
                since: k.clock.now(),
                is_woken: false,
            });
        }
    }
    match deadline {
        _ if k.has_passed(deadline) => Err(Errno::ETIMEDOUT.into()),
        Some(_) => Err(Wait::sleep(deadline, OnSignal::Fail).into()),
        None => Err(Wait::sleep(None, OnSignal::Restart).into()),
    }
}

fn requeue(k: &mut Kernel, a: Args) -> Reply {
    if a.int(2) < 0 || a.int(3) < 0 {
        return Err(Errno::EINVAL.into());
    }
    let woken = wake(k, a[0], a.int(2));
    let mut moved = waiters(k, a[0], ALL_BITS, a.int(3));
    moved
        .iter_mut()
        .for_each(|thread| futex_wait(thread).address = a[4]);
    Ok(woken + moved.len() as i64)
}

pub(super) fn futex(k: &mut Kernel, a: Args) -> Reply {
    let (operation, bits) = (a.int(1) & libc::FUTEX_CMD_MASK, a[5] as u32);
    match operation {
        _ if !a[0].is_multiple_of(4) => Err(Errno::EINVAL.into()),
        libc::FUTEX_WAIT_BITSET | libc::FUTEX_WAKE_BITSET if bits == 0 => Err(Errno::EINVAL.into()),
        libc::FUTEX_WAIT => wait(k, a, ALL_BITS, false),
        libc::FUTEX_WAIT_BITSET => wait(k, a, bits, true),
        libc::FUTEX_WAKE => Ok(wake(k, a[0], a.int(2).max(1))),
        libc::FUTEX_WAKE_BITSET => Ok(wake_bits(k, a[0], bits, a.int(2).max(1))),
        libc::FUTEX_CMP_REQUEUE if k.memory().read_u32(a[0])? != a[5] as u32 => {
            Err(Errno::EAGAIN.into())
        }
        libc::FUTEX_REQUEUE | libc::FUTEX_CMP_REQUEUE => requeue(k, a),
        _ => Err(unsupported(format!("futex operation {operation}"))),
    }
}
