//! The creation, settings and exit of threads. The program sees only simulated thread ids.

use super::{capabilities, futex, processes, robust};
use crate::{
    linux::{
        abi::{Flags, Ptr},
        end::End,
        kernel::{Kernel, Reply, Stop, Thread, ThreadName, Wait, unavailable, unsupported},
    },
    program::Exit,
};
use linux_raw_sys::general::robust_list_head;
use nix::errno::Errno;

/// The most threads that a program may have at once.
const THREADS_MAX: usize = 4_096;

/// The number of consecutive yields after which the pause stops growing, at about a millisecond.
const YIELD_BACKOFF_MAX: u32 = 8;

const PR_GET_AUXV: i32 = 0x4155_5856;

pub(super) fn clone(
    k: &mut Kernel,
    flags: Flags,
    stack: Ptr,
    parent_id: Ptr<u32>,
    child_id: Ptr<u32>,
    tls: Ptr,
) -> Reply {
    const THREAD: i32 = libc::CLONE_VM
        | libc::CLONE_FS
        | libc::CLONE_FILES
        | libc::CLONE_SIGHAND
        | libc::CLONE_THREAD;
    const OPTIONAL: i32 = libc::CLONE_SYSVSEM | libc::CLONE_SETTLS | libc::CLONE_DETACHED;
    // These would make the kernel write real ids, so the supervisor handles them.
    const IDS: i32 =
        libc::CLONE_PARENT_SETTID | libc::CLONE_CHILD_SETTID | libc::CLONE_CHILD_CLEARTID;
    let flags = flags.0;
    if flags & libc::CLONE_THREAD == 0 {
        let args = processes::CloneArgs {
            flags,
            stack,
            ids: [parent_id, child_id],
            tls,
        };
        return processes::clone(k, args);
    }
    if flags & !(OPTIONAL | IDS) != THREAD {
        return Err(unsupported(format!("threads with the flags {flags:#x}")));
    }
    if k.threads.len() >= THREADS_MAX {
        return Err(Errno::EAGAIN.into());
    }
    let args = [(flags & !IDS) as u64, stack.0, 0, 0, tls.0, 0];
    let (tracee, parent) = k.traced();
    let traced = tracee.clone_thread(parent, args)?;
    k.last_thread_id += 1;
    let mut thread = Thread::new(
        k.last_thread_id,
        k.pid(),
        traced,
        k.thread().settings.inherit(),
    );
    for (flag, address) in [
        (libc::CLONE_PARENT_SETTID, parent_id),
        (libc::CLONE_CHILD_SETTID, child_id),
    ] {
        if flags & flag != 0 {
            // Linux also ignores a bad address here.
            _ = k.memory().set(address, thread.id);
        }
    }
    if flags & libc::CLONE_CHILD_CLEARTID != 0 {
        thread.exit_futex = child_id;
    }
    thread.vitals = k.thread().vitals.for_child();
    k.threads.push(thread);
    Ok(k.last_thread_id.into())
}

pub(super) fn exit(k: &mut Kernel, code: i32) -> Reply {
    if k.threads_in(k.pid()).count() == 1 {
        return exit_group(k, code);
    }
    k.hand_over_signals(k.current, u64::MAX);
    let mut thread = k.threads.remove(k.current);
    k.examine_thread_exit(&mut thread);
    robust::release(k, thread.id, thread.robust_list)?;
    k.tracee().exit_thread(&mut thread.traced)?;
    if !thread.exit_futex.is_null() && k.memory().set(thread.exit_futex, 0).is_ok() {
        futex::wake(k, thread.exit_futex, 1)?;
    }
    Err(Stop::ThreadExited)
}

pub(super) fn exit_group(k: &mut Kernel, code: i32) -> Reply {
    if let Some(argument) = k.delay_exit(code)? {
        return Ok(argument as i64);
    }
    k.report_caught_panics();
    Err(End::Exited(Exit::Code(code & 0xff)).into())
}

