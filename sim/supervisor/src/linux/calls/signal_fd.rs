//! Receiving signals through a descriptor.

use super::descriptors::CREATION_FLAGS;
use crate::linux::{
    kernel::{Args, Kernel, OnSignal, Reply, Signal, Wait},
    objects::Object,
    tracee::Buffers,
};
use nix::errno::Errno;

const RECORD_LEN: usize = size_of::<libc::signalfd_siginfo>();

pub(super) fn signalfd4(k: &mut Kernel, a: Args) -> Reply {
    if a[2] != 8 || a.int(3) & !CREATION_FLAGS != 0 {
        return Err(Errno::EINVAL.into());
    }
    let [mask] = k.memory().read_words(a[1])?;
    if a.int(0) == -1 {
        let object = Object::SignalFd(k.signal_board.subscribe(mask));
        return Ok(k.open(object, libc::O_RDWR | a.int(3))?.into());
    }
    let Object::SignalFd(signals) = &mut k.file(a.int(0))?.object else {
        return Err(Errno::EINVAL.into());
    };
    signals.mask = mask;
    k.signal_board.note_signal();
    Ok(a.int(0).into())
}

/// Returns the `signalfd_siginfo` of a signal as 32-bit words.
fn record(signal: Signal) -> [i32; RECORD_LEN / 4] {
    let mut words = [0; RECORD_LEN / 4];
    (words[0], words[2]) = (signal.number, signal.code);
    let [first, second, low, high, user_time, ..] = signal.fields;
    match signal.code {
        libc::SI_TIMER => (words[6], words[8]) = (first, second),
        _ => (words[3], words[4]) = (first, second),
    }
    match signal.code {
        1.. if signal.number == libc::SIGCHLD => (words[10], words[14]) = (low, user_time),
        code if code < 0 => words[11..14].copy_from_slice(&[low, low, high]),
        _ => {}
    }
    words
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
    let bytes: Vec<u8> = taken.flat_map(record).flat_map(i32::to_le_bytes).collect();
    match bytes.len() {
        0 if may_wait => Err(Wait::io(None, OnSignal::Restart).into()),
        0 => Err(Errno::EAGAIN.into()),
        len => Ok(k.memory().scatter(buffers, &bytes).map(|()| len as i64)?),
    }
}
