//! Traces the messages that led to the last successful response in the evidence for a violation.

use crate::{Error, Systems, lab::simulate, line::single_line, violation::Failure};
use serde::{Deserialize, Serialize};
use squall_history::{ClientId, Entry, OpEnd, Party, SimTime, View};
use squall_run::{Destination, RunOptions, Traffic, causal_chain};
use squall_scenario::Plan;

/// A successful operation.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Response {
    pub(super) client: ClientId,
    pub(super) request: String,
    pub(super) response: String,
    pub(super) is_read: bool,
    invoked: SimTime,
    responded: SimTime,
}

/// The messages that led to a [`Response`].
#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct ResponseTrace {
    /// The chain of messages as a table, if there is a chain.
    pub(super) messages: Option<String>,
    /// True if the chain starts at the request and involves neither another node nor a disk.
    pub(super) is_local: bool,
}

/// Runs `plan` up to the end of `window`, and returns the messages within it.
pub(super) fn traffic(
    plan: &Plan,
    window: (SimTime, SimTime),
    systems: &Systems,
) -> Result<Traffic, Error> {
    let mut options = RunOptions::default();
    options.trace = Some(window);
    let (_, end) = window;
    options.until = Some(end);
    let (_, traffic) = simulate::from_start(plan, systems.get(&plan.system)?, options)?;
    Ok(traffic)
}

impl Response {
    /// Returns the response that shows `failure`, or else the last one in its evidence.
    pub(super) fn of(failure: &Failure, history: &[Entry]) -> Option<Response> {
        let view = View::new(history);
        let successful = view.ops().iter().filter_map(|op| match &op.end {
            OpEnd::Ok(at, response) => Some((*at, op, response)),
            OpEnd::Fail(_) | OpEnd::Open => None,
        });
        // A witness that was not minimized has only the time of the offending response.
        let cited = successful.filter(|(at, op, _)| {
            failure.ops.contains(&op.id) || (failure.ops.is_empty() && *at == failure.at)
        });
        let (responded, op, response) = cited.max_by_key(|(at, ..)| (*at == failure.at, *at))?;
        Some(Response {
            client: op.client,
            request: single_line(&op.ask.to_string()),
            response: single_line(&response.to_string()),
            is_read: !op.ask.may_write(),
            invoked: op.invoked,
            responded,
        })
    }

    /// Runs `plan`, which has this response, in this process.
    pub(super) fn trace(&self, plan: &Plan, systems: &Systems) -> Result<ResponseTrace, Error> {
        let end = self.responded + std::time::Duration::from_micros(1);
        let events = traffic(plan, (self.invoked, end), systems)?.events;
        let client = Party::Client(self.client);
        let indexes = causal_chain(&events, client, self.responded);
        let chain = Vec::from_iter(indexes.iter().map(|index| &events[*index]));
        let leaves_node = chain.iter().any(|event| {
            matches!(
                (event.from, event.to),
                (
                    Party::Node(_),
                    Destination::Host(Party::Node(_)) | Destination::Disk
                )
            )
        });
        Ok(ResponseTrace {
            messages: (!chain.is_empty())
                .then(|| squall_report::format_trace(chain.iter().copied())),
            is_local: !leaves_node && chain.first().is_some_and(|first| first.from == client),
        })
    }
}
