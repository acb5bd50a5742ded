//! The creation, settings and exit of threads. The program sees only simulated thread ids.

use super::{futex, processes, robust};
use crate::{
    linux::{
        end::End,
        kernel::{Args, Kernel, Reply, Stop, Thread, Wait, unsupported},
    },
    program::Exit,
};
use nix::errno::Errno;

/// The most threads that a program may have at once.
const THREADS_MAX: usize = 4_096;

/// The number of consecutive yields after which the pause stops growing, at about a millisecond.
const YIELD_BACKOFF_MAX: u32 = 8;

pub(super) fn clone(k: &mut Kernel, a: Args) -> Reply {
    const THREAD: i32 = libc::CLONE_VM
        | libc::CLONE_FS
        | libc::CLONE_FILES
        | libc::CLONE_SIGHAND
        | libc::CLONE_THREAD;
    const OPTIONAL: i32 = libc::CLONE_SYSVSEM | libc::CLONE_SETTLS | libc::CLONE_DETACHED;
    // These would make the kernel write real ids, so the supervisor handles them.
    const IDS: i32 =
        libc::CLONE_PARENT_SETTID | libc::CLONE_CHILD_SETTID | libc::CLONE_CHILD_CLEARTID;
    let flags = a.int(0);
    if flags & libc::CLONE_THREAD == 0 {
        return processes::clone(k, a);
    }
    if flags & !(OPTIONAL | IDS) != THREAD {
        return Err(unsupported(format!("threads with the flags {flags:#x}")));
    }
    if k.threads.len() >= THREADS_MAX {
        return Err(Errno::EAGAIN.into());
    }
    let args = [(flags & !IDS) as u64, a[1], a[2], a[3], a[4], a[5]];
    let (tracee, parent) = k.traced();
    let traced = tracee.clone_thread(parent, args)?;
    k.last_thread_id += 1;
    let mut thread = Thread::new(k.last_thread_id, k.pid(), traced);
    for (flag, address) in [
        (libc::CLONE_PARENT_SETTID, a[2]),
        (libc::CLONE_CHILD_SETTID, a[3]),
    ] {
        if flags & flag != 0 {
            // Linux also ignores a bad address here.
            _ = k.memory().write_u32(address, thread.id);
        }
    }
    if flags & libc::CLONE_CHILD_CLEARTID != 0 {
        thread.exit_futex = a[3];
    }
    k.threads.push(thread);
    Ok(k.last_thread_id.into())
}

pub(super) fn exit(k: &mut Kernel, a: Args) -> Reply {
    if k.threads_in(k.pid()).count() == 1 {
        return exit_group(k, a);
    }
    k.hand_over_signals(k.current, u64::MAX);
    let thread = k.threads.remove(k.current);
    robust::release(k, thread.id, thread.robust_list)?;
    k.tracee().exit_thread(&thread.traced)?;
    if thread.exit_futex != 0 && k.memory().write_u32(thread.exit_futex, 0).is_ok() {
        futex::wake(k, thread.exit_futex, 1)?;
    }
    Err(Stop::ThreadExited)
}

pub(super) fn exit_group(_: &mut Kernel, a: Args) -> Reply {
    Err(End::Exited(Exit::Code(a.int(0) & 0xff)).into())
}

pub(super) fn set_tid_address(k: &mut Kernel, a: Args) -> Reply {
    k.thread().exit_futex = a[0];
    Ok(k.thread().id.into())
}

pub(super) fn set_robust_list(k: &mut Kernel, a: Args) -> Reply {
    k.thread().robust_list = a[0];
    Ok(0)
}

pub(super) fn get_robust_list(k: &mut Kernel, a: Args) -> Reply {
    const HEAD_LEN: u64 = 24;
    let id = if a.int(0) == 0 {
        k.thread().id
    } else {
        a[0] as u32
    };
    let thread = k.threads.iter().find(|thread| thread.id == id);
    let head = thread.ok_or(Errno::ESRCH)?.robust_list;
    k.memory().write_words(a[1], &[head])?;
    k.memory().write_words(a[2], &[HEAD_LEN])?;
    Ok(0)
}

pub(super) fn arch_prctl(k: &mut Kernel, a: Args) -> Reply {
    const SEGMENT_BASE_REQUESTS: std::ops::RangeInclusive<u64> = 0x1001..=0x1004;
    match SEGMENT_BASE_REQUESTS.contains(&a[0]) {
        true => k.execute(libc::SYS_arch_prctl, a.0),
        false => Err(Errno::EINVAL.into()),
    }
}

pub(super) fn prctl(k: &mut Kernel, a: Args) -> Reply {
    match a.int(0) {
        libc::PR_SET_NAME | libc::PR_GET_NAME | libc::PR_SET_THP_DISABLE => {
            k.execute(libc::SYS_prctl, a.0)
        }
        libc::PR_SET_PDEATHSIG if a[1] <= 64 => {
            k.own_process().parent_death_signal = a.int(1);
            Ok(0)
        }
        libc::PR_SET_CHILD_SUBREAPER => {
            k.own_process().is_subreaper = a[1] != 0;
            Ok(0)
        }
        option @ (libc::PR_GET_PDEATHSIG | libc::PR_GET_CHILD_SUBREAPER) => {
            let value = match option {
                libc::PR_GET_PDEATHSIG => k.own_process().parent_death_signal as u32,
                _ => k.own_process().is_subreaper.into(),
            };
            k.memory().write_u32(a[1], value)?;
            Ok(0)
        }
        // Timers have their own slack, nothing can gain privileges, and no core is ever dumped.
        libc::PR_SET_TIMERSLACK
        | libc::PR_SET_NO_NEW_PRIVS
        | libc::PR_SET_KEEPCAPS
        | libc::PR_SET_DUMPABLE => Ok(0),
        _ => Err(Errno::EINVAL.into()),
    }
}

/// Pauses the thread, for longer each time that it yields in a row.
pub(super) fn sched_yield(k: &mut Kernel, _: Args) -> Reply {
    if k.call().has_waited {
        return Ok(0);
    }
    let yields = (k.thread().yields + 1).min(YIELD_BACKOFF_MAX);
    k.thread().yields = yields;
    Err(Wait::delay(k.clock.after(k.timing.backoff(yields))).into())
}

pub(super) fn sched_getaffinity(k: &mut Kernel, a: Args) -> Reply {
    if a[1] == 0 || !a[1].is_multiple_of(8) {
        return Err(Errno::EINVAL.into());
    }
    k.memory().write_words(a[2], &[u64::MAX >> (64 - k.cpus)])?;
    Ok(8)
}

pub(super) fn sched_getparam(k: &mut Kernel, a: Args) -> Reply {
    k.memory().write_u32(a[1], 0)?;
    Ok(0)
}

/// Accepts only priority 0, because every thread has the default policy.
pub(super) fn sched_setparam(k: &mut Kernel, a: Args) -> Reply {
    match k.memory().read_u32(a[1])? {
        0 => Ok(0),
        _ => Err(Errno::EINVAL.into()),
    }
}

pub(super) fn getcpu(k: &mut Kernel, a: Args) -> Reply {
    for address in [a[0], a[1]].into_iter().filter(|address| *address != 0) {
        k.memory().write_u32(address, 0)?;
    }
    Ok(0)
}
