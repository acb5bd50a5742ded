//! Selects the few entries of a history that explain a violation: the faults, how the nodes
//! reacted, and the witness's operations.

use crate::{
    impact::{Impact, ImpactKind},
    node_log::{JOURNAL_ABORTED, describe, host_of},
    plain::one_line,
    replicas::{Frame, Part, Storyboard, replay},
    suspects::Suspect,
    values::response,
};
use serde::{Deserialize, Serialize};
use squall_collections::{DynSort, Lookup};
use squall_history::{
    CompletedOp, Entry, EntryKind, NodeId, Notice, Observation, OpEnd, OpId, Party, Role, SimTime,
    View, target_nodes,
};
use squall_judge::Witness;
use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

/// The maximum number of lines that a narrative shows before the violation.
const LINES_MAX: usize = 12;

/// The maximum number of characters in a request, a response or an error.
const TEXT_MAX: usize = 70;

/// The number of faults, starting with the most recently active one, whose effects the
/// narrative shows.
const SUSPECTS_SHOWN: usize = 3;

/// The kind of a line in the narrative of a violation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum LineKind {
    Context,
    Fault,
    Witness,
    Violation,
}

/// One line in the narrative of the events that led to a violation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StoryLine {
    pub(crate) at_ns: u64,
    /// The name of the node, client or fault that the line is about.
    pub(crate) actor: String,
    pub(crate) text: String,
    pub(crate) kind: LineKind,
}

/// The reasons to include a line in a narrative, most important first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Reason {
    /// The checker blames this step.
    GuiltyStep,
    /// The line describes a node's action at the time of the violation.
    Culprit,
    WitnessOperation,
    Fault,
    /// A node changed its replicated log, or was elected, on the way to the violation.
    LogStep,
    /// A node panicked or exited with an error.
    Damage,
    Heal,
    Leader,
    FaultEnd,
    /// A node reported one of the service's own events, which had not occurred before the faults.
    Reaction,
    /// A node involved in the violation restarted, or changed its log or its membership in an
    /// unusual way.
    NodeChange,
    FailedOperation,
    Routine,
    Operation,
}

impl Reason {
    /// Returns the maximum number of lines that are included for this reason. If there are more,
    /// the latest lines are kept.
    fn quota(self) -> usize {
        match self {
            Reason::LogStep => 6,
            Reason::WitnessOperation | Reason::Fault => 5,
            Reason::NodeChange | Reason::Reaction => 3,
            Reason::Culprit
            | Reason::Damage
            | Reason::Leader
            | Reason::FaultEnd
            | Reason::Routine
            | Reason::Operation => 2,
            Reason::GuiltyStep | Reason::Heal | Reason::FailedOperation => 1,
        }
    }
}

/// A line that may be included in the narrative. Its text is built only if the line is selected.
struct Candidate<'h> {
    reason: Reason,
    /// The position in the history.
    index: usize,
    subject: Subject<'h>,
}

