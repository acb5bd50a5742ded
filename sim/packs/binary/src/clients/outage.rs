//! Decides from a client's traffic whether its current operation has met an outage.

use squall_env::{Env, LocalInstant};
use squall_history::NodeId;
use squall_machine::{Process, Responses};
use squall_run::SimEnv;
use std::{collections::BTreeMap, time::Duration};

/// The shortest plausible timeout. A request that is younger may be a crashing client's farewell.
const WAIT_MIN: Duration = Duration::from_millis(50);

/// The time since a client received an operation, or printed an outcome.
#[derive(Default)]
pub(crate) struct Period {
    start: LocalInstant,
    /// The operation's timeout, or `None` between operations.
    timeout: Option<Duration>,
    earlier: BTreeMap<NodeId, Responses>,
    /// True if the program lost a connection before this period, and has received nothing since.
    is_disconnected: bool,
    /// True if the program has had a response without a close, so that a close is not the usual end
    /// of a response.
    keeps_connections: bool,
}

impl Period {
    /// Starts the next period.
    pub(crate) fn advance(&mut self, process: &Process, timeout: Option<Duration>) {
        let responses = self.responses(process);
        let has_read = responses.iter().any(|it| it.reads > 0);
        *self = Period {
            start: SimEnv::now(),
            timeout,
            earlier: process.responses(),
            is_disconnected: responses.iter().any(is_lost) || (self.is_disconnected && !has_read),
            keeps_connections: self.keeps_connections
                || (has_read && responses.iter().all(|it| it.closes == 0)),
        };
    }

    fn responses(&self, process: &Process) -> Vec<Responses> {
        let earlier = |node| self.earlier.get(&node).copied().unwrap_or_default();
        let all = process.responses().into_iter();
        all.map(|(node, now)| now.since(earlier(node))).collect()
    }

    /// Returns whether the program has met an outage in this period.
    pub(crate) fn has_met_outage(&self, process: &Process) -> bool {
        let (responses, waited) = (self.responses(process), SimEnv::now().since(self.start));
        let any = |test: fn(&Responses) -> bool| responses.iter().any(test);
        let has_lost_connection = any(is_lost)
            || (self.is_disconnected && !any(|it| it.reads > 0))
            || (self.keeps_connections && any(|it| it.closes > 0));
        // Heartbeats or the start of a response may arrive while the request is unanswered.
        let has_timed_out = (waited >= WAIT_MIN && any(|it| it.is_awaited))
            || self.timeout.is_some_and(|timeout| waited >= timeout / 2);
        let has_met_outage = has_lost_connection || has_timed_out;
        // A node that has yet to start refuses connections even without faults.
        any(|it| it.refusals > 0) || (has_met_outage && process.was_run_disturbed())
    }
}

/// Returns whether a connection ended in another way than by a close after a response.
fn is_lost(responses: &Responses) -> bool {
    responses.refusals + responses.breaks > 0 || (responses.closes > 0 && responses.reads == 0)
}
