//! Sending signals and waiting for them.

use super::time::timeout_at;
use crate::linux::{
    abi::{Ptr, Signum},
    credentials::permit,
    kernel::{Action, INIT, Init, Kernel, OnSignal, Reply, Signal, Wait, signal_bit},
    sys::trace::SignalInfo,
};
use linux_raw_sys::general::kernel_sigaction;
use nix::errno::Errno;
use std::mem::offset_of;

/// Returns the signal, or `None` for 0, which only tests whether the target exists.
fn signal_argument(signal: i32) -> Result<Option<i32>, Errno> {
    match signal {
        0 => Ok(None),
        1..=64 => Ok(Some(signal)),
        _ => Err(Errno::EINVAL),
    }
}

/// Makes the current call wait with the signal mask at `address`, unless that is null.
pub(super) fn use_mask_while_waiting(k: &mut Kernel, address: Ptr<u64>) -> Result<(), Errno> {
    if !address.is_null() && k.call().signal_mask.is_none() {
        let mask = k.memory().get(address)?;
        k.call().signal_mask = Some(mask & !signal_bit(libc::SIGKILL));
    }
    Ok(())
}

pub(super) fn rt_sigaction(
    k: &mut Kernel,
    number: Signum,
    new: Ptr<kernel_sigaction>,
    _old: Ptr,
) -> Reply {
    // The call may overwrite the new action with the old one.
    let new = k.memory().get_optional(new)?;
    let result = k.forward()?;
    if let (0, Some(new)) = (result, new) {
        let action = Action {
            handler: new.sa_handler_kernel.map_or(0, |code| code as usize as u64),
            flags: new.sa_flags,
            mask: new.sa_mask.sig[0],
        };
        let restorer = new.sa_restorer.map_or(0, |code| code as usize as u64);
        let words = [action.handler, action.flags, restorer, action.mask];
        k.tracee().trap_signal().note_action(number.0, words);
        k.set_action(number.0, action);
    }
    Ok(result)
}

pub(super) fn rt_sigprocmask(k: &mut Kernel, _how: i32, _new: Ptr, _old: Ptr) -> Reply {
    let result = k.thread().traced.change_signal_mask()?;
    if k.thread().pending_signals.set() != 0 {
        let blocked = k.thread().traced.signal_mask()?;
        k.hand_over_signals(k.current, blocked);
    }
    Ok(result)
}

pub(super) fn rt_sigpending(k: &mut Kernel, out: Ptr<u64>) -> Reply {
    let pending = k.pending_signals();
    let blocked = k.thread().traced.signal_mask()?;
    k.memory().set(out, pending & blocked)?;
    Ok(0)
}

pub(super) fn pause(_: &mut Kernel) -> Reply {
    Err(Wait::sleep(None, OnSignal::Fail).into())
}

pub(super) fn rt_sigsuspend(k: &mut Kernel, mask: Ptr<u64>) -> Reply {
    use_mask_while_waiting(k, mask)?;
    pause(k)
}

pub(super) fn rt_sigtimedwait(
    k: &mut Kernel,
    set: Ptr<u64>,
    info: Ptr<SignalInfo>,
    timeout: Ptr<libc::timespec>,
) -> Reply {
    let deadline = timeout_at(k, timeout)?;
    let set = k.memory().get(set)?;
    let Some(signal) = k.take_signal(set) else {
        return if k.has_passed(deadline) {
            Err(Errno::EAGAIN.into())
        } else {
            Err(Wait::sleep(deadline, OnSignal::Fail).into())
        };
    };
    k.memory().set_optional(info, signal.packed())?;
    Ok(signal.number.into())
}

pub(super) fn kill(k: &mut Kernel, target: i32, number: Signum) -> Reply {
    let (number, own, own_group) = (signal_argument(number.0)?, k.pid(), k.own_member().group);
    // The id of any thread also identifies its process.
    let named = k.threads.iter().find(|thread| thread.id as i32 == target);
    let named = named.map_or(target as u32, |thread| thread.pid);
    let mut targets = match target {
        1.. if named == INIT && !k.family.contains_key(&INIT) => return signal_init(k, number),
        1.. => k.processes_named(named as i32),
        0 => k.processes_named(-(own_group as i32)),
        -1 => Vec::from_iter(
            k.family
                .keys()
                .copied()
                .filter(|pid| ![own, INIT].contains(pid)),
        ),
        group => k.processes_named(group),
    };
    if targets.is_empty() {
        return Err(Errno::ESRCH.into());
    }
    targets.retain(|pid| may_signal(k, *pid, None, number));
    permit(target == -1 || !targets.is_empty())?;
    if let Some(number) = number {
        for pid in targets {
            k.send_signal(
                pid,
                None,
                Signal::from_process(number, libc::SI_USER, k.sender()),
            )?;
        }
    }
    Ok(0)
}

