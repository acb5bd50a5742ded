//! Sending signals and waiting for them. A program can signal only itself.

use super::time::{TIMESPEC, timeout_at};
use crate::linux::{
    kernel::{Action, Args, Kernel, OnSignal, Reply, Wait, signal_bit},
    tracee::{PROCESS_ID, USER_ID},
};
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
        k.signals.set_action(&mut k.threads, a.int(0), action);
    }
    Ok(result)
}

pub(super) fn rt_sigprocmask(k: &mut Kernel, a: Args) -> Reply {
    Ok(k.thread().traced.change_signal_mask(a.0)?)
}

pub(super) fn rt_sigpending(k: &mut Kernel, a: Args) -> Reply {
    let pending = k.thread().pending_signals | k.signals.pending;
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
    let Some(signal) = k.signals.take(&mut k.threads[k.current], set) else {
        return match k.has_passed(deadline) {
            true => Err(Errno::EAGAIN.into()),
            false => Err(Wait::sleep(deadline, OnSignal::Fail).into()),
        };
    };
    if a[1] != 0 {
        let mut info = [0; 16];
        (info[0], info[2]) = (
            signal as u64,
            u64::from(USER_ID) << 32 | u64::from(PROCESS_ID),
        );
        k.memory().write_words(a[1], &info)?;
    }
    Ok(signal.into())
}

pub(super) fn kill(k: &mut Kernel, a: Args) -> Reply {
    let signal = signal_argument(a.int(1))?;
    // 0 and the negated id name the program's process group.
    if ![0, PROCESS_ID].contains(&a.int(0).unsigned_abs()) {
        return Err(Errno::ESRCH.into());
    }
    if let Some(signal) = signal {
        k.signals.send(&mut k.threads, signal)?;
    }
    Ok(0)
}

pub(super) fn tgkill(k: &mut Kernel, a: Args) -> Reply {
    let signal = signal_argument(a.int(2))?;
    let is_target = |id: u32| (a.int(0), a.int(1)) == (PROCESS_ID as i32, id as i32);
    let thread = k
        .threads
        .iter_mut()
        .find(|thread| is_target(thread.id))
        .ok_or(Errno::ESRCH)?;
    if let Some(signal) = signal {
        thread.pending_signals |= signal_bit(signal);
        thread.wake_for_signal();
    }
    Ok(0)
}
