//! Traces the messages that led to the last successful response in a checker's evidence for a
//! violation.

use super::{finding::Finding, runner::Runner};
use crate::{Error, Systems, lab::executor::Job, run::run_traced, violation::single_line};
use serde::{Deserialize, Serialize};
use squall_history::{ClientId, Entry, OpEnd, OpId, Party, SimTime, View};
use squall_run::{Destination, causal_chain};
use squall_scenario::Plan;

/// Finds the last successful operation among `witness_ops`, and reports the chain of messages that
/// led to its response.
pub(super) fn trace_response(
    runner: &mut Runner<'_>,
    plan: &Plan,
    history: &[Entry],
    witness_ops: &[OpId],
) -> Result<(), Error> {
    let view = View::new(history);
    let in_witness = view.ops().iter().filter(|op| witness_ops.contains(&op.id));
    let successful = in_witness.filter_map(|op| match &op.end {
        OpEnd::Ok(at, response) => Some((*at, op, response)),
        _ => None,
    });
    let last = successful.max_by_key(|(at, ..)| *at);
    let Some((responded, op, response)) = last.filter(|_| !runner.is_stopped()) else {
        return Ok(());
    };
    let job = TraceResponseJob {
        client: op.client,
        invoked: op.invoked,
        responded,
    };
    let trace = match runner.lab.run(job, plan) {
        Err(Error::Interrupted) => return Ok(()),
        Err(Error::Unfinished { .. }) => {
            runner.lab.uncounted += 1;
            return Ok(());
        }
        result => result?,
    };
    if let Some(messages) = trace.messages {
        runner.report(Finding::Response {
            client: op.client,
            request: single_line(&op.ask.to_string()),
            response: single_line(&response.to_string()),
        });
        runner.report(Finding::Messages(messages));
        if trace.is_local {
            runner.report(Finding::LocalResponse);
        }
    }
    Ok(())
}

/// A job that traces the messages that caused a client's response.
#[derive(Serialize, Deserialize)]
pub(crate) struct TraceResponseJob {
    client: ClientId,
    invoked: SimTime,
    responded: SimTime,
}

/// The result of a [`TraceResponseJob`].
#[derive(Serialize, Deserialize)]
pub(crate) struct ResponseTrace {
    /// The chain of messages as a table, if there is a chain.
    messages: Option<String>,
    /// True if the chain starts at the request and involves neither another node nor a disk.
    is_local: bool,
}

impl Job for TraceResponseJob {
    const NAME: &'static str = "trace-response";
    type Output = ResponseTrace;

    fn execute(self, plan: &Plan, systems: &Systems) -> Result<ResponseTrace, Error> {
        let report = run_traced(plan, (self.invoked, self.responded), systems)?.report;
        let client = Party::Client(self.client);
        let indexes = causal_chain(&report.told, client, self.responded);
        let chain: Vec<_> = indexes.iter().map(|index| &report.told[*index]).collect();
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
