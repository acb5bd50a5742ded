//! Termination signals. A process that listens for a signal handles it itself. Any other process
//! dies at once.

use crate::{ids::HostId, machine::Machine, process::Process, queue::TimerEvent};
use squall_effect::Signal;
use std::{
    future::poll_fn,
    sync::Arc,
    task::{Context, Poll},
};

/// A listener for one signal. As on Linux, signals that arrive between two polls are merged into
/// one.
pub struct SignalListener {
    process: Arc<Process>,
    number: i32,
    seen: u64,
}

impl SignalListener {
    /// Listens for a signal (15 is SIGTERM) in the current process. From now on that signal does
    /// not kill the process, even after the listener is dropped.
    ///
    /// # Panics
    /// If called outside a simulated process.
    pub fn new(number: i32) -> SignalListener {
        let process = Process::current();
        let seen = process.signals().listen(number);
        SignalListener {
            process,
            number,
            seen,
        }
    }

    /// Polls for a signal that has arrived since the last one was received.
    pub fn poll_recv(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        self.process
            .signals()
            .poll_sent(self.number, self.seen, cx)
            .map(|sent| self.seen = sent)
    }

    /// Waits for the next signal.
    pub async fn recv(&mut self) {
        poll_fn(|cx| self.poll_recv(cx)).await;
    }
}

impl Machine {
    /// Sends a signal to the process on a host. Returns false if there is no process.
    pub fn signal(self: &Arc<Self>, host: HostId, signal: Signal) -> bool {
        let Some(process) = self.process(host) else {
            return false;
        };
        process.signals().send(signal.number());
        self.end_by_signal(host);
        true
    }

    /// Returns whether the process on a host has been sent a signal, and so may be about to exit.
    pub fn was_signalled(self: &Arc<Self>, host: HostId) -> bool {
        self.process(host)
            .is_some_and(|process| process.signals().were_sent())
    }

    /// Kills the host's process if it has an unhandled signal. A paused process dies when it is
    /// resumed.
    pub(crate) fn end_by_signal(&self, host: HostId) {
        let (now, mut state) = self.lock();
        let entry = &state.hosts[host.0];
        let Some(boot) = entry
            .boot
            .as_ref()
            .filter(|boot| entry.pauses == 0 && boot.signals.has_unhandled())
        else {
            return;
        };
        let incarnation = boot.incarnation;
        state.queue.push(
            now,
            TimerEvent::Crash {
                host: host.0,
                incarnation,
                power_loss: None,
            },
        );
    }
}
