//! Reports the messages that led to the last successful response in the evidence for a violation.

use super::{finding::Finding, runner::Runner};
use crate::{
    Error, Systems,
    diagnose::response::{Response, ResponseTrace},
    lab::executor::Job,
};
use serde::{Deserialize, Serialize};
use squall_scenario::Plan;

/// Reports the chain of messages that led to `response`.
pub(super) fn trace_response(
    runner: &mut Runner<'_>,
    plan: &Plan,
    response: Option<Response>,
) -> Result<(), Error> {
    let Some(response) = response.filter(|_| !runner.is_stopped()) else {
        return Ok(());
    };
    let trace = match runner.lab.run(TraceResponseJob(response.clone()), plan) {
        Err(Error::Interrupted) => return Ok(()),
        Err(Error::Unfinished { .. }) => {
            runner.lab.uncounted += 1;
            return Ok(());
        }
        result => result?,
    };
    if let Some(messages) = trace.messages {
        let Response {
            client,
            request,
            response,
            ..
        } = response;
        runner.report(Finding::Response {
            client,
            request,
            response,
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
pub(crate) struct TraceResponseJob(Response);

impl Job for TraceResponseJob {
    const NAME: &'static str = "trace-response";
    type Output = ResponseTrace;

    fn execute(self, plan: &Plan, systems: &Systems) -> Result<ResponseTrace, Error> {
        self.0.trace(plan, systems)
    }
}
