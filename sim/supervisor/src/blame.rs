//! Lets an observer declare that the message which it is handling reports a failure.

use std::cell::Cell;

thread_local! {
    static REASON: Cell<Option<String>> = const { Cell::new(None) };
}

/// Captures the stack of the thread that is sending an [SDK message](crate::ProcessEvent::SdkMessage),
/// and makes a debugger stop there. `reason` is a phrase that follows the thread's name. Call this
/// from the observer that receives the message.
pub fn blame_sender(reason: String) {
    REASON.set(Some(reason));
}

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
pub(crate) fn take_blame() -> Option<String> {
    REASON.take()
}
