//! The facts about one execution of a command, from its traffic and its runner's structured report.

use crate::clients::command_failure::CommandFailure;
use squall_history::{NodeId, Reply, SimTime};

/// The evidence about one execution, whether it passed, failed or was killed.
#[derive(Clone, Debug, Default)]
pub struct ExecutionEvidence {
    /// The requests to other hosts, in the order of sending. One whose response was cut short has
    /// two entries: the response, and the sign of the outage.
    pub requests: Vec<Request>,
    /// The tests that ran, from the runner's report. Some reports list only those that failed.
    pub tests: Vec<TestResult>,
    /// The names of the tests that the runner skipped.
    pub skipped: Vec<String>,
    /// True if the runner stopped at its limit of several failures.
    pub has_hit_limit: bool,
    /// True if the command exited with 75.
    pub is_temporary: bool,
    /// True if the command printed a line that matches its `outages`.
    pub matches_outages: bool,
}

impl ExecutionEvidence {
    /// Derives the evidence from the failure that a custom host states, for an execution from `sent`
    /// to `ended`. An outage that may hide wrong data is left to the experiments.
    pub(crate) fn stated(
        failure: &CommandFailure,
        is_usual: impl Fn(&str) -> bool,
        sent: SimTime,
        ended: SimTime,
    ) -> ExecutionEvidence {
        let mut evidence = ExecutionEvidence::default();
        let is_clear =
            !failure.may_be_wrong_data && failure.unexplained.iter().all(|it| is_usual(it));
        let request = |reply| Request {
            sent,
            ended,
            node: None,
            port: None,
            reply,
        };
        match failure.outage {
            None => {}
            Some(_) if is_clear => evidence.is_temporary = true,
            Some(_) => evidence.requests = vec![request(Reply::Unclassified), request(Reply::Lost)],
        }
        evidence
    }
}

/// A request and its result. Data or a close that no request preceded also counts as one.
#[derive(Clone, Copy, Debug)]
pub struct Request {
    /// The time of the attempt to connect, or of the first send after a response.
    pub sent: SimTime,
    /// The time at which the command read the last of the response, or met the outage.
    pub ended: SimTime,
    /// The destination, if it is a node.
    pub node: Option<NodeId>,
    /// The local port of a TCP connection.
    pub port: Option<u16>,
    /// The result.
    pub reply: Reply,
}

/// The result of one test.
#[derive(Clone, Debug)]
pub struct TestResult {
    /// The name of the test, or its number in TAP, whose descriptions may contain a message.
    pub name: String,
    /// True if any of its runs failed, or started and never ended.
    pub has_failed: bool,
    /// The time at which the runner printed the result, unless it only reports at its end.
    pub ended: Option<SimTime>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stated_outage_excuses_only_a_failure_with_usual_output() {
        for (outage, may_be_wrong_data, line, expected) in [
            (None, false, "usual", (false, 0)),
            (Some("a reset"), false, "usual", (true, 0)),
            (Some("a reset"), true, "usual", (false, 2)),
            (Some("a reset"), false, "new", (false, 2)),
        ] {
            let mut failure = CommandFailure::new("failed");
            (failure.outage, failure.may_be_wrong_data) = (outage, may_be_wrong_data);
            failure.unexplained.push(line.to_string());
            let it =
                ExecutionEvidence::stated(&failure, |it| it == "usual", SimTime(0), SimTime(1));
            assert_eq!((it.is_temporary, it.requests.len()), expected);
        }
    }
}
