//! The facts about one execution of a command, from its traffic and its runner's structured report.

use squall_history::{NodeId, SimTime, internal::Reply};

/// The evidence about one execution, whether it passed, failed or was killed.
#[derive(Clone, Debug, Default)]
pub struct ExecutionEvidence {
    /// The requests to other hosts, in the order of sending. One whose response was cut short has
    /// two entries: the response, and the sign of the outage.
    pub requests: Vec<Request>,
    /// The tests that ran, from the runner's report. Some reports list only those that failed.
    pub tests: Vec<TestResult>,
    /// True if the command exited with 75.
    pub is_temporary: bool,
    /// True if the command printed a line that matches its `outages`.
    pub matches_outages: bool,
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
