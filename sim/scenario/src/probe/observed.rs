//! The facts that a probe run yields, and the rule that ends it.

use super::{
    assertions::{Reached, summarize},
    hashed::site_patterns,
    stack::Stack,
    temporary::{is_disposable, scratch_files},
    winners,
};
use crate::{Plan, Spec, model::Places, requests::Recording, topology::Topology};
use serde::{Deserialize, Serialize};
use squall_history::{
    CommandOp, Effect, EffectChange, Entry, EntryKind, Event, NodeId, OpId, Party, SimTime,
    calls::{CallRecord, FileCall},
};
use std::{collections::BTreeMap, time::Duration};

/// A function that runs a probe, or returns the reason why the run was aborted.
pub type Runner<'r> = dyn FnMut(&Plan, &Stop) -> Result<Observed, String> + 'r;

/// The id of the fault whose consequences a probe waits for.
pub(super) const LAST: &str = "last";

/// The id of the fault that makes a node lag.
pub(super) const LAG: &str = "lag";

/// The description of a run in which simulated time stops advancing.
pub(super) const SPINNING: &str = "a thread computes without end";

/// The number of writes that show that a service works again.
const WRITES_AFTERWARDS: usize = 10;

/// Likewise, if every write is the execution of a command.
const COMMANDS_AFTERWARDS: usize = 2;

/// The limits of a bounded probe. Startup and restarts get further calls.
const CALLS_MAX: u64 = 400_000;
const FAILED_WRITES_MAX: usize = 15_000;

/// The rule that ends a probe. It depends only on the simulation, never on real time.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Stop {
    /// The longest wait for an acknowledged write. With `None`, the probe's cost is not bounded.
    pub(super) silence: Option<Duration>,
    /// The time after the fault [`LAST`] from which writes show that the service works again.
    pub(super) delay: Duration,
    pub(super) is_checked: bool,
    /// True if the tests run only once, and a little later than usual.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_shifted: bool,
}

impl Stop {
    /// Returns the rule for a run that continues to its end, as that of a seed does.
    pub(super) fn checked() -> Stop {
        Stop {
            is_checked: true,
            ..Stop::default()
        }
    }

    /// Returns whether the run must continue after the plan's `duration`, and be checked.
    pub fn is_checked(&self) -> bool {
        self.is_checked
    }

    /// Returns whether the tests must run only once, and a little later than usual.
    pub fn is_shifted(&self) -> bool {
        self.is_shifted
    }

    /// Returns whether the probe has its result, or has exceeded a limit.
    pub fn is_reached(&self, run: &Observed) -> bool {
        // Only a complete run can show that the service is stuck, and its deadlines bound it.
        if self.is_checked {
            return false;
        }
        let enough = if run.has_other_writes {
            WRITES_AFTERWARDS
        } else {
            COMMANDS_AFTERWARDS
        };
        let has_result = run
            .effect_time(LAST)
            .is_some_and(|at| run.writes_from(at + self.delay).count() >= enough);
        let startup_calls = run.calls_until(run.acknowledged(1).unwrap_or(run.end));
        let latest = run.acknowledged(run.writes.len()).unwrap_or_default();
        has_result
            || self.silence.is_some_and(|silence| {
                run.end > latest + silence
                    || run.failed_writes.len() > FAILED_WRITES_MAX
                    || run.calls_until(run.end) > CALLS_MAX + 4 * startup_calls
            })
    }
}

/// A kind of call on the files of one pattern. It is stored as an array.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(from = "(FileCall, String)", into = "(FileCall, String)")]
pub(super) struct ChangeSite {
    pub(super) call: FileCall,
    pub(super) path: String,
}

impl From<(FileCall, String)> for ChangeSite {
    fn from((call, path): (FileCall, String)) -> Self {
        Self { call, path }
    }
}

impl From<ChangeSite> for (FileCall, String) {
    fn from(ChangeSite { call, path }: ChangeSite) -> Self {
        (call, path)
    }
}

/// A call that changed a file.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Change {
    pub(super) at: Duration,
    pub(super) node: NodeId,
    pub(super) site: ChangeSite,
    pub(super) in_recovery: bool,
    /// True if the file was only in use for a moment, or holds no data.
    #[serde(default)]
    pub(super) is_scratch: bool,
}

/// The main violation of a probe run.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Violation {
    /// The checker and the kind, such as `liveness/no-writes`.
    pub(super) kind: String,
    pub(super) at: Duration,
    pub(super) is_crash: bool,
}

/// The times of a write that succeeded. It is stored as an array.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "(Duration, Duration)", into = "(Duration, Duration)")]
pub(super) struct AcknowledgedWrite {
    pub(super) start: Duration,
    pub(super) end: Duration,
}

impl From<(Duration, Duration)> for AcknowledgedWrite {
    fn from((start, end): (Duration, Duration)) -> Self {
        Self { start, end }
    }
}

