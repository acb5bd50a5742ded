//! A replacement for `tokio::signal` that receives simulated signals, such as those of the `stop`
//! fault.

pub use unix::ctrl_c;

/// A replacement for `tokio::signal::unix`.
pub mod unix {
    use crate::{context::on_machine, waker::poll_on_machine};
    use squall_machine::SignalListener;
    use std::{
        future::poll_fn,
        io,
        task::{Context, Poll},
    };
    pub use tokio::signal::unix::SignalKind;

    /// A listener for one kind of signal.
    pub struct Signal(SignalListener);

    /// Starts listening for a signal. From then on, that signal no longer terminates the node.
    ///
    /// # Errors
    /// Fails for signals that cannot be handled, such as SIGKILL.
    pub fn signal(kind: SignalKind) -> io::Result<Signal> {
        let number = kind.as_raw_value();
        // tokio rejects the same signals.
        if [
            libc::SIGKILL,
            libc::SIGSTOP,
            libc::SIGILL,
            libc::SIGFPE,
            libc::SIGSEGV,
        ]
        .contains(&number)
        {
            return Err(io::Error::other(format!(
                "Refusing to register signal {number}"
            )));
        }
        Ok(Signal(on_machine(|| SignalListener::new(number))))
    }

    impl Signal {
        /// Waits for the next signal.
        pub async fn recv(&mut self) -> Option<()> {
            poll_fn(|cx| self.poll_recv(cx)).await
        }

        /// Polls for the next signal.
        pub fn poll_recv(&mut self, cx: &mut Context<'_>) -> Poll<Option<()>> {
            poll_on_machine(cx, |cx| self.0.poll_recv(cx)).map(Some)
        }
    }

    /// Waits for Ctrl-C (SIGINT).
    ///
    /// # Errors
    /// Never fails. The `Result` matches tokio's signature.
    pub async fn ctrl_c() -> io::Result<()> {
        signal(SignalKind::interrupt())?.recv().await;
        Ok(())
    }
}
