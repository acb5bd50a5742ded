//! Records the output and the traffic of a client's command, and describes its failure.

use crate::{
    file::Pattern,
    nodes::crash::pattern,
    output::{
        shorten,
        test_output::headline,
        test_results::{Report, Test, TestStatus},
    },
};
use regex_lite::Regex;
use squall_history::{NodeId, Reply, SimTime};
use squall_machine::Process;
use squall_run::{CommandFailure, ExecutionEvidence, Request, TestResult};
use squall_supervisor::{Exit, Outage, OutputStream, ProcessEvent, ProcessObserver, Traffic};
use std::{
    collections::{BTreeMap, VecDeque},
    net::IpAddr,
    sync::{Arc, LazyLock, Mutex, MutexGuard},
    time::Duration,
};

/// The number of last lines that are searched for the failure.
const LINES_MAX: usize = 4000;

/// The number of last lines that a violation shows.
const LINES_SHOWN: usize = 30;

const INDENT_MAX: usize = 40;

/// `EX_TEMPFAIL`, with which a command reports an outage.
const TEMPORARY_FAILURE: Exit = Exit::Code(75);

const MAY_HAVE_SKIPPED: &str = "printed `PASS` without contacting the service, as a Go test does if \
    it skips everything. Give that test `-test.v`, or print another word";

/// The name of the skipped tests that a runner only counts.
const UNNAMED_TESTS: &str = "tests that only `-v` would name";

static ADDRESS: LazyLock<Regex> = LazyLock::new(|| pattern("0x[0-9a-f]{8,}"));

#[derive(Default)]
struct Attempt {
    lines: VecDeque<String>,
    traffic: Traffic,
    report: Report,
    /// The results of the tests, once the attempt has ended.
    tests: Vec<Test>,
    /// True if a line has matched `outages`.
    has_outage_line: bool,
    exit: Option<Exit>,
}

struct State {
    outages: Vec<Pattern>,
    /// The observer that finds the reports of sanitizers, which no outage excuses.
    observer: ProcessObserver,
    /// The traffic of all of the command's executions.
    traffic: Traffic,
    /// The traffic of each attempt.
    attempts: Vec<Traffic>,
    current: Attempt,
    ended: Option<Attempt>,
}

/// The record of one execution, which has several attempts if the command uses `until`.
#[derive(Clone)]
pub(crate) struct Transcript(Arc<Mutex<State>>);

impl Transcript {
    pub(crate) fn new(
        outages: Vec<Pattern>,
        observer: ProcessObserver,
        traffic: Traffic,
    ) -> Transcript {
        Transcript(Arc::new(Mutex::new(State {
            outages,
            observer,
            traffic,
            attempts: Vec::new(),
            current: Attempt::default(),
            ended: None,
        })))
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().expect("this mutex is never poisoned")
    }

    /// Returns the record for the traffic of the attempt that is about to start.
    pub(crate) fn begin(&self) -> Traffic {
        let mut state = self.state();
        let traffic = state.traffic.for_execution();
        state.attempts.push(traffic.clone());
        state.current.traffic = traffic.clone();
        traffic
    }

    pub(crate) fn push(&self, stream: OutputStream, line: &str) {
        let State {
            outages,
            observer,
            current,
            ..
        } = &mut *self.state();
        if stream == OutputStream::Stderr {
            observer(0, ProcessEvent::ErrorLine(line));
        }
        current.has_outage_line |= outages.iter().any(|it| it.matches_shown(line));
        let now = Process::running().map(|it| it.run_time());
        let output = current.report.push(line, now);
        let line = output.as_deref().unwrap_or(line);
        let indent = (line.len() - line.trim_start().len()).min(INDENT_MAX);
        current.lines.extend(
            Some(shorten(line))
                .filter(|it| !it.is_empty())
                .map(|it| " ".repeat(indent) + &it),
        );
        if current.lines.len() > LINES_MAX {
            current.lines.pop_front();
        }
    }

    pub(crate) fn end(&self, exit: Exit) {
        let mut state = self.state();
        let mut attempt = std::mem::take(&mut state.current);
        attempt.exit = Some(exit);
        attempt.tests = attempt.results();
        state.ended = Some(attempt);
    }

    /// Returns whether the last attempt reached a service, or `None` if it did not try to.
    pub(crate) fn has_connected(&self) -> Option<bool> {
        let traffic = self.state().ended.as_ref()?.traffic.clone();
        Some(traffic.has_connected()).filter(|it| *it || traffic.last_outage().is_some())
    }

    /// Fails if a command that exited with 0 reported a failed test, or ran none. A strict command
    /// may ignore a test that fails in an outage.
    pub(crate) fn require_tests(&self, is_strict: bool) -> Result<(), CommandFailure> {
        let state = self.state();
        let Some(attempt) = &state.ended else {
            return Ok(());
        };
        let statuses = || attempt.tests.iter().map(|it| it.status);
        if attempt.report.has_failed() || statuses().any(|it| it == TestStatus::Failed) {
            if is_strict && attempt.traffic.last_outage().is_some() {
                return Ok(());
            }
            let problem = attempt.report.describe_failure();
            let mut failure = CommandFailure::new(format!("exited with code 0, but {problem}"));
            failure.is_conclusive = true;
            return Err(failure);
        }
        let has_skipped_all = !attempt.tests.is_empty()
            && statuses().all(|it| it == TestStatus::Skipped)
            && !attempt.traffic.has_data();
        let mut failure =
            CommandFailure::new(if attempt.report.ran_no_tests() || has_skipped_all {
                "ran no tests"
            } else if attempt.report.may_hide_skips() && !attempt.traffic.has_requests() {
                MAY_HAVE_SKIPPED
            } else {
                return Ok(());
            });
        // Some tests skip themselves while the service is down, which a fault can excuse.
        failure.is_conclusive = attempt.traffic.last_outage().is_some();
        Err(failure)
    }

