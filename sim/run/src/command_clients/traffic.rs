//! Summarizes the requests and the tests of an execution for its record.

use crate::command_host::evidence::{ExecutionEvidence, Request};
use squall_history::{
    SimTime,
    internal::{FailedTest, OutageSign, Period, Reply, SlowResponses},
};
use std::time::Duration;

/// The wait from which a response counts as slow.
const SLOW: Duration = Duration::from_millis(10);

/// Divides `requests` into periods. Only a request that ends at or after `disturbed` can have met an
/// outage, because tests also provoke errors on purpose.
pub(super) fn periods(requests: &[Request], disturbed: Option<SimTime>) -> Vec<Period> {
    let mut periods = Vec::<Period>::new();
    for request in requests {
        let is_disturbed = disturbed.is_some_and(|from| request.ended >= from);
        let is_outage = is_disturbed && request.reply.is_outage();
        if periods.last().is_none_or(|it| it.is_outage() != is_outage) {
            periods.push(Period {
                from: request.sent,
                last: request.sent,
                until: request.ended,
                signs: Vec::new(),
                is_unclassified: false,
                slow: None,
            });
        }
        let period = periods.last_mut().expect("a period has just been added");
        (period.last, period.until) = (request.sent, period.until.max(request.ended));
        if is_outage {
            add_sign(period, request);
        } else if is_disturbed {
            add_response(period, request);
        }
    }
    periods
}

fn add_sign(period: &mut Period, request: &Request) {
    let mut signs = period.signs.iter_mut();
    match signs.find(|it| (it.reply, it.node) == (request.reply, request.node)) {
        Some(sign) => sign.until = sign.until.max(request.ended),
        None => period.signs.push(OutageSign {
            reply: request.reply,
            node: request.node,
            port: request.port,
            from: request.sent,
            until: request.ended,
        }),
    }
}

fn add_response(period: &mut Period, request: &Request) {
    period.is_unclassified |= request.reply == Reply::Unclassified;
    let (from, delay) = (request.sent, request.ended.since(request.sent));
    if delay >= SLOW {
        let last = from;
        let slow = (period.slow).get_or_insert(SlowResponses { from, last, delay });
        (slow.last, slow.delay) = (last, slow.delay.max(delay));
    }
}

/// Returns the failed tests of a failed execution. Without any, or if it did not run to its end, the
/// execution as a whole is one of them.
pub(super) fn failed_tests(evidence: &ExecutionEvidence, has_hung: bool) -> Vec<FailedTest> {
    let tests = evidence.tests.iter().filter(|it| it.has_failed);
    let mut failed = Vec::from_iter(tests.map(|it| FailedTest {
        name: Some(it.name.clone()),
        ended: it.ended,
    }));
    if failed.is_empty() || has_hung {
        failed.push(FailedTest::default());
    }
    failed
}

/// Counts the tests that passed with responses both before and after the start of one of `faults`.
/// An execution that passed counts as one test if its report does not show when its tests ran.
pub(super) fn passed_across(
    evidence: &ExecutionEvidence,
    faults: &[SimTime],
    has_passed: bool,
) -> u64 {
    let all = evidence.requests.iter();
    let responses = Vec::from_iter(all.filter(|it| !it.reply.is_outage()));
    let spans_a_fault = |from: SimTime, until: SimTime| {
        let index = |time| responses.partition_point(|it| it.sent < time);
        match responses[index(from)..index(until.max(from))] {
            [first, .., last] => (faults.iter()).any(|at| first.sent < *at && *at <= last.sent),
            _ => false,
        }
    };
    let timed = evidence.tests.iter();
    let mut timed = Vec::from_iter(timed.filter_map(|it| Some((it.ended?, it.has_failed))));
    timed.sort_unstable();
    let (mut from, mut count) = (SimTime(0), 0);
    for (until, has_failed) in timed {
        count += u64::from(!has_failed && spans_a_fault(from, until));
        from = until;
    }
    count.max(u64::from(
        has_passed && from == SimTime(0) && spans_a_fault(from, SimTime::MAX),
    ))
}
