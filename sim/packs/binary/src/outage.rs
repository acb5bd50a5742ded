//! Decides from a client's traffic whether its current operation has met an outage.

use crate::crash::{Crash, Nature, pattern};
use regex_lite::Regex;
use squall_env::{Env, LocalInstant};
use squall_history::NodeId;
use squall_machine::{Process, Responses};
use squall_run::SimEnv;
use std::{collections::BTreeMap, sync::LazyLock, time::Duration};

/// The shortest plausible timeout. A request that is younger may be a crashing client's farewell.
const WAIT_MIN: Duration = Duration::from_millis(50);

/// The errors of name resolution, which cause no traffic with a node.
static LOOKUP_ERROR: LazyLock<Regex> = LazyLock::new(|| {
    pattern(
        r"gaierror|getaddrinfo|UnknownHost|no such host|\blookup .* on |name resolution|service not known",
    )
});

/// The time since a client received an operation, or printed an outcome.
#[derive(Default)]
pub(crate) struct Period {
    start: LocalInstant,
    /// The operation's timeout, or `None` between operations.
    timeout: Option<Duration>,
    earlier: BTreeMap<NodeId, Responses>,
    /// True if the program lost a connection before this period, and has received nothing since.
    is_disconnected: bool,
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
        };
    }

    fn responses(&self, process: &Process) -> Vec<Responses> {
        let earlier = |node| self.earlier.get(&node).copied().unwrap_or_default();
        let all = process.responses().into_iter();
        all.map(|(node, now)| now.since(earlier(node))).collect()
    }

    /// Returns whether an outage in this period explains `crash`.
    pub(crate) fn explains(&self, process: &Process, crash: &Crash) -> bool {
        let (responses, waited) = (self.responses(process), SimEnv::now().since(self.start));
        let any = |test: fn(&Responses) -> bool| responses.iter().any(test);
        let has_lost_connection = any(is_lost)
            || (self.is_disconnected && !any(|it| it.reads > 0))
            || (crash.nature == Nature::Network && any(|it| it.closes > 0));
        // Heartbeats or the start of a response may arrive while the request is unanswered.
        let has_timed_out = (waited >= WAIT_MIN && any(|it| it.is_awaited))
            || self.timeout.is_some_and(|timeout| waited >= timeout / 2);
        let has_met_outage = has_lost_connection
            || has_timed_out
            || LOOKUP_ERROR.is_match(&crash.identity.to_string());
        // A node that has yet to start refuses connections even without faults.
        any(|it| it.refusals > 0) || (has_met_outage && process.was_run_disturbed())
    }
}

/// Returns whether a connection ended in another way than by a close after a response.
fn is_lost(responses: &Responses) -> bool {
    responses.refusals + responses.breaks > 0 || (responses.closes > 0 && responses.reads == 0)
}