    /// Returns the evidence about an execution that has ended by `now`.
    pub(crate) fn evidence(
        &self,
        now: SimTime,
        nodes: &BTreeMap<IpAddr, NodeId>,
    ) -> ExecutionEvidence {
        let state = self.state();
        let exchanges = state.attempts.iter().zip(1..).flat_map(|(traffic, count)| {
            // An earlier attempt has closed its sockets, and waits for nothing.
            let end = if count == state.attempts.len() {
                now.0
            } else {
                0
            };
            traffic.exchanges(Duration::from_nanos(end))
        });
        let attempt = state.ended.as_ref().unwrap_or(&state.current);
        let tests = match attempt.exit {
            Some(_) => attempt.tests.clone(),
            None => attempt.results(),
        };
        let is_skipped = |test: &Test| test.status == TestStatus::Skipped;
        let (skipped, ran): (Vec<Test>, Vec<Test>) = tests.into_iter().partition(is_skipped);
        let mut skipped = Vec::from_iter(skipped.into_iter().map(|test| test.id));
        if skipped.is_empty() && attempt.report.counts_skips() {
            skipped.push(UNNAMED_TESTS.to_string());
        }
        let tests = ran.into_iter().map(|it| TestResult {
            name: it.id,
            has_failed: it.status == TestStatus::Failed,
            ended: it.ended,
        });
        ExecutionEvidence {
            requests: exchanges.flat_map(|it| requests(it, nodes)).collect(),
            tests: tests.collect(),
            skipped,
            has_hit_limit: attempt.report.has_hit_limit(),
            is_temporary: attempt.exit == Some(TEMPORARY_FAILURE),
            matches_outages: attempt.has_outage_line,
        }
    }

    /// Adds the command's own words, its output and any sign of an outage to `failure`.
    pub(crate) fn explain(&self, mut failure: CommandFailure) -> CommandFailure {
        let state = self.state();
        let attempt = state.ended.as_ref().unwrap_or(&state.current);
        let mut lines = Vec::from_iter(
            attempt
                .lines
                .iter()
                .map(|it| ADDRESS.replace_all(it, "_").into_owned()),
        );
        failure.outage = attempt.outage();
        failure.may_be_wrong_data = attempt.traffic.has_data() && !attempt.has_declared_outage();
        let failed = attempt
            .tests
            .iter()
            .find(|it| it.status == TestStatus::Failed);
        let title = headline(&lines).map(|it| it.to_string());
        let title = title.or_else(|| failed.map(|it| format!("{} failed", shorten(&it.id))));
        failure.reason.extend(title.map(|it| format!(": {it}")));
        if lines.len() > LINES_SHOWN {
            lines.splice(..lines.len() - LINES_SHOWN, ["[...]".to_string()]);
        }
        failure.output = lines;
        failure
    }
}

impl Attempt {
    fn results(&self) -> Vec<Test> {
        self.report
            .results(&self.traffic.take_documents(), self.exit)
    }

    fn has_declared_outage(&self) -> bool {
        self.exit == Some(TEMPORARY_FAILURE) || self.has_outage_line
    }

    fn outage(&self) -> Option<&'static str> {
        match self.exit {
            None => Some("waiting during a fault"),
            Some(TEMPORARY_FAILURE) => Some("a temporary failure"),
            _ if self.has_outage_line => Some("output that matches `outages`"),
            _ => Some(match self.traffic.last_outage()?.0 {
                Outage::ServerError => "a server error",
                Outage::Refused => "a refused connection",
                Outage::Unanswered => "an unanswered request",
                _ => "a broken connection",
            }),
        }
    }
}

/// Returns an entry for the data of an exchange, and one for its outage, as far as it has them.
fn requests(
    exchange: squall_supervisor::Exchange,
    nodes: &BTreeMap<IpAddr, NodeId>,
) -> impl Iterator<Item = Request> {
    let time = |time: Duration| SimTime(time.as_nanos() as u64);
    let has_outage = matches!(exchange.reply, squall_supervisor::Reply::Outage(_));
    let outage = has_outage.then_some((exchange.reply, exchange.end));
    exchange
        .data
        .into_iter()
        .chain(outage)
        .filter_map(move |(reply, end)| {
            Some(Request {
                sent: time(exchange.start),
                ended: time(end),
                node: nodes.get(&exchange.peer.to_canonical()).copied(),
                port: exchange.port,
                reply: match reply {
                    squall_supervisor::Reply::None => return None,
                    squall_supervisor::Reply::Normal => Reply::Normal,
                    squall_supervisor::Reply::Unclassified => Reply::Unclassified,
                    squall_supervisor::Reply::Outage(Outage::ServerError) => Reply::Error,
                    squall_supervisor::Reply::Outage(Outage::Refused) => Reply::Refused,
                    squall_supervisor::Reply::Outage(Outage::Unanswered) => Reply::Unanswered,
                    squall_supervisor::Reply::Outage(_) => Reply::Lost,
                },
            })
        })
}
