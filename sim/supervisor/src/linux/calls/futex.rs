//! Futexes.

use super::time::{TIMESPEC, read_duration};
use crate::linux::{
    end::End,
    kernel::{Args, Deadline, FutexWait, Kernel, OnSignal, Reply, Thread, Wait, unsupported},
    sys::pages::PAGE,
};
use nix::errno::Errno;

const ALL_BITS: u32 = u32::MAX;

/// A futex in the memory of the current process.
#[derive(Clone, Copy)]
struct Futex {
    address: u64,
    /// True if it may also be mapped at another address or by another process.
    is_shared: bool,
}

impl Futex {
    /// Returns the futex whose address is the argument `index` of a call.
    fn argument(a: Args, index: usize) -> Futex {
        Futex {
            address: a[index],
            is_shared: a.int(1) & libc::FUTEX_PRIVATE_FLAG == 0,
        }
    }
}

/// Returns the file and the offset that the process `pid` maps at `address`, if the mapping is
/// shared. Anonymous shared memory also has an inode.
fn shared_position(k: &Kernel, pid: u32, address: u64) -> Result<Option<(u64, u64)>, End> {
    let regions = k.processes[&pid]
        .tracee
        .memory
        .regions()
        .map_err(End::lost)?;
    let region = regions
        .iter()
        .find(|region| (region.start..region.end).contains(&address))
        .filter(|region| region.permissions.ends_with('s'));
    Ok(region.map(|region| (region.inode, region.offset + address - region.start)))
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
    found.sort_unstable();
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
pub(super) fn wake(k: &mut Kernel, address: u64, count: i32) -> Result<(), End> {
    wake_bits(
        k,
        Futex {
            address,
            is_shared: true,
        },
        ALL_BITS,
        count,
    )?;
    Ok(())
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
                is_shared: Futex::argument(a, 0).is_shared,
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
    let (source, pid) = (Futex::argument(a, 0), k.pid());
    let woken = wake_bits(k, source, ALL_BITS, a.int(2))?;
    let moved = waiters(k, source, ALL_BITS, a.int(3))?;
    for index in &moved {
        let thread = &mut k.threads[*index];
        // The target may have another address in another process, which gets a spurious wake-up.
        if thread.pid == pid {
            futex_wait(thread).address = a[4];
        } else {
            (futex_wait(thread).is_woken, thread.wait) = (true, None);
        }
    }
    Ok(woken + moved.len() as i64)
}

pub(super) fn futex(k: &mut Kernel, a: Args) -> Reply {
    let (operation, bits) = (a.int(1) & libc::FUTEX_CMD_MASK, a[5] as u32);
    match operation {
        _ if !a[0].is_multiple_of(4) => Err(Errno::EINVAL.into()),
        libc::FUTEX_WAIT_BITSET | libc::FUTEX_WAKE_BITSET if bits == 0 => Err(Errno::EINVAL.into()),
        libc::FUTEX_WAIT => wait(k, a, ALL_BITS, false),
        libc::FUTEX_WAIT_BITSET => wait(k, a, bits, true),
        libc::FUTEX_WAKE => Ok(wake_bits(
            k,
            Futex::argument(a, 0),
            ALL_BITS,
            a.int(2).max(1),
        )?),
        libc::FUTEX_WAKE_BITSET => Ok(wake_bits(k, Futex::argument(a, 0), bits, a.int(2).max(1))?),
        libc::FUTEX_CMP_REQUEUE if k.memory().read_u32(a[0])? != a[5] as u32 => {
            Err(Errno::EAGAIN.into())
        }
        libc::FUTEX_REQUEUE | libc::FUTEX_CMP_REQUEUE => requeue(k, a),
        _ => Err(unsupported(format!("futex operation {operation}"))),
    }
}
