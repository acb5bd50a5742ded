//! Summarizes the requests and the tests of an execution for its record.

use crate::{
    clients::command_host::evidence::{ExecutionEvidence, Request},
    thresholds::SLOW_RESPONSE,
};
use squall_collections::DynSort;
use squall_history::{
    ErrorCount, FailedTest, NodeId, OutageSign, Period, Reply, SimTime, SlowResponses,
};
use std::{collections::BTreeSet, ops::Range};

/// The requests of some executions, and the signs of an outage among them.
#[derive(Default)]
pub(super) struct Errors {
    pub(super) count: ErrorCount,
    pub(super) nodes: BTreeSet<NodeId>,
    /// The description of the last sign.
    pub(super) last: &'static str,
}

impl Errors {
    /// Counts the requests of one execution against a service with this number of `nodes`. In a
    /// cluster, a sign counts only if its node, and no other, serves the execution afterwards. It may
    /// otherwise come from a follower, and faults change which nodes those are. The signs with
    /// which an execution ends count too if it `has_failed`.
    pub(super) fn add(&mut self, requests: &[Request], nodes: u32, has_failed: bool) {
        let mut servers = BTreeSet::new();
        for request in requests.iter().rev() {
            let sign = match request.reply {
                Reply::Normal | Reply::Unclassified => {
                    servers.insert(request.node);
                    self.count.add(false);
                    continue;
                }
                Reply::Error => "an error response",
                Reply::Refused => "a refused connection",
                Reply::Lost => "a lost connection",
                Reply::Unanswered => "an unanswered request",
            };
            if nodes == 1
                || (has_failed && servers.is_empty())
                || servers.iter().eq([&request.node])
            {
                self.count.add(true);
                self.nodes.extend(request.node);
                self.last = sign;
            }
        }
    }

    /// Like [`add`](Self::add), but leaves out the wait for the first response of all.
    pub(super) fn add_once_served(&mut self, requests: &[Request], nodes: u32) {
        let is_waiting = |it: &&Request| self.count.requests == 0 && it.reply.is_outage();
        let start = requests.iter().take_while(is_waiting).count();
        self.add(&requests[start..], nodes, false);
    }
}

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
    if delay >= SLOW_RESPONSE {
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

/// Counts the tests that passed with responses both before and after the start of one of `faults`,
/// or to a request from one of the periods in which a fault was `active`.
/// An execution that passed counts as one test if its report does not show when its tests ran.
pub(super) fn passed_across(
    evidence: &ExecutionEvidence,
    faults: &[SimTime],
    active: &[Range<SimTime>],
    has_passed: bool,
) -> u64 {
    let all = evidence.requests.iter();
    let responses = Vec::from_iter(all.filter(|it| !it.reply.is_outage()));
    let spans_a_fault = |from: SimTime, until: SimTime| {
        let index = |time| responses.partition_point(|it| it.sent < time);
        let own = &responses[index(from)..index(until.max(from))];
        let is_in_fault = |it: &&Request| active.iter().any(|period| period.contains(&it.sent));
        match own {
            _ if own.iter().any(is_in_fault) => true,
            [first, .., last] => (faults.iter()).any(|at| first.sent < *at && *at <= last.sent),
            _ => false,
        }
    };
    let timed = evidence.tests.iter();
    let mut timed = Vec::from_iter(timed.filter_map(|it| Some((it.ended?, it.has_failed))));
    timed.dyn_sort();
    let (mut from, mut count) = (SimTime(0), 0);
    for (until, has_failed) in timed {
        count += u64::from(!has_failed && spans_a_fault(from, until));
        from = until;
    }
    count.max(u64::from(
        has_passed && from == SimTime(0) && spans_a_fault(from, SimTime::MAX),
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns one request for each node and reply, at the times 1, 2 and so on.
    fn requests(all: &[(u32, Reply)]) -> Vec<Request> {
        let request = |(time, &(node, reply))| Request {
            sent: SimTime(time),
            ended: SimTime(time),
            node: Some(NodeId(node)),
            port: None,
            reply,
        };
        (1..).zip(all).map(request).collect()
    }

    #[test]
    fn errors_of_a_follower_or_of_the_startup_do_not_count() {
        use Reply::{Error, Normal, Refused};
        for (all, nodes, expected) in [
            ([(1, Normal), (1, Error), (1, Normal)], 3, 1),
            ([(1, Normal), (1, Error), (2, Normal)], 3, 0),
            ([(1, Normal), (2, Error), (3, Error)], 3, 0),
            ([(1, Refused), (1, Normal), (1, Error)], 1, 1),
        ] {
            let mut errors = Errors::default();
            errors.add_once_served(&requests(&all), nodes);
            assert_eq!(errors.count.errors, expected, "{all:?}");
        }
    }

    #[test]
    fn a_pass_during_a_fault_counts_as_one_across_it() {
        let evidence = ExecutionEvidence {
            requests: requests(&[(1, Reply::Normal)]),
            ..ExecutionEvidence::default()
        };
        for (end, has_passed, expected) in [(2, true, 1), (2, false, 0), (1, true, 0)] {
            let active = SimTime(0)..SimTime(end);
            let count = passed_across(&evidence, &[], &[active], has_passed);
            assert_eq!(count, expected);
        }
    }
}
