//! The periods in which a quorum is connected and healthy, and the requests that it failed to serve.
//!
//! The run marks each undisturbed period with three events. [`QUORUM_CONNECTED`] names the nodes
//! that can all reach each other and the clients. [`QUORUM_DUE`] follows once they have been left
//! alone for the scenario's bound. [`QUORUM_DISTURBED`] ends the period.
//!
//! A partial partition may leave two overlapping quorums, of which only one has a leader, and a
//! client may not have found it yet. So an outage needs more than a gap between successes: after the
//! bound, a request must have failed at every member of a majority, or of the whole quorum if the
//! system tolerates a smaller one.

use crate::Witness;
use squall_collections::{Collect, DynSort};
use squall_history::{
    ClientId, EntryKind, Event, EventKind, EventSubject, NodeId, Notice, Observation, OpId, Party,
    SimTime, View, format_duration,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

/// The interval at which a run inspects its quorum. A disturbance may be recorded this much later.
pub const QUORUM_INTERVAL: Duration = Duration::from_millis(250);

/// The event that marks the start of a period in which a quorum is connected and no fault disturbs
/// it. The event is recorded once for each node of the quorum.
pub const QUORUM_CONNECTED: Event = Event::custom(&EventKind {
    name: "quorum-connected",
    subject: Some(EventSubject::Node),
    about: "this node is in a healthy quorum whose members can reach each other and the clients",
});

/// The event recorded once the quorum has been connected and undisturbed for
/// `quorum_writes.within`.
pub const QUORUM_DUE: Event = Event::custom(&EventKind {
    name: "quorum-due",
    subject: None,
    about: "the connected quorum has had enough time to serve writes",
});

/// The event recorded when a fault, a restart or a membership change disturbs the connected quorum.
pub const QUORUM_DISTURBED: Event = Event::custom(&EventKind {
    name: "quorum-disturbed",
    subject: None,
    about: "a fault, a restart or a membership change disturbed the connected quorum",
});

/// The event recorded just before the outcome of a write that failed in the first half of its timeout,
/// if the scenario sets `quorum_writes`. Its last attempt then did not merely run out of time.
pub const QUICK_ERROR: Event = Event::custom(&EventKind {
    name: "quick-error",
    subject: None,
    about: "an error ended the retries of a write long before its timeout",
});

/// A period in which a quorum was connected and undisturbed for at least the bound.
#[derive(Clone, Debug)]
pub struct QuorumPeriod {
    /// The start.
    pub start: SimTime,
    /// The last time that certainly belongs to the period.
    pub end: SimTime,
    /// The scenario's `quorum_writes.within`, or more if the cluster is slow.
    pub bound: Duration,
    /// The members of the quorum.
    pub nodes: BTreeSet<NodeId>,
    /// The clients that are down.
    absent: BTreeSet<ClientId>,
    majority: usize,
}

impl QuorumPeriod {
    /// Returns a clause that names the quorum, and the time since which it had been connected.
    pub fn describe(&self) -> String {
        let nodes = Vec::from_iter(self.nodes.iter().map(NodeId::to_string)).join(", ");
        let start = self.start;
        format!("the quorum {nodes} had been connected and healthy since {start}")
    }
}

/// An attempt of a request at one node.
#[derive(Clone, Copy)]
struct Attempt {
    node: NodeId,
    began: SimTime,
}

/// The course of one request.
struct Request {
    client: ClientId,
    invoked: SimTime,
    current: Option<Attempt>,
    /// The attempts that failed, each with the time at which it did.
    failed: Vec<(Attempt, SimTime)>,
    /// The attempt that got a response, if one did.
    succeeded: Option<Attempt>,
    ended: Option<SimTime>,
}

/// A time in which requests need not succeed.
#[derive(Clone, Copy, Debug)]
pub struct Excuse {
    /// The start.
    pub from: SimTime,
    /// The end.
    pub until: SimTime,
    /// The client that causes it. The excuse does not count while that client is down.
    pub client: Option<ClientId>,
}

/// The requests for one part of a service, of which some must succeed.
#[derive(Clone, Debug, Default)]
pub struct Demand {
    /// The requests, each with the time from which it waits.
    pub requests: Vec<(OpId, SimTime)>,
    /// The times at which this part has made progress.
    pub served: Vec<SimTime>,
    /// The times in which it need not.
    pub excuses: Vec<Excuse>,
    /// Whether the requests are in vain even if they get a response, like a stream that stays empty.
    pub all_fail: bool,
    /// Whether a request can block the others. Those of a client that never tries a node of the quorum
    /// are then excuses, because it may not learn that its turn has come.
    pub is_queue: bool,
    /// The time that it may take in addition to the bound.
    pub grace: Duration,
    /// Whether the wait starts over after half of the bound without a pending request. Two brief
    /// outages of a rarely used part are then not taken for a long one.
    pub must_be_steady: bool,
}

/// One change in a [`Demand`]. At equal times, they apply in this order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Step {
    Waits,
    Failed(OpId, NodeId, SimTime),
    Ended,
    ExcuseBegins,
    ExcuseEnds,
    Served,
}

