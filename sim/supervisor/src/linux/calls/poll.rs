//! `poll` and `select`.

use super::{
    signals::use_mask_while_waiting,
    time::{TIMESPEC, TIMEVAL, timeout_at, timeout_in_millis, write_duration},
};
use crate::linux::{
    kernel::{Args, Deadline, Kernel, OnSignal, Reply, Wait},
    objects::flags::{ERR, HUP, IN, OUT},
};
use nix::errno::Errno;

fn readiness(k: &mut Kernel, fd: i32) -> Result<u32, Errno> {
    let id = k.file_id(fd)?;
    Ok(k.files.readiness(id))
}

/// Overwrites the timeout at `address` with the time that is left of it. Each attempt of a
/// call does this, because a signal may make it the last one.
fn report_time_left(k: &Kernel, address: u64, unit: u64, deadline: Option<Deadline>) {
    if let Some(deadline) = deadline {
        // Linux also ignores a timeout in read-only memory.
        _ = write_duration(k, address, unit, k.clock.until(deadline));
    }
}

fn poll_until(k: &mut Kernel, a: Args, deadline: Option<Deadline>) -> Reply {
    let count = u64::from(a[1] as u32);
    if count > k.fds().limit {
        return Err(Errno::EINVAL.into());
    }
    let (mut bytes, mut ready) = (k.memory().read(a[0], 8 * count as usize)?, 0);
    for entry in bytes.as_chunks_mut::<8>().0 {
        let packed = u64::from_le_bytes(*entry);
        let (fd, wanted) = (packed as i32, u32::from((packed >> 32) as u16));
        let events = match readiness(k, fd) {
            _ if fd < 0 => 0,
            Ok(events) => events & (wanted | ERR | HUP),
            Err(_) => libc::POLLNVAL as u32,
        };
        entry[6..].copy_from_slice(&(events as u16).to_le_bytes());
        ready += i64::from(events != 0);
    }
    if ready == 0 && !k.has_passed(deadline) {
        return Err(Wait::io(deadline, OnSignal::Fail).into());
    }
    k.memory().write(a[0], &bytes)?;
    Ok(ready)
}

pub(super) fn poll(k: &mut Kernel, a: Args) -> Reply {
    let deadline = timeout_in_millis(k, a.int(2))?;
    poll_until(k, a, deadline)
}

pub(super) fn ppoll(k: &mut Kernel, a: Args) -> Reply {
    let deadline = timeout_at(k, a[2], TIMESPEC)?;
    use_mask_while_waiting(k, a[3])?;
    report_time_left(k, a[2], TIMESPEC, deadline);
    poll_until(k, a, deadline)
}

fn select_with(k: &mut Kernel, a: Args, unit: u64) -> Reply {
    let deadline = timeout_at(k, a[4], unit)?;
    report_time_left(k, a[4], unit, deadline);
    let count = usize::try_from(a.int(0))
        .map_err(|_| Errno::EINVAL)?
        .min(k.fds().capacity());
    let (mut sets, mut ready) = (Vec::new(), 0);
    // Nothing sends urgent data, so the third set is never ready.
    for (address, wanted) in [(a[1], IN | HUP | ERR), (a[2], OUT | ERR), (a[3], 0)] {
        if address == 0 {
            continue;
        }
        let requested = k.memory().read(address, 8 * count.div_ceil(64))?;
        let mut set = vec![0; requested.len()];
        for fd in (0..count).filter(|fd| requested[fd / 8] >> (fd % 8) & 1 == 1) {
            if readiness(k, fd as i32)? & wanted != 0 {
                set[fd / 8] |= 1 << (fd % 8);
                ready += 1;
            }
        }
        sets.push((address, set));
    }
    if ready == 0 && !k.has_passed(deadline) {
        return Err(Wait::io(deadline, OnSignal::Fail).into());
    }
    for (address, set) in sets {
        k.memory().write(address, &set)?;
    }

    Ok(ready)
}

pub(super) fn select(k: &mut Kernel, a: Args) -> Reply {
    select_with(k, a, TIMEVAL)
}

pub(super) fn pselect(k: &mut Kernel, a: Args) -> Reply {
    if a[5] != 0 {
        let [mask] = k.memory().read_words(a[5])?;
        use_mask_while_waiting(k, mask)?;
    }
    select_with(k, a, TIMESPEC)
}