impl From<AcknowledgedWrite> for (Duration, Duration) {
    fn from(AcknowledgedWrite { start, end }: AcknowledgedWrite) -> Self {
        (start, end)
    }
}

/// The time and the node of a fault's first effect. It is stored as an array.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(
    from = "(Duration, Option<NodeId>)",
    into = "(Duration, Option<NodeId>)"
)]
pub(super) struct FirstEffect {
    pub(super) at: Duration,
    pub(super) node: Option<NodeId>,
}

impl From<(Duration, Option<NodeId>)> for FirstEffect {
    fn from((at, node): (Duration, Option<NodeId>)) -> Self {
        Self { at, node }
    }
}

impl From<FirstEffect> for (Duration, Option<NodeId>) {
    fn from(FirstEffect { at, node }: FirstEffect) -> Self {
        (at, node)
    }
}

/// The facts about one probe run. Times count from the start of the scenario.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Observed {
    /// The acknowledged writes, ordered by the end.
    pub(super) writes: Vec<AcknowledgedWrite>,
    /// The start of each write that failed or had an unknown outcome.
    pub(super) failed_writes: Vec<Duration>,
    /// The end of each successful operation.
    pub(super) successes: Vec<Duration>,
    pub(super) changes: Vec<Change>,
    /// For each output of a test program, the number of file calls that began before it.
    #[serde(default)]
    pub prints: Vec<usize>,
    #[serde(default)]
    pub(super) reached: Vec<Reached>,
    #[serde(default)]
    pub(super) stack: Stack,
    #[serde(default)]
    pub(super) places: Places,
    /// The requests of the tests, if the plan records them.
    #[serde(default)]
    pub requests: Recording,
    pub(super) end: Duration,
    /// The first checker whose verdict is not `valid`, if the run was checked.
    pub failed_checker: Option<String>,
    /// Whether a checker found a crash or wrong data, as opposed to a lack of service.
    pub is_unsafe: bool,
    #[serde(default)]
    pub(super) violation: Option<Violation>,
    /// True if the run was aborted, because a thread computed without end.
    #[serde(default)]
    pub(super) is_spinning: bool,
    /// The time and the node of each fault's first effect, by the fault's id.
    effects: BTreeMap<String, FirstEffect>,
    system_calls: Vec<(Duration, u64)>,
    has_inferred_leader: bool,
    /// The leader that was last inferred after the fault [`LAST`].
    #[serde(skip)]
    successor: Option<NodeId>,
    /// The line that only the winner of an election prints.
    #[serde(default)]
    pub(super) winner: Option<winners::Proposal>,
    /// True if some write is not the execution of a command.
    #[serde(skip)]
    has_other_writes: bool,
    #[serde(skip)]
    pending: BTreeMap<OpId, Duration>,
}

fn elapsed(time: SimTime) -> Duration {
    time.since(SimTime(0))
}

/// Returns the node that an effect stopped or isolated.
fn affected_node(effect: &Effect) -> Option<NodeId> {
    let party = match &effect.change {
        EffectChange::Cut { links } => {
            let is_isolated = |party: &Party| links.iter().all(|(a, b)| a == party || b == party);
            <[Party; 2]>::from(*links.first()?)
                .into_iter()
                .find(is_isolated)?
        }
        _ => *effect.on.first()?,
    };
    match party {
        Party::Node(node) => effect.took_effect().then_some(node),
        Party::Client(_) => None,
    }
}

impl Observed {
    /// Adds the next entries of the history. `system_calls` is the running total over the whole run.
    pub fn add(&mut self, entries: &[Entry], system_calls: &[(SimTime, u64)]) {
        self.system_calls = Vec::from_iter(system_calls.iter().map(|(at, n)| (elapsed(*at), *n)));
        self.places.add(entries);
        for entry in entries {
            let now = elapsed(entry.t);
            self.end = now;
            match &entry.what {
                EntryKind::Invoke { op, ask, .. } if ask.may_write() => {
                    self.pending.insert(*op, now);
                    self.has_other_writes |= ask.get::<CommandOp>().is_none();
                }
                EntryKind::Ok { op, .. } => {
                    self.successes.push(now);
                    self.writes.extend(
                        self.pending
                            .remove(op)
                            .map(|start| AcknowledgedWrite { start, end: now }),
                    );
                }
                EntryKind::Fail { op, .. } | EntryKind::Info { op, .. } => {
                    self.failed_writes.extend(self.pending.remove(op));
                }
                EntryKind::Event { event, node } if *event == Event::LeaderInferred => {
                    if self.effects.contains_key(LAST) {
                        self.successor = *node
                    } else {
                        self.has_inferred_leader = true
                    }
                }
                EntryKind::Effect(effect) => {
                    let first = self.effects.entry(effect.fault.id.clone());
                    first.or_insert(FirstEffect {
                        at: now,
                        node: affected_node(effect),
                    });
                }
                _ => {}
            }
        }
    }