/// A part of the service that a connected quorum did not serve in time.
#[derive(Clone, Debug)]
pub struct Outage<'q> {
    period: &'q QuorumPeriod,
    since: SimTime,
    at: SimTime,
    limit: Duration,
    /// The first request that failed at each node after the limit.
    failed: BTreeMap<NodeId, OpId>,
}

impl Outage<'_> {
    /// Returns the start of the outage, and the time at which it was proved.
    pub fn times(&self) -> (SimTime, SimTime) {
        (self.since, self.at)
    }

    /// Returns the witness. `what` begins its summary, as in "No write succeeded".
    pub fn witness(&self, kind: &'static str, what: &str) -> Witness {
        let summary = format!(
            "{what} for {}, although {}. The limit is {}.",
            format_duration(self.at.since(self.since)),
            self.period.describe(),
            format_duration(self.limit)
        );
        let ops = self.failed.values().copied().collect_set();
        Witness {
            details: (self.failed.iter())
                .map(|(node, op)| format!("{op} failed at {node} after the time limit had passed."))
                .collect(),
            hosts: self.period.nodes.iter().copied().map(Party::Node).collect(),
            ..Witness::new(kind, self.at, ops.into_iter().collect(), summary)
        }
    }
}

/// The periods with a connected quorum in a history, and the attempts of its requests.
pub struct Quorums {
    periods: Vec<QuorumPeriod>,
    requests: BTreeMap<OpId, Request>,
}

impl Quorums {
    /// Returns whether a quorum was undisturbed for the whole bound at least once.
    pub fn any_is_due(view: &View<'_>) -> bool {
        view.entries().any(
            |(_, entry)| matches!(entry.what, EntryKind::Event { event, .. } if event == QUORUM_DUE),
        )
    }

    /// Reads them from a history.
    pub fn of(view: &View<'_>) -> Quorums {
        Quorums {
            periods: periods(view),
            requests: requests(view),
        }
    }

    /// Returns the periods, in order.
    pub fn periods(&self) -> &[QuorumPeriod] {
        &self.periods
    }

    /// Returns whether the clients report which node they send requests to. No outage can be found
    /// otherwise.
    pub fn has_targets(view: &View<'_>) -> bool {
        view.entries().any(
            |(_, entry)| matches!(entry.what, EntryKind::Asks { node, .. } if node != NodeId::NONE),
        )
    }

    /// Returns the first time that a quorum did not serve `demand` within its bound.
    pub fn find_outage(&self, demand: &Demand) -> Option<Outage<'_>> {
        let requests = demand.requests.iter().filter_map(|&(op, from)| {
            let request = self.requests.get(&op)?;
            Some(Wait { op, from, request })
        });
        let waits = Vec::from_iter(requests);
        (self.periods.iter())
            .find_map(|period| find_outage(period, demand, &steps(period, demand, &waits)))
    }
}

/// A request of a [`Demand`].
struct Wait<'q> {
    op: OpId,
    from: SimTime,
    request: &'q Request,
}

