//! Sending signals and waiting for them.

use super::time::{TIMESPEC, timeout_at};
use crate::linux::kernel::{Action, Args, INIT, Kernel, OnSignal, Reply, Signal, Wait, signal_bit};
use nix::errno::Errno;

/// Returns the signal, or `None` for 0, which only tests whether the target exists.
fn signal_argument(signal: i32) -> Result<Option<i32>, Errno> {
    match signal {
        0 => Ok(None),
        1..=64 => Ok(Some(signal)),
        _ => Err(Errno::EINVAL),
    }
}

/// Makes the current call wait with the signal mask at `address`, unless that is null.
pub(super) fn use_mask_while_waiting(k: &mut Kernel, address: u64) -> Result<(), Errno> {
    if address != 0 && k.call().signal_mask.is_none() {
        let [mask] = k.memory().read_words(address)?;
        k.call().signal_mask = Some(mask & !signal_bit(libc::SIGKILL));
    }
    Ok(())
}

pub(super) fn rt_sigaction(k: &mut Kernel, a: Args) -> Reply {
    // The call may overwrite the new action with the old one.
    let new = (a[1] != 0)
        .then(|| k.memory().read_words(a[1]))
        .transpose()?;
    let result = k.execute(libc::SYS_rt_sigaction, a.0)?;
    if let (0, Some([handler, flags, _restorer, mask])) = (result, new) {
        let action = Action {
            handler,
            flags,
            mask,
        };
        k.set_action(a.int(0), action);
    }
    Ok(result)
}

pub(super) fn rt_sigprocmask(k: &mut Kernel, a: Args) -> Reply {
    let result = k.thread().traced.change_signal_mask(a.0)?;
    if k.thread().pending_signals.set() != 0 {
        let blocked = k.thread().traced.signal_mask()?;
        k.hand_over_signals(k.current, blocked);
    }
    Ok(result)
}

pub(super) fn rt_sigpending(k: &mut Kernel, a: Args) -> Reply {
    let pending = k.pending_signals();
    let blocked = k.thread().traced.signal_mask()?;
    k.memory().write_words(a[0], &[pending & blocked])?;
    Ok(0)
}

pub(super) fn pause(_: &mut Kernel, _: Args) -> Reply {
    Err(Wait::sleep(None, OnSignal::Fail).into())
}

pub(super) fn rt_sigsuspend(k: &mut Kernel, a: Args) -> Reply {
    use_mask_while_waiting(k, a[0])?;
    pause(k, a)
}

pub(super) fn rt_sigtimedwait(k: &mut Kernel, a: Args) -> Reply {
    let deadline = timeout_at(k, a[2], TIMESPEC)?;
    let [set] = k.memory().read_words(a[0])?;
    let Some(signal) = k.take_signal(set) else {
        return match k.has_passed(deadline) {
            true => Err(Errno::EAGAIN.into()),
            false => Err(Wait::sleep(deadline, OnSignal::Fail).into()),
        };
    };
    if a[1] != 0 {
        k.memory().write(a[1], &signal.to_bytes())?;
    }
    Ok(signal.number.into())
}

pub(super) fn kill(k: &mut Kernel, a: Args) -> Reply {
    let (number, own, own_group) = (signal_argument(a.int(1))?, k.pid(), k.own_member().group);
    // The id of any thread also identifies its process.
    let named = k.threads.iter().find(|thread| thread.id as i32 == a.int(0));
    let named = named.map_or(a.int(0) as u32, |thread| thread.pid);
    let targets = match a.int(0) {
        1.. => k.processes_named(named as i32),
        0 => k.processes_named(-(own_group as i32)),
        -1 => k.family.keys().copied().filter(|pid| *pid != own).collect(),
        group => k.processes_named(group),
    };
    if targets.is_empty() {
        return Err(if named == INIT {
            Errno::EPERM
        } else {
            Errno::ESRCH
        }
        .into());
    }
    if let Some(number) = number {
        for pid in targets {
            k.send_signal(pid, None, Signal::from_process(number, libc::SI_USER, own))?;
        }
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
        Some(_) if !k.send_signal(pid, thread, signal)? => Err(Errno::EAGAIN.into()),
        _ => Ok(0),
    }
}

pub(super) fn tgkill(k: &mut Kernel, a: Args) -> Reply {
    let signal = Signal::from_process(a.int(2), libc::SI_TKILL, k.pid());
    send_to(k, a.int(0), Some(a.int(1)), signal)
}

pub(super) fn tkill(k: &mut Kernel, a: Args) -> Reply {
    let thread = k.threads.iter().find(|thread| thread.id as i32 == a.int(0));
    let pid = thread.ok_or(Errno::ESRCH)?.pid;
    tgkill(k, a.insert(0, pid as i32))
}

/// Reads the `siginfo_t` at `address` that the program wants to send to the process `pid`.
fn read_signal(k: &Kernel, pid: i32, number: i32, address: u64) -> Result<Signal, Errno> {
    let bytes = k.memory().read(address, 48)?;
    let word = |index: usize| i32::from_le_bytes(bytes.as_chunks().0[index]);
    let (code, fields) = (word(2), std::array::from_fn(|index| word(4 + index)));
    // A process cannot pose as the kernel or as `kill` towards another one.
    match (code >= 0 || code == libc::SI_TKILL) && pid as u32 != k.pid() {
        true => Err(Errno::EPERM),
        false => Ok(Signal {
            fields,
            ..Signal::new(number, code)
        }),
    }
}

pub(super) fn rt_sigqueueinfo(k: &mut Kernel, a: Args) -> Reply {
    let signal = read_signal(k, a.int(0), a.int(1), a[2])?;
    send_to(k, a.int(0), None, signal)
}

pub(super) fn rt_tgsigqueueinfo(k: &mut Kernel, a: Args) -> Reply {
    let signal = read_signal(k, a.int(0), a.int(2), a[3])?;
    send_to(k, a.int(0), Some(a.int(1)), signal)
}
