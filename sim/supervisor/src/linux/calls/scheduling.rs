//! Scheduling policies, priorities and CPU affinity, for a user who may not use real-time policies.

use super::time::write_duration;
use crate::linux::{
    abi::{Ptr, pack},
    kernel::{Kernel, Reply, Settings, TICK, unavailable},
};
use libc::{
    SCHED_BATCH, SCHED_DEADLINE, SCHED_FIFO, SCHED_IDLE, SCHED_OTHER, SCHED_RESET_ON_FORK,
    SCHED_RR, sched_attr,
};
use nix::errno::Errno;
use std::ops::RangeInclusive;

/// The system calls and `RLIMIT_NICE` subtract a nice value from this, to make it positive.
const NICE_BASE: i32 = 20;

/// The valid sizes of a `sched_attr` in bytes.
const ATTRIBUTE_SIZES: RangeInclusive<u32> = 48..=4096;

fn find(k: &Kernel, id: i32) -> Result<usize, Errno> {
    let id = u32::try_from(id).map_err(|_| Errno::EINVAL)?;
    k.thread_index(id).ok_or(Errno::ESRCH)
}

fn settings(k: &Kernel, id: i32) -> Result<Settings, Errno> {
    let id = u32::try_from(id).map_err(|_| Errno::EINVAL)?;
    k.settings_of(id).ok_or(Errno::ESRCH)
}

/// Returns the static priorities that a policy accepts.
pub(super) fn priorities(policy: i32) -> Result<RangeInclusive<i64>, Errno> {
    match policy {
        SCHED_FIFO | SCHED_RR => Ok(1..=99),
        SCHED_OTHER | SCHED_BATCH | SCHED_IDLE | SCHED_DEADLINE => Ok(0..=0),
        _ => Err(Errno::EINVAL),
    }
}

fn check_policy(policy: i32, priority: u32) -> Reply<()> {
    match policy & !SCHED_RESET_ON_FORK {
        class if !priorities(class)?.contains(&priority.into()) => Err(Errno::EINVAL.into()),
        SCHED_OTHER | SCHED_BATCH | SCHED_IDLE => Ok(()),
        _ => Err(unavailable(Errno::EPERM, "real-time policies")),
    }
}

pub(super) fn setscheduler(k: &mut Kernel, id: i32, policy: i32, priority: Ptr<u32>) -> Reply {
    let priority = k.memory().get_optional(priority)?.ok_or(Errno::EINVAL)?;
    let index = find(k, id)?;
    check_policy(policy, priority)?;
    k.threads[index].settings.policy = policy;
    Ok(0)
}

pub(super) fn getscheduler(k: &mut Kernel, id: i32) -> Reply {
    Ok(settings(k, id)?.policy.into())
}

pub(super) fn setparam(k: &mut Kernel, id: i32, priority: Ptr<u32>) -> Reply {
    setscheduler(k, id, settings(k, id)?.policy, priority)
}

pub(super) fn getparam(k: &mut Kernel, id: i32, priority: Ptr<u32>) -> Reply {
    if priority.is_null() {
        return Err(Errno::EINVAL.into());
    }
    settings(k, id)?;
    k.memory().set(priority, 0)?;
    Ok(0)
}

pub(super) fn setattr(k: &mut Kernel, id: i32, from: Ptr, flags: u32) -> Reply {
    let new = k.memory().get_optional(from.cast::<sched_attr>())?;
    let new = new.filter(|_| flags == 0).ok_or(Errno::EINVAL)?;
    if new.size != 0 && !ATTRIBUTE_SIZES.contains(&new.size) {
        return Err(Errno::E2BIG.into());
    }
    let policy = match new.sched_flags {
        0 => new.sched_policy as i32,
        1 => new.sched_policy as i32 | SCHED_RESET_ON_FORK,
        other => return Err(unavailable(Errno::EINVAL, format!("{other:#x}"))),
    };
    let index = find(k, id)?;
    check_policy(policy, new.sched_priority)?;
    if new.sched_policy as i32 != SCHED_IDLE {
        set_nice(k, index, new.sched_nice).map_err(|_| Errno::EPERM)?;
    }
    k.threads[index].settings.policy = policy;
    Ok(0)
}

pub(super) fn getattr(k: &mut Kernel, id: i32, out: Ptr, len: u32, flags: u32) -> Reply {
    if out.is_null() || flags != 0 || !ATTRIBUTE_SIZES.contains(&len) {
        return Err(Errno::EINVAL.into());
    }
    let settings = settings(k, id)?;
    let attributes = pack!(sched_attr {
        size: *ATTRIBUTE_SIZES.start(),
        sched_policy: settings.class() as u32,
        sched_flags: u64::from(settings.policy != settings.class()),
        sched_nice: settings.nice
    });
    k.memory().set(out.cast(), attributes)?;
    Ok(0)
}

