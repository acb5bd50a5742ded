//! `tokio::signal` for a simulated node, which the fault `stop` asks to end.

pub use unix::ctrl_c;

/// `tokio::signal::unix`.
pub mod unix {
    use crate::{bell::poll_outside, inside::on_machine};
    use squall_machine::SignalListener;
    use std::{
        future::poll_fn,
        io,
        task::{Context, Poll},
    };
    pub use tokio::signal::unix::SignalKind;

    /// Listens for one kind of signal.
    pub struct Signal(SignalListener);

    /// Listens for a signal, which does not end the node from now on.
    ///
    /// # Errors
    /// For what no process may listen for, such as SIGKILL.
    pub fn signal(kind: SignalKind) -> io::Result<Signal> {
        let number = kind.as_raw_value();
        // As those that tokio refuses.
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
        /// Waits until it comes.
        pub async fn recv(&mut self) -> Option<()> {
            poll_fn(|cx| self.poll_recv(cx)).await
        }

        /// Whether it came.
        pub fn poll_recv(&mut self, cx: &mut Context<'_>) -> Poll<Option<()>> {
            poll_outside(cx, |cx| self.0.poll_recv(cx)).map(Some)
        }
    }

    /// Waits for Ctrl-C, which is SIGINT.
    ///
    /// # Errors
    /// None.
    pub async fn ctrl_c() -> io::Result<()> {
        signal(SignalKind::interrupt())?.recv().await;
        Ok(())
    }
}