enum Subject<'h> {
    Node(NodeId, &'h Observation),
    Notice(Party, &'h Notice),
    /// An operation, and its error if it had one before the violation.
    Operation(&'h CompletedOp, Option<&'h str>),
    Event(NodeId, &'h str),
    Step(NodeId, &'h Frame),
    Effect(&'h Impact<'h>),
    EffectEnd(&'h Impact<'h>),
    Heal,
}

impl<'h> Subject<'h> {
    fn at(self, index: usize, reason: Reason) -> Candidate<'h> {
        Candidate {
            reason,
            index,
            subject: self,
        }
    }
}

fn notice_reason(notice: &Notice, is_involved: bool) -> Option<Reason> {
    match notice {
        Notice::Incident { .. } | Notice::Exit { .. } | Notice::Loss { .. } => Some(Reason::Damage),
        _ => is_involved.then_some(Reason::Routine),
    }
}

fn node_reason(observation: &Observation, is_involved: bool) -> Option<Reason> {
    use Observation as O;
    match observation {
        O::Group { saw: inner, .. } => node_reason(inner, is_involved),
        O::Refused { .. } | O::Panicked { .. } => Some(Reason::Damage),
        O::Reached { place } if place == JOURNAL_ABORTED => Some(Reason::Fault),
        // Most lost files are harmless, so only a tested cause adds one.
        O::Lost { .. } => None,
        O::Role {
            role: Role::Leader, ..
        } => Some(Reason::Leader),
        O::Shard { .. } => Some(Reason::NodeChange),
        O::Booted { incarnation: 1, .. } => None,
        O::Booted { .. }
        | O::Truncate { .. }
        | O::SnapshotInstalled { .. }
        | O::Restored { .. }
        | O::Members { .. }
        | O::Forgot { .. } => is_involved.then_some(Reason::NodeChange),
        O::Append { .. }
        | O::Commit { .. }
        | O::SnapshotBuilt { .. }
        | O::Purge { .. }
        | O::State { .. }
        | O::Reached { .. } => is_involved.then_some(Reason::Routine),
        O::Stopped
        | O::Vote { .. }
        | O::Role { .. }
        | O::Synced { .. }
        | O::Membership { .. }
        | O::EffectiveMembership(_)
        | O::Apply { .. } => None,
        O::ClockBound { .. } | O::Failpoint { .. } | O::Disk { .. } | O::Final { .. } => None,
    }
}

/// Returns whether an observation only repeats what holds when a cluster starts: the initial
/// membership, or that nothing has been compacted.
fn is_initial(observation: &Observation) -> bool {
    if let Observation::Group { saw: inner, .. } = observation {
        return is_initial(inner);
    }
    matches!(
        observation,
        Observation::Forgot { before: 0 | 1 } | Observation::Members { index: 0, .. }
    )
}

/// Returns a short chronological list of the events that led to a violation. The last line is the
/// violation itself.
pub(crate) fn narrative(
    history: &[Entry],
    witness: &Witness,
    impacts: &[Impact<'_>],
    suspects: &[Suspect],
    involved: &BTreeSet<NodeId>,
) -> Vec<StoryLine> {
    let end = history
        .iter()
        .rposition(|entry| entry.t <= witness.at)
        .map_or(0, |last| last + 1);
    let view = View::new(history);
    let before = &history[..end];
    let board = Storyboard::of(&replay(history), &[witness]).filter(|it| it.is_evidence);
    let mut candidates = node_candidates(before, witness, involved);
    if let Some(board) = &board {
        add_steps(&mut candidates, before, board);
    }
    let has_culprit = candidates.iter().any(|c| c.reason <= Reason::Culprit);
    candidates.extend(operation_candidates(
        before,
        view.ops(),
        witness,
        has_culprit,
    ));
    candidates.extend(fault_candidates(before, witness.at, impacts, suspects));
    if !witness.ops.is_empty() {
        candidates.extend(reaction_candidates(before, impacts));
    }

    let nodes = target_nodes(history);
    let cited = Vec::from_iter(view.ops().iter().filter(|op| witness.ops.contains(&op.id)));
    let line = |candidate: Candidate<'_>| {
        let short = |text: String| one_line(&text, 2 * TEXT_MAX);
        let (actor, text) = match candidate.subject {
            Subject::Node(node, observation) => (node.to_string(), short(describe(observation))),
            Subject::Notice(host, notice) => (host.to_string(), short(notice.to_string())),
            Subject::Operation(op, error) => (
                op.client.to_string(),
                operation(op, &cited, nodes.get(&op.id), error, op.ended_at < end),
            ),
            Subject::Event(node, name) => (node.to_string(), short(format!("reports `{name}`"))),
            Subject::Step(node, frame) => (node.to_string(), short(frame.text.clone())),
            Subject::Effect(impact) => (impact.fault().id.clone(), short(impact.text())),
            Subject::EffectEnd(impact) => (impact.fault().id.clone(), ending(impact)),
            Subject::Heal => ("heal".to_string(), "the fault phase ends".to_string()),
        };
        let kind = match candidate.reason {
            Reason::GuiltyStep | Reason::Culprit | Reason::WitnessOperation => LineKind::Witness,
            Reason::Fault => LineKind::Fault,
            _ => LineKind::Context,
        };
        StoryLine {
            at_ns: history[candidate.index].t.0,
            actor,
            text,
            kind,
        }
    };
    let mut lines: Vec<StoryLine> = select(candidates, history).into_iter().map(line).collect();
    lines.push(StoryLine {
        at_ns: witness.at.0,
        actor: "VIOLATION".to_string(),
        text: witness.summary.clone(),
        kind: LineKind::Violation,
    });
    lines
}

/// Returns the heal and the notable observations among the entries `before` a violation.
fn node_candidates<'h>(
    before: &'h [Entry],
    witness: &Witness,
    involved: &BTreeSet<NodeId>,
) -> Vec<Candidate<'h>> {
    let is_involved = |node: NodeId| involved.is_empty() || involved.contains(&node);
    let reason_for = |entry: &Entry, is_involved: bool, usual: Option<Reason>| {
        if witness.blame.iter().any(|blame| blame.step == *entry) {
            Some(Reason::GuiltyStep)
        } else if !witness.ops.is_empty() {
            // If operations show the violation, a node's routine work does not explain it.
            usual.filter(|reason| *reason != Reason::Routine)
        } else if entry.t == witness.at && is_involved {
            Some(Reason::Culprit)
        } else {
            usual
        }
    };
    let candidate = |(index, entry): (usize, &'h Entry)| match &entry.what {
        EntryKind::Node { node, saw } if !is_initial(saw) => {
            let is_involved = is_involved(*node);
            let reason = reason_for(entry, is_involved, node_reason(saw, is_involved))?;
            Some(Subject::Node(*node, saw).at(index, reason))
        }
        // The operation of an execution has its own line.
        EntryKind::Notice(notice) if !matches!(**notice, Notice::Execution(_)) => {
            let host = host_of(notice)?;
            let is_involved = match host {
                Party::Node(node) => is_involved(node),
                Party::Client(_) => true,
            };
            let reason = reason_for(entry, is_involved, notice_reason(notice, is_involved))?;
            Some(Subject::Notice(host, notice).at(index, reason))
        }
        EntryKind::Healed { .. } => Some(Subject::Heal.at(index, Reason::Heal)),
        _ => None,
    };
    before.iter().enumerate().filter_map(candidate).collect()
}