/// Returns the changes in `demand`, whose requests are `waits`, during `period`, in order.
fn steps(period: &QuorumPeriod, demand: &Demand, waits: &[Wait<'_>]) -> Vec<(SimTime, Step)> {
    let times = period.start..=period.end;
    let served = demand.served.iter().filter(|at| times.contains(at));
    let mut steps = Vec::from_iter(served.map(|at| (*at, Step::Served)));
    let waits = Vec::from_iter(waits.iter().filter(|wait| {
        let start = period.start.max(wait.from);
        wait.from <= period.end && wait.request.ended.is_none_or(|end| end >= start)
    }));
    let mut reaches_quorum = BTreeSet::new();
    for Wait { op, from, request } in &waits {
        steps.push((*from, Step::Waits));
        steps.extend(request.ended.map(|at| (at, Step::Ended)));
        let last = request.succeeded.zip(request.ended);
        let in_vain = last.filter(|_| demand.all_fail);
        let failed = request.failed.iter().chain(&in_vain);
        steps.extend(failed.map(|(it, at)| (*at, Step::Failed(*op, it.node, it.began))));
        let mut attempts = request.failed.iter().chain(&last);
        if attempts.any(|(it, _)| it.began >= period.start && period.nodes.contains(&it.node)) {
            reaches_quorum.insert(request.client);
        }
    }
    let blocking = waits.iter().filter(|_| demand.is_queue).filter_map(|wait| {
        let until = wait.request.ended?;
        let (from, client) = (wait.from, Some(wait.request.client));
        let excuse = Excuse {
            from,
            until,
            client,
        };
        (!reaches_quorum.contains(&wait.request.client)).then_some(excuse)
    });
    for excuse in demand.excuses.iter().copied().chain(blocking) {
        if excuse.client.is_none_or(|it| !period.absent.contains(&it)) {
            steps.push((excuse.from, Step::ExcuseBegins));
            steps.push((excuse.until, Step::ExcuseEnds));
        }
    }
    steps.retain(|(at, _)| *at <= period.end);
    steps.dyn_sort();
    steps
}

fn find_outage<'q>(
    period: &'q QuorumPeriod,
    demand: &Demand,
    steps: &[(SimTime, Step)],
) -> Option<Outage<'q>> {
    let limit = period.bound + demand.grace;
    let (mut pending, mut excuses, mut last_end) = (0, 0, period.start);
    // The time since which requests have waited without a success.
    let mut since = None;
    let mut failed = BTreeMap::new();
    for &(at, step) in steps {
        let now = at.max(period.start);
        let mut starts_over = false;
        match step {
            Step::Waits => {
                let has_paused = pending == 0 && now.since(last_end) > period.bound / 2;
                starts_over = since.is_none() || (demand.must_be_steady && has_paused);
                pending += 1;
            }
            Step::Ended => (pending, last_end) = (pending - 1, now),
            Step::ExcuseBegins => (excuses, starts_over) = (excuses + 1, true),
            Step::ExcuseEnds => (excuses, starts_over) = (excuses - 1, true),
            Step::Served => starts_over = true,
            Step::Failed(op, node, began) => {
                let is_late = |since: &SimTime| began >= *since + limit;
                let Some(since) = since
                    .filter(is_late)
                    .filter(|_| period.nodes.contains(&node))
                else {
                    continue;
                };
                failed.entry(node).or_insert(op);
                if failed.len() >= period.majority.min(period.nodes.len()) {
                    return Some(Outage {
                        period,
                        since,
                        at,
                        limit,
                        failed,
                    });
                }
            }
        }
        if starts_over {
            since = (pending > 0 && excuses == 0).then_some(now);
            failed.clear();
        }
    }
    None
}