pub(super) fn set_tid_address(k: &mut Kernel, word: Ptr<u32>) -> Reply {
    k.thread().exit_futex = word;
    Ok(k.thread().id.into())
}

pub(super) fn set_robust_list(k: &mut Kernel, head: Ptr<robust_list_head>) -> Reply {
    k.thread().robust_list = head;
    Ok(0)
}

pub(super) fn get_robust_list(k: &mut Kernel, id: u32, out: Ptr<u64>, len: Ptr<u64>) -> Reply {
    let id = if id == 0 { k.thread().id } else { id };
    let thread = k.threads.iter().find(|thread| thread.id == id);
    let head = thread.ok_or(Errno::ESRCH)?.robust_list;
    k.memory().set(out, head.0)?;
    k.memory().set(len, size_of::<robust_list_head>() as u64)?;
    Ok(0)
}

pub(super) fn arch_prctl(k: &mut Kernel, request: u64, _address: Ptr) -> Reply {
    const SEGMENT_BASE_REQUESTS: std::ops::RangeInclusive<u64> = 0x1001..=0x1004;
    if SEGMENT_BASE_REQUESTS.contains(&request) {
        k.forward()
    } else {
        Err(unavailable(Errno::EINVAL, format!("{request:#x}")))
    }
}

/// Copies the start of the auxiliary vector, and returns the size of the kernel's array for it.
fn get_auxiliary_vector(k: &mut Kernel) -> Reply {
    const ARRAY_LEN: usize = 448;
    let (_, [_, out, len, 0, 0, _]) = k.thread().traced.call() else {
        return Err(Errno::EINVAL.into());
    };
    let mut vector = k.memory().auxiliary_vector()?;
    vector.resize(ARRAY_LEN.min(len as usize), 0);
    k.memory().write(out, &vector)?;
    Ok(ARRAY_LEN as i64)
}

pub(super) fn prctl(k: &mut Kernel, option: i32, value: u64) -> Reply {
    match option {
        libc::PR_SET_NAME => {
            let text = match k.memory().read_string(Ptr::new(value), ThreadName::LEN_MAX) {
                Err(Errno::ENAMETOOLONG) => k.memory().read(value, ThreadName::LEN_MAX)?,
                text => text?,
            };
            k.thread().settings.name = ThreadName::new(&text);
            Ok(0)
        }
        libc::PR_GET_NAME => {
            let name = k.thread().settings.name;
            k.memory().write(value, &name.0)?;
            Ok(0)
        }
        PR_GET_AUXV => get_auxiliary_vector(k),
        libc::PR_SET_THP_DISABLE => k.forward(),
        libc::PR_SET_PDEATHSIG if value <= 64 => {
            k.own_process().parent_death_signal = value as i32;
            Ok(0)
        }
        libc::PR_SET_CHILD_SUBREAPER => {
            k.own_process().is_subreaper = value != 0;
            Ok(0)
        }
        option @ (libc::PR_GET_PDEATHSIG | libc::PR_GET_CHILD_SUBREAPER) => {
            let setting = match option {
                libc::PR_GET_PDEATHSIG => k.own_process().parent_death_signal as u32,
                _ => k.own_process().is_subreaper.into(),
            };
            k.memory().set(Ptr::new(value), setting)?;
            Ok(0)
        }
        // Timers have their own slack, and no core is ever dumped.
        libc::PR_SET_TIMERSLACK | libc::PR_SET_DUMPABLE => Ok(0),
        _ => capabilities::prctl(k, option),
    }
}

/// Pauses the thread, for longer each time that it yields in a row.
pub(super) fn sched_yield(k: &mut Kernel) -> Reply {
    if k.call().has_waited {
        return Ok(0);
    }
    k.thread().yields = (k.thread().yields + 1).min(YIELD_BACKOFF_MAX);
    k.thread().all_yields = k.thread().all_yields.saturating_add(1);
    let yields = if k.timing.is_punctual {
        k.thread().all_yields
    } else {
        k.thread().yields
    };
    Err(Wait::delay(k.clock.after(k.timing.yield_pause(yields))).into())
}