/// Puts the steps of `board` up to the violation in the place of the nodes' routine work.
fn add_steps<'h>(candidates: &mut Vec<Candidate<'h>>, before: &[Entry], board: &'h Storyboard) {
    // The guilty step has its own line.
    for frame in board
        .frames
        .iter()
        .filter(|it| it.part != Some(Part::GuiltyStep))
    {
        let Some(node) = frame.node else { continue };
        // What an invariant has captured has no entry, and the violation quotes it.
        let is_own = |entry: &Entry| {
            entry.t == frame.at
                && matches!(entry.what, EntryKind::Node { node: of, .. } if of == node)
        };
        let Some(index) = before.iter().rposition(is_own) else {
            continue;
        };
        candidates.retain(|other| match other.reason {
            Reason::Leader | Reason::Routine => false,
            Reason::Culprit | Reason::NodeChange => !is_own(&before[other.index]),
            _ => true,
        });
        let reason = if frame.part.is_some() {
            Reason::Culprit
        } else {
            Reason::LogStep
        };
        candidates.push(Subject::Step(node, frame).at(index, reason));
    }
}

/// Returns the events, such as a failover, that nodes reported only after a fault. Each is shown
/// once, at its first occurrence after the latest fault that it followed.
fn reaction_candidates<'h>(before: &'h [Entry], impacts: &[Impact<'_>]) -> Vec<Candidate<'h>> {
    let mut found: BTreeMap<&str, (usize, Candidate<'h>)> = BTreeMap::new();
    for (index, pair) in before.windows(2).enumerate() {
        if let EntryKind::Node {
            node,
            saw: Observation::Reached { place },
        } = &pair[0].what
            && let EntryKind::Event { event, .. } = pair[1].what
            && !event.is_core()
            && place != "node-ready"
        {
            let faults = impacts.iter().filter(|it| it.index < index).count();
            if found
                .get(&**place)
                .is_none_or(|(earlier, _)| (1..faults).contains(earlier))
            {
                let candidate = Subject::Event(*node, place).at(index, Reason::Reaction);
                found.insert(place, (faults, candidate));
            }
        }
    }
    let reactions = found.into_values().filter(|(faults, _)| *faults > 0);
    reactions.map(|(_, candidate)| candidate).collect()
}

/// Returns the witness's operations or, if it has none, the other operations before the violation.
fn operation_candidates<'h>(
    before: &'h [Entry],
    ops: &'h [CompletedOp],
    witness: &Witness,
    has_culprit: bool,
) -> Vec<Candidate<'h>> {
    let mut errors: Lookup<OpId, (usize, &str)> = Lookup::default();
    for (index, entry) in before.iter().enumerate() {
        if let EntryKind::Fail { op, why, .. } | EntryKind::Info { op, why } = &entry.what {
            errors.insert(*op, (index, why.as_str()));
        }
    }
    let ops = Vec::from_iter(ops.iter().filter(|op| op.invoked_at < before.len()));
    // Other traffic helps only if there is little of it, or if nothing else shows the violation.
    let shows_traffic = witness.ops.is_empty() && (!has_culprit || ops.len() <= LINES_MAX / 2);
    let candidate = |op: &'h CompletedOp| {
        let (failed_at, error) = errors.get(&op.id).copied().unzip();
        let reason = match (witness.ops.contains(&op.id), shows_traffic, error) {
            (true, ..) => Reason::WitnessOperation,
            (false, true, Some(_)) => Reason::FailedOperation,
            (false, true, None) => Reason::Operation,
            (false, false, _) => return None,
        };
        let index = match failed_at {
            // An operation with an unknown outcome may take effect at any time after its invocation.
            _ if reason == Reason::WitnessOperation && op.end == OpEnd::Open => op.invoked_at,
            Some(index) => index,
            None if op.ended_at < before.len() => op.ended_at,
            None => op.invoked_at,
        };
        Some(Subject::Operation(op, error).at(index, reason))
    };
    ops.into_iter().filter_map(candidate).collect()
}

