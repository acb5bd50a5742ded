//! `poll` and `select`.

use super::{
    signals::use_mask_while_waiting,
    time::{timeout_at, timeout_in_millis, write_duration},
};
use crate::linux::{
    abi::{PollEvents, Ptr, Time, pack},
    kernel::{Deadline, Kernel, OnSignal, Reply, Wait},
    objects::flags::{ERR, HUP, IN, OUT},
};
use libc::{pollfd, timespec};
use nix::errno::Errno;

/// The most ready descriptors that the call log shows for one call.
const LOGGED_MAX: usize = 16;

/// Logs the ready descriptors with their events, and returns their number.
fn report_ready(k: &Kernel, ready: &[(i32, i16)]) -> Reply {
    if !ready.is_empty() {
        k.memory().summarize(|| {
            let describe =
                |(fd, events): &(i32, i16)| format!("{fd} {}", PollEvents((*events).into()));
            let shown: Vec<String> = ready.iter().take(LOGGED_MAX).map(describe).collect();
            let more = if ready.len() > LOGGED_MAX {
                ", ..."
            } else {
                ""
            };
            format!("ready [{}{more}]", shown.join(", "))
        });
    }
    Ok(ready.len() as i64)
}

fn readiness(k: &mut Kernel, fd: i32) -> Result<u32, Errno> {
    k.usable_file(fd)?;
    let id = k.file_id(fd)?;
    Ok(k.files.readiness(id))
}

/// Overwrites the timeout at `address` with the time that is left of it. Each attempt of a
/// call does this, because a signal may make it the last one.
fn report_time_left(k: &Kernel, address: Ptr<impl Time>, deadline: Option<Deadline>) {
    if let Some(deadline) = deadline {
        // Linux also ignores a timeout in read-only memory.
        _ = write_duration(k, address, k.clock.until(deadline));
    }
}

fn poll_until(
    k: &mut Kernel,
    entries: Ptr<pollfd>,
    count: u32,
    deadline: Option<Deadline>,
) -> Reply {
    if u64::from(count) > k.fds().limit {
        return Err(Errno::EINVAL.into());
    }
    k.pass_replies();
    let (mut bytes, mut ready) = (Vec::new(), Vec::new());
    for entry in k.memory().get_array(entries, count as usize)? {
        let (fd, wanted) = (entry.fd, u32::from(entry.events as u16));
        let events = match readiness(k, fd) {
            _ if fd < 0 => 0,
            Ok(events) => events & (wanted | ERR | HUP),
            Err(_) => libc::POLLNVAL as u32,
        };
        let result = pack!(pollfd {
            fd: fd,
            events: entry.events,
            revents: events as i16
        });
        bytes.extend(result.0);
        ready.extend((events != 0).then_some((fd, events as i16)));
    }
    if ready.is_empty() && k.keeps_polling(deadline) {
        return Err(Wait::io(deadline, OnSignal::Fail).into());
    }
    k.memory().write(entries, &bytes)?;
    report_ready(k, &ready)
}

pub(super) fn poll(k: &mut Kernel, entries: Ptr<pollfd>, count: u32, millis: i32) -> Reply {
    let deadline = timeout_in_millis(k, millis)?;
    poll_until(k, entries, count, deadline)
}

pub(super) fn ppoll(
    k: &mut Kernel,
    entries: Ptr<pollfd>,
    count: u32,
    timeout: Ptr<timespec>,
    mask: Ptr<u64>,
) -> Reply {
    let deadline = timeout_at(k, timeout)?;
    use_mask_while_waiting(k, mask)?;
    report_time_left(k, timeout, deadline);
    poll_until(k, entries, count, deadline)
}

pub(super) fn select<T: Time>(
    k: &mut Kernel,
    count: i32,
    read: Ptr,
    write: Ptr,
    urgent: Ptr,
    timeout: Ptr<T>,
) -> Reply {
    let deadline = timeout_at(k, timeout)?;
    report_time_left(k, timeout, deadline);
    let count = usize::try_from(count)
        .map_err(|_| Errno::EINVAL)?
        .min(k.fds().capacity());
    k.pass_replies();
    let (mut sets, mut ready) = (Vec::new(), Vec::new());
    // Nothing sends urgent data, so the third set is never ready.
    for (address, wanted, event) in [
        (read, IN | HUP | ERR, libc::POLLIN),
        (write, OUT | ERR, libc::POLLOUT),
        (urgent, 0, libc::POLLPRI),
    ] {
        if address.is_null() {
            continue;
        }
        let requested = k.memory().read(address, 8 * count.div_ceil(64))?;
        let mut set = vec![0; requested.len()];
        for fd in (0..count).filter(|fd| requested[fd / 8] >> (fd % 8) & 1 == 1) {
            if readiness(k, fd as i32)? & wanted != 0 {
                set[fd / 8] |= 1 << (fd % 8);
                ready.push((fd as i32, event));
            }
        }
        sets.push((address, set));
    }
    if ready.is_empty() && k.keeps_polling(deadline) {
        return Err(Wait::io(deadline, OnSignal::Fail).into());
    }
    for (address, set) in sets {
        k.memory().write(address, &set)?;
    }

    report_ready(k, &ready)
}

pub(super) fn pselect(
    k: &mut Kernel,
    count: i32,
    read: Ptr,
    write: Ptr,
    urgent: Ptr,
    timeout: Ptr<timespec>,
    mask_address: Ptr<u64>,
) -> Reply {
    if let Some(mask) = k.memory().get_optional(mask_address)? {
        use_mask_while_waiting(k, Ptr::new(mask))?;
    }
    select(k, count, read, write, urgent, timeout)
}
