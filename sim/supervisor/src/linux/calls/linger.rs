//! Makes `close` wait until a socket's data has been delivered, for `SO_LINGER`.

use crate::linux::{
    kernel::{Kernel, NANOS_PER_SECOND, OnSignal, Reply, Wait},
    objects::Object,
};

/// Prepares the current call to wait, if closing `fd` closes a socket that lingers.
pub(super) fn prepare(k: &mut Kernel, fd: i32) -> Reply<()> {
    let id = k.file_id(fd)?;
    if k.files.is_last_reference(id)
        && let Object::Socket(socket) = &k.files.get(id).object
        && let Some([1, seconds]) =
            (socket.transport.options()).get(libc::SOL_SOCKET, libc::SO_LINGER)
        && let Some(stream) = socket.transport.stream()
    {
        k.call().lingering = Some(stream.lingering());
        // A negative time means no limit.
        let limit = u64::try_from(seconds).ok();
        k.call().deadline = limit.map(|seconds| k.clock.after(seconds * NANOS_PER_SECOND));
    }
    Ok(())
}

/// Waits for the socket that the current call has closed, if it lingers. As on Linux, the call
/// succeeds even if its time runs out or a signal interrupts it.
pub(super) fn wait(k: &mut Kernel) -> Reply {
    let Some(lingering) = k.call().lingering.take() else {
        return Ok(0);
    };
    let deadline = k.call().deadline;
    if k.has_passed(deadline)
        || lingering.is_finished(k.new_edges().waker())
        || k.deliver_signal()?.is_some()
    {
        return Ok(0);
    }
    k.call().lingering = Some(lingering);
    Err(Wait::io(deadline, OnSignal::Fail).into())
}