/// Returns the starts and the ends of the effects of the first `suspects`.
fn fault_candidates<'h>(
    before: &[Entry],
    violated_at: SimTime,
    impacts: &'h [Impact<'h>],
    suspects: &[Suspect],
) -> Vec<Candidate<'h>> {
    let mut candidates = Vec::new();
    for suspect in suspects.iter().take(SUSPECTS_SHOWN) {
        // Every suspect gets a line. If a fault has many effects, the last ones are shown.
        let quota = match suspects {
            [_] => 4,
            [first, ..] if first.id == suspect.id => 2,
            _ => 1,
        };
        let effects = impacts
            .iter()
            .filter(|impact| impact.index < before.len() && impact.fault().id == suspect.id);
        for impact in effects.rev().take(quota) {
            candidates.push(Subject::Effect(impact).at(impact.index, Reason::Fault));
            if let Some(to) = impact.to
                && impact.from < to
                && to <= violated_at
            {
                let index = before.partition_point(|entry| entry.t < to);
                candidates.push(Subject::EffectEnd(impact).at(index, Reason::FaultEnd));
            }
        }
    }
    candidates
}

/// Keeps the most important candidates, and returns them in the order of the history.
fn select<'h>(mut candidates: Vec<Candidate<'h>>, history: &[Entry]) -> Vec<Candidate<'h>> {
    candidates.dyn_sort_by_key(|candidate| (candidate.reason, Reverse(candidate.index)));
    let mut chosen: Vec<Candidate<'h>> = Vec::new();
    for candidate in candidates {
        let is_in_quota = chosen
            .iter()
            .filter(|other| other.reason == candidate.reason)
            .count()
            < candidate.reason.quota();
        // The end of a kill is the node's restart, which needs only one line.
        let restates = |other: &Candidate<'_>| match (&candidate.subject, &other.subject) {
            (Subject::Node(node, Observation::Booted { .. }), Subject::EffectEnd(impact)) => {
                impact.targets == [Party::Node(*node)]
                    && impact.to == Some(history[candidate.index].t)
            }
            _ => false,
        };
        if is_in_quota && chosen.len() < LINES_MAX && !chosen.iter().any(restates) {
            chosen.push(candidate);
        }
    }
    // A fault may be recorded just after its consequences.
    chosen.dyn_sort_by_key(|candidate| {
        (
            history[candidate.index].t,
            candidate.reason != Reason::Fault,
            candidate.index,
        )
    });
    chosen
}

fn ending(impact: &Impact<'_>) -> String {
    let targets = impact
        .targets
        .iter()
        .map(Party::to_string)
        .collect::<Vec<_>>()
        .join(", ");
    match impact.kind {
        ImpactKind::Down => format!("{targets} restarts"),
        ImpactKind::Paused => format!("the pause of {targets} ends"),
        ImpactKind::Partitioned => "the partition heals".to_string(),
        ImpactKind::Degraded | ImpactKind::Other | ImpactKind::Load => "the fault ends".to_string(),
    }
}

/// Describes an operation. `is_complete` is true if it completed before the violation, and `cited`
/// are the operations of the witness.
fn operation(
    op: &CompletedOp,
    cited: &[&CompletedOp],
    node: Option<&NodeId>,
    error: Option<&str>,
    is_complete: bool,
) -> String {
    let short = |text: &str| one_line(text, TEXT_MAX);
    let result = match (&op.end, error) {
        (OpEnd::Ok(_, output), _) if is_complete => short(&response(op, output, cited)),
        (OpEnd::Fail(_), Some(error)) => format!("failed: {}", short(error)),
        (OpEnd::Open, Some(error)) => format!("unknown: {}", short(error)),
        _ => "not completed yet".to_string(),
    };
    let node = node.map_or(String::new(), |node| format!(" to {node}"));
    format!(
        "{} → {result} ({}, sent{node} at {})",
        short(&op.ask.to_string()),
        op.id,
        seconds(op.invoked)
    )
}

/// Formats a time to the millisecond.
pub(crate) fn seconds(time: SimTime) -> String {
    format!(
        "{}.{:03}s",
        time.0 / 1_000_000_000,
        time.0 / 1_000_000 % 1_000
    )
}
