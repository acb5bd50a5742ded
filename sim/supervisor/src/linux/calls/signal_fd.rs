//! Receiving signals through a descriptor.

use super::descriptors::CREATION_FLAGS;
use crate::linux::{
    abi::{FdFlags, Ptr, Symbolic, pack},
    kernel::{Kernel, OnSignal, Reply, Signal, Wait},
    objects::Object,
    sys::trace::SignalFields,
    tracee::Buffers,
};
use nix::errno::Errno;

const RECORD_LEN: usize = size_of::<libc::signalfd_siginfo>();

pub(super) fn signalfd4(k: &mut Kernel, fd: i32, set: Ptr<u64>, len: u64, flags: FdFlags) -> Reply {
    if len != 8 || flags.has(!CREATION_FLAGS) {
        return Err(Errno::EINVAL.into());
    }
    let mask = k.memory().get(set)?;
    if fd == -1 {
        let object = Object::SignalFd(k.signal_board.subscribe(mask));
        return Ok(k.open(object, libc::O_RDWR | flags.0)?.into());
    }
    let Object::SignalFd(signals) = &mut k.file(fd)?.object else {
        return Err(Errno::EINVAL.into());
    };
    signals.mask = mask;
    k.signal_board.note_signal();
    Ok(fd.into())
}

/// Returns the `signalfd_siginfo` of a signal.
fn record(signal: Signal) -> Vec<u8> {
    let fields_if = |applies: bool| {
        if applies {
            signal.fields
        } else {
            SignalFields::default()
        }
    };
    let timer = fields_if(signal.code == libc::SI_TIMER);
    let sender = fields_if(signal.code != libc::SI_TIMER);
    let child = fields_if(signal.code > 0 && signal.number == libc::SIGCHLD);
    let value = fields_if(signal.code < 0).value;
    let record = pack!(libc::signalfd_siginfo {
        ssi_signo: signal.number as u32,
        ssi_code: signal.code,
        ssi_pid: sender.source as u32,
        ssi_uid: sender.user_or_overrun as u32,
        ssi_tid: timer.source as u32,
        ssi_overrun: timer.user_or_overrun as u32,
        ssi_status: child.value as i32,
        ssi_utime: child.times[0],
        ssi_int: value as i32,
        ssi_ptr: value
    });
    record.0
}

/// Reads as many pending signals as fit from the signal descriptor `fd`.
pub(super) fn read(k: &mut Kernel, fd: i32, buffers: &Buffers) -> Reply {
    let open = k.file(fd)?;
    let (Object::SignalFd(signals), count @ 1..) = (&open.object, buffers.len() / RECORD_LEN)
    else {
        return Err(Errno::EINVAL.into());
    };
    let (mask, may_wait) = (signals.mask, !open.has_flag(libc::O_NONBLOCK));
    let taken = std::iter::from_fn(|| k.take_signal(mask)).take(count);
    let bytes: Vec<u8> = taken.flat_map(record).collect();
    match bytes.len() {
        0 if may_wait => Err(Wait::io(None, OnSignal::Restart).into()),
        0 => Err(Errno::EAGAIN.into()),
        len => Ok(k.memory().scatter(buffers, &bytes).map(|()| len as i64)?),
    }
}