    /// Returns the result of a run in which simulated time stopped advancing.
    pub fn spinning() -> Observed {
        Observed {
            is_spinning: true,
            ..Observed::default()
        }
    }

    /// Records a violation. A crash replaces an earlier one, since it usually explains the others.
    pub fn add_violation(&mut self, checker: &str, kind: &str, at: SimTime) {
        let is_crash = checker == "no-panic";
        if is_crash || self.violation.is_none() {
            self.violation = Some(Violation {
                kind: format!("{checker}/{kind}"),
                at: elapsed(at),
                is_crash,
            });
        }
    }

    /// Adds the calls with which nodes changed files.
    pub fn add_calls(&mut self, records: &[CallRecord]) {
        let scratch = scratch_files(records);
        let patterns = site_patterns(records);
        self.changes.extend(records.iter().map(|record| Change {
            at: elapsed(record.at),
            node: record.node,
            site: ChangeSite {
                call: record.call,
                path: patterns[&*record.path].clone(),
            },
            in_recovery: record.in_recovery,
            is_scratch: is_disposable(&record.path)
                || scratch.contains(&(record.node, &*record.path)),
        }));
    }

    /// Adds the traffic between nodes, with the length of each series of requests from one to another.
    pub fn add_links(&mut self, topology: &Topology, series: &BTreeMap<[NodeId; 2], Vec<u64>>) {
        self.stack = Stack::of(topology, series);
    }

    /// Adds the output of the nodes, after the whole history.
    pub fn add_output(&mut self, lines: Vec<(SimTime, NodeId, String)>) {
        if let Some(FirstEffect {
            at: lost,
            node: Some(old),
        }) = self.effect(LAST)
            && let Some(outage) = self.outage()
            && let Some(new) = self.successor
        {
            let lines = lines.into_iter().map(|(at, node, text)| winners::Line {
                at: elapsed(at),
                node,
                text,
            });
            let period = [lost, lost + outage];
            self.winner = winners::propose(lines.collect(), period, old, new);
        }
    }

    /// Adds the times at which hosts reached assertions in the run with this history.
    pub fn add_reached(
        &mut self,
        history: &[Entry],
        reports: BTreeMap<(String, Party), Vec<SimTime>>,
    ) {
        self.reached.extend(summarize(history, reports));
    }

    /// Returns the way in which the run broke the service, if it did.
    pub(super) fn failure(&self) -> Option<String> {
        let kind = self
            .violation
            .as_ref()
            .map(|violation| violation.kind.clone());
        kind.or(self.is_spinning.then(|| SPINNING.to_string()))
    }

    pub(super) fn effect(&self, id: &str) -> Option<FirstEffect> {
        self.effects.get(id).copied()
    }

    pub(super) fn effect_time(&self, id: &str) -> Option<Duration> {
        Some(self.effect(id)?.at)
    }

    /// Returns the node that the fault [`LAST`] took for the leader, unless that was a guess.
    pub(super) fn leader(&self, scenario: &Spec) -> Option<NodeId> {
        let node = self.effect(LAST)?.node;
        node.filter(|_| self.has_inferred_leader || !scenario.can_infer_leader())
    }

    /// Returns the time at which `count` writes had been acknowledged.
    pub(super) fn acknowledged(&self, count: usize) -> Option<Duration> {
        Some(self.writes.get(count.checked_sub(1)?)?.end)
    }

    pub(super) fn writes_until(&self, time: Duration) -> u64 {
        self.writes.partition_point(|write| write.end <= time) as u64
    }

    /// Returns the ends of the acknowledged writes that began after `time`.
    pub(super) fn writes_from(&self, time: Duration) -> impl Iterator<Item = Duration> {
        self.writes
            .iter()
            .filter(move |write| write.start > time)
            .map(|write| write.end)
    }

    /// Returns the time from the fault [`LAST`] until a later write was acknowledged.
    pub(super) fn outage(&self) -> Option<Duration> {
        let start = self.effect_time(LAST)?;
        Some(self.writes_from(start).next()? - start)
    }

    /// Returns the number of system calls up to `time`, interpolated between two samples.
    pub(super) fn calls_until(&self, time: Duration) -> u64 {
        let index = self.system_calls.partition_point(|(at, _)| *at <= time);
        let (earlier, later) = self.system_calls.split_at(index);
        let (start, before) = earlier.last().copied().unwrap_or_default();
        let part = later.first().map_or(0, |(end, after)| {
            let calls = u128::from(after.saturating_sub(before));
            calls * (time - start).as_nanos() / (*end - start).as_nanos()
        });
        before + part as u64
    }

    pub(super) fn calls_between(&self, start: Duration, end: Duration) -> u64 {
        self.calls_until(end)
            .saturating_sub(self.calls_until(start))
    }
}