/// Returns whether the current thread may signal the process `pid`, or one of its threads.
fn may_signal(k: &Kernel, pid: u32, thread: Option<u32>, number: Option<i32>) -> bool {
    pid == k.pid()
        || (k.credentials()).may_signal(&k.credentials_of(thread.unwrap_or(pid)))
        || (number == Some(libc::SIGCONT) && k.family[&pid].session == k.family[&k.pid()].session)
}

/// Sends a signal to an init process that is not part of the program.
fn signal_init(k: &mut Kernel, number: Option<i32>) -> Reply {
    const NOT_FORWARDED: [i32; 3] = [libc::SIGKILL, libc::SIGSTOP, libc::SIGCHLD];
    let Init::Forwarder(init) = &k.init else {
        return Err(Errno::EPERM.into());
    };
    permit(k.credentials().may_signal(init))?;
    if let Some(number) = number.filter(|it| !NOT_FORWARDED.contains(it)) {
        let signal = Signal::from_process(number, libc::SI_USER, init.sender(INIT));
        k.send_signal(k.init.first_and_parent().0, None, signal)?;
    }
    Ok(0)
}

/// Sends `signal`, unless its number is 0, to a process or to one of its threads.
fn send_to(k: &mut Kernel, pid: i32, thread: Option<i32>, signal: Signal) -> Reply {
    let number = signal_argument(signal.number)?;
    let (pid, thread) = (pid as u32, thread.map(|id| id as u32));
    let exists = match thread {
        Some(id) => k
            .threads
            .iter()
            .any(|thread| (thread.pid, thread.id) == (pid, id)),
        None => k.family.contains_key(&pid),
    };
    match number {
        _ if !exists => Err(Errno::ESRCH.into()),
        _ if !may_signal(k, pid, thread, number) => Err(Errno::EPERM.into()),
        Some(_) if !k.send_signal(pid, thread, signal)? => Err(Errno::EAGAIN.into()),
        _ => Ok(0),
    }
}

pub(super) fn tgkill(k: &mut Kernel, pid: i32, id: i32, number: Signum) -> Reply {
    let signal = Signal::from_process(number.0, libc::SI_TKILL, k.sender());
    send_to(k, pid, Some(id), signal)
}

pub(super) fn tkill(k: &mut Kernel, id: i32, number: Signum) -> Reply {
    let thread = k.threads.iter().find(|thread| thread.id as i32 == id);
    let pid = thread.ok_or(Errno::ESRCH)?.pid;
    tgkill(k, pid as i32, id, number)
}

/// Reads the `siginfo_t` at `address` that the program wants to send to the process `pid`.
fn read_signal(
    k: &Kernel,
    pid: i32,
    number: i32,
    address: Ptr<SignalInfo>,
) -> Result<Signal, Errno> {
    let len = offset_of!(SignalInfo, unused);
    let SignalInfo { code, fields, .. } = k.memory().get_prefix(address, len)?;
    // A process cannot pose as the kernel or as `kill` towards another one.
    if (code >= 0 || code == libc::SI_TKILL) && pid as u32 != k.pid() {
        Err(Errno::EPERM)
    } else {
        Ok(Signal {
            fields,
            ..Signal::new(number, code)
        })
    }
}

pub(super) fn rt_sigqueueinfo(
    k: &mut Kernel,
    pid: i32,
    number: Signum,
    info: Ptr<SignalInfo>,
) -> Reply {
    let signal = read_signal(k, pid, number.0, info)?;
    send_to(k, pid, None, signal)
}

pub(super) fn rt_tgsigqueueinfo(
    k: &mut Kernel,
    pid: i32,
    id: i32,
    number: Signum,
    info: Ptr<SignalInfo>,
) -> Reply {
    let signal = read_signal(k, pid, number.0, info)?;
    send_to(k, pid, Some(id), signal)
}