/// Returns the periods before the heal that have reached their bound.
fn periods(view: &View<'_>) -> Vec<QuorumPeriod> {
    let (mut all, mut current) = (vec![], None::<QuorumPeriod>);
    // The latest membership as (log index, number of voters). Without one, every node votes.
    let (mut membership, mut booted) = (None, BTreeSet::new());
    for (_, entry) in view.entries() {
        if let Some(period) = &mut current {
            period.end = SimTime(entry.t.0.saturating_sub(QUORUM_INTERVAL.as_nanos() as u64));
        }
        match (&entry.what, &mut current) {
            (EntryKind::Node { node, saw }, _) => match saw {
                Observation::Booted { .. } => _ = booted.insert(*node),
                Observation::Members { index, voters, .. } => {
                    membership = membership.max(Some((*index, voters.len())));
                }
                _ => {}
            },
            (EntryKind::Event { event, node }, _) if *event == QUORUM_CONNECTED => {
                let period = current.get_or_insert_with(|| QuorumPeriod {
                    start: entry.t,
                    end: entry.t,
                    bound: Duration::ZERO,
                    nodes: BTreeSet::new(),
                    absent: BTreeSet::new(),
                    majority: membership.map_or(booted.len(), |(_, voters)| voters) / 2 + 1,
                });
                period.nodes.extend(*node);
            }
            (EntryKind::Event { event, .. }, Some(period)) if *event == QUORUM_DUE => {
                period.bound = entry.t.since(period.start);
            }
            (EntryKind::Event { event, .. }, _) if *event == QUORUM_DISTURBED => {
                all.extend(current.take());
            }
            (EntryKind::Notice(notice), Some(period)) => {
                if let Notice::ClientAbsent { client } = **notice {
                    period.absent.insert(client);
                }
            }
            (EntryKind::Healed { .. }, period) => {
                period.iter_mut().for_each(|it| it.end = entry.t);
                break;
            }
            _ => {}
        }
    }
    all.extend(current);
    all.retain(|period| !period.bound.is_zero());
    all
}

/// Returns the requests that were invoked before the heal, with their failed attempts.
fn requests(view: &View<'_>) -> BTreeMap<OpId, Request> {
    let (mut ended, mut pending) = (BTreeMap::new(), BTreeMap::<OpId, Request>::new());
    let mut targets: BTreeMap<ClientId, NodeId> = BTreeMap::new();
    let (mut is_quick_error, mut healed) = (false, None);
    for (_, entry) in view.entries() {
        // After the heal, only the outcomes of the attempts that were then pending matter.
        let now = healed.unwrap_or(entry.t);
        match &entry.what {
            EntryKind::Asks { client, .. } if healed.is_some() => {
                let own = pending.values_mut().filter(|it| it.client == *client);
                own.for_each(|request| request.current = None);
            }
            EntryKind::Fail { op, .. } | EntryKind::Info { op, .. } => {
                let is_quick = std::mem::take(&mut is_quick_error);
                let Some(mut request) = pending.remove(op) else {
                    continue;
                };
                // Otherwise, ignore an attempt that had less than half of the operation's total time
                // before the heal.
                let total = entry.t.since(request.invoked);
                let had_time = |it: &Attempt| is_quick || 2 * now.since(it.began) >= total;
                let last = request.current.filter(had_time);
                request.failed.extend(last.map(|attempt| (attempt, now)));
                request.ended = Some(now);
                ended.insert(*op, request);
            }
            _ if healed.is_some() => {}
            EntryKind::Event { event, .. } if *event == QUICK_ERROR => is_quick_error = true,
            EntryKind::Healed { .. } => healed = Some(now),
            EntryKind::Invoke { client, op, .. } => {
                let request = Request {
                    client: *client,
                    invoked: now,
                    current: targets
                        .get(client)
                        .map(|&node| Attempt { node, began: now }),
                    failed: vec![],
                    succeeded: None,
                    ended: None,
                };
                pending.insert(*op, request);
            }
            &EntryKind::Asks { client, node } if node != NodeId::NONE => {
                targets.insert(client, node);
                if let Some(request) = pending.values_mut().rfind(|it| it.client == client) {
                    let previous = request.current.replace(Attempt { node, began: now });
                    // A client may also choose its node at the moment of the invocation.
                    let previous = previous.filter(|it| it.began < now);
                    request
                        .failed
                        .extend(previous.map(|attempt| (attempt, now)));
                }
            }
            EntryKind::Ok { op, .. } => {
                if let Some(mut request) = pending.remove(op) {
                    request.succeeded = request.current;
                    request.ended = Some(now);
                    ended.insert(*op, request);
                }
            }
            _ => {}
        }
    }
    ended.append(&mut pending);
    ended
}
