//! Follows the traffic of a program's processes, which shows whether one crashed in an outage.

use super::state::Kernel;
use crate::traffic::{Outage, Reply, Traffic};
use std::time::Duration;

/// The time for which an outage can explain a crash, although other requests have succeeded since.
const RECENT: Duration = Duration::from_secs(1);

impl Kernel {
    fn run_time(&self) -> Duration {
        Duration::from_nanos(self.process.run_time().0)
    }

    /// Returns the record for a socket that the current process creates, if it needs one.
    pub(crate) fn traffic_for_socket(&mut self) -> Option<Traffic> {
        let (of_command, is_observed) = (self.commands.traffic(), self.output.observer.is_some());
        let follows_main = self.commands.follows_main_traffic;
        let process = self.own_process();
        if is_observed && (follows_main || !process.is_main) && process.command.is_none() {
            Some(process.traffic.get_or_insert_default().clone())
        } else {
            of_command
        }
    }

    /// Notes whether a transfer found its socket broken. That may be an accepted or inherited one.
    pub(crate) fn note_socket_state(&mut self, is_broken: bool) {
        let at = is_broken.then(|| self.run_time());
        self.own_process().broken_at = at;
    }

    /// Returns the outage that the current process has just met, or is still in.
    pub(crate) fn recent_outage(&self) -> Option<Outage> {
        let (process, now) = (&self.processes[&self.pid], self.run_time());
        let is_recent = |at: Duration| now.saturating_sub(at) <= RECENT;
        let own = process.traffic.as_ref().and_then(|traffic| {
            let ongoing = traffic.last_outage().filter(|(_, is_over)| !is_over);
            ongoing.map(|it| it.0).or_else(|| {
                let mut all = traffic.exchanges(now).into_iter().rev();
                all.find_map(|it| match it.reply {
                    Reply::Outage(outage) if is_recent(it.end) => Some(outage),
                    _ => None,
                })
            })
        });
        own.or(process
            .broken_at
            .is_some_and(is_recent)
            .then_some(Outage::Broken))
    }
}