/// Reports a fixed time slice.
pub(super) fn rr_get_interval(k: &mut Kernel, id: i32, out: Ptr<libc::timespec>) -> Reply {
    settings(k, id)?;
    write_duration(k, out, TICK)?;
    Ok(0)
}

pub(super) fn setaffinity(k: &mut Kernel, id: u32, len: u32, mask: Ptr<u8>) -> Reply {
    let bytes = k.memory().read(mask, len.min(8) as usize)?;
    let mask = (bytes.iter().rev()).fold(0, |mask, byte| mask << 8 | u64::from(*byte));
    let index = k.thread_index(id).ok_or(Errno::ESRCH)?;
    match mask & u64::MAX >> (64 - k.cpus) {
        0 => return Err(Errno::EINVAL.into()),
        mask => k.threads[index].settings.affinity = mask,
    }
    Ok(0)
}

pub(super) fn getaffinity(k: &mut Kernel, id: u32, len: u32, out: Ptr<u64>) -> Reply {
    if len == 0 || !len.is_multiple_of(8) {
        return Err(Errno::EINVAL.into());
    }
    let settings = k.settings_of(id).ok_or(Errno::ESRCH)?;
    k.memory().set(out, settings.affinity)?;
    Ok(8)
}

pub(super) fn getcpu(k: &mut Kernel, cpu: Ptr<u32>, node: Ptr<u32>) -> Reply {
    let first = k.thread().settings.affinity.trailing_zeros();
    k.memory().set_optional(cpu, first)?;
    k.memory().set_optional(node, 0)?;
    Ok(0)
}

/// Returns the indexes of one thread, or of those of a process group or user. There is at least one.
fn select(k: &mut Kernel, kind: u32, id: u32) -> Result<Vec<usize>, Errno> {
    let group = if id == 0 { k.own_member().group } else { id };
    let user = if id == 0 { k.sender().user } else { id };
    let all = 0..k.threads.len();
    let found: Vec<usize> = match kind as _ {
        libc::PRIO_PROCESS => k.thread_index(id).into_iter().collect(),
        libc::PRIO_PGRP => all
            .filter(|index| k.family[&k.threads[*index].pid].group == group)
            .collect(),
        libc::PRIO_USER => all
            .filter(|index| k.threads[*index].settings.credentials.user.real == user)
            .collect(),
        _ => return Err(Errno::EINVAL),
    };
    Some(found).filter(|it| !it.is_empty()).ok_or(Errno::ESRCH)
}

fn set_nice(k: &mut Kernel, index: usize, nice: i32) -> Result<(), Errno> {
    let (thread, nice) = (&mut k.threads[index], nice.clamp(-20, 19));
    let [limit, _] = k.processes[&thread.pid].limit(libc::RLIMIT_NICE as _);
    if nice < thread.settings.nice && (NICE_BASE - nice) as u64 > limit {
        return Err(Errno::EACCES);
    }
    thread.settings.nice = nice;
    Ok(())
}

pub(super) fn setpriority(k: &mut Kernel, kind: u32, id: u32, nice: i32) -> Reply {
    for index in select(k, kind, id)? {
        set_nice(k, index, nice)?;
    }
    Ok(0)
}

pub(super) fn getpriority(k: &mut Kernel, kind: u32, id: u32) -> Reply {
    let threads = select(k, kind, id)?.into_iter();
    let lowest = threads.map(|index| k.threads[index].settings.nice).min();
    Ok((NICE_BASE - lowest.unwrap_or(0)).into())
}

pub(super) fn ioprio_set(k: &mut Kernel, kind: u32, id: u32, priority: u32) -> Reply {
    // The classes are none, real-time, best-effort and idle.
    match (priority >> 13 & 7, priority & 7) {
        (0, 0) | (2 | 3, _) => {}
        (1, _) => return Err(unavailable(Errno::EPERM, "IOPRIO_CLASS_RT")),
        _ => return Err(Errno::EINVAL.into()),
    }
    for index in select(k, kind.wrapping_sub(1), id)? {
        k.threads[index].settings.io_priority = priority as u16;
    }
    Ok(0)
}

pub(super) fn ioprio_get(k: &mut Kernel, kind: u32, id: u32) -> Reply {
    let threads = select(k, kind.wrapping_sub(1), id)?.into_iter();
    let best = threads
        .map(|index| k.threads[index].settings.io_priority)
        .min();
    Ok(best.unwrap_or(0).into())
}
