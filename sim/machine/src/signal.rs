//! Signals that ask a process to end. One that listens goes on, and ends in its own way; any other ends at once.

use crate::{ids::HostId, machine::Machine, process::Process, queue::TimerEvent};
use squall_effect::Signal;
use std::{
    future::poll_fn,
    sync::Arc,
    task::{Context, Poll},
};

/// Listens for one signal. Those that come before it is asked again count as one, as on Linux.
pub struct SignalListener {
    process: Arc<Process>,
    number: i32,
    seen: u64,
}

impl SignalListener {
    /// Listens for the signal of this number (15 is SIGTERM), on behalf of the process that runs. From now on it does not end that process,
    /// even when the listener is gone.
    ///
    /// # Panics
    /// Outside of any simulated process.
    pub fn new(number: i32) -> SignalListener {
        let process = Process::current();
        let seen = process.signals().listen(number);
        SignalListener {
            process,
            number,
            seen,
        }
    }

    /// Whether the signal came since the last time.
    pub fn poll_recv(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        self.process
            .signals()
            .poll_sent(self.number, self.seen, cx)
            .map(|sent| self.seen = sent)
    }

    /// Waits until it comes.
    pub async fn recv(&mut self) {
        poll_fn(|cx| self.poll_recv(cx)).await;
    }
}

impl Machine {
    /// Sends a signal to what runs on a host. False when nothing does.
    pub fn signal(self: &Arc<Self>, host: HostId, signal: Signal) -> bool {
        let Some(process) = self.process(host) else {
            return false;
        };
        process.signals().send(signal.number());
        self.end_by_signal(host);
        true
    }

    /// Whether what runs on a host was sent a signal: it may be about to end.
    pub fn was_signalled(self: &Arc<Self>, host: HostId) -> bool {
        self.process(host)
            .is_some_and(|process| process.signals().were_sent())
    }

    /// A process that does not listen ends, unless it is stopped: then it ends when it goes on.
    pub(crate) fn end_by_signal(&self, host: HostId) {
        let (now, mut state) = self.lock();
        let entry = &state.hosts[host.0];
        let Some(life) = entry
            .life
            .as_ref()
            .filter(|life| entry.pauses == 0 && life.signals.end_it())
        else {
            return;
        };
        let incarnation = life.incarnation;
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
