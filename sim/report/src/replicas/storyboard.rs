//! Turns the steps that explain a violation into a sequence of figures with captions.

use super::{
    captions::{Caption, caption, cited_caption},
    citations::{Citation, Part, cited_log},
    figure::{Column, Figure, Scene},
    replay::Replicas,
    steps::{conflicting_commit, explaining, last_elections},
};
use squall_collections::DynSort;
use squall_history::{NodeId, SimTime};
use squall_judge::Witness;
use std::ops::Range;

/// One step, before it is laid out.
struct Step {
    /// The number of changes up to the end of the step.
    count: usize,
    at: SimTime,
    node: Option<NodeId>,
    caption: Caption,
    part: Option<Part>,
    summary: Option<String>,
}

/// The replicas after one step.
pub(crate) struct Frame {
    pub(crate) at: SimTime,
    /// The node that acts. A violation that cites no step has none.
    pub(crate) node: Option<NodeId>,
    /// What that node does, as a phrase that follows its name.
    pub(crate) text: String,
    /// The part that the step plays in the witness, if that cites it.
    pub(crate) part: Option<Part>,
    /// What the checker reports about the step.
    pub(crate) summary: Option<String>,
    pub(crate) figure: Figure,
    /// Like `figure`, but with only the acting node, unless this is the main frame.
    pub(super) brief: Figure,
    focus: Option<Range<u64>>,
}

fn is_main(part: Option<Part>) -> bool {
    matches!(part, Some(Part::GuiltyStep | Part::Violation))
}

impl Frame {
    /// Returns whether this is the guilty step, or else the violation.
    pub(crate) fn is_main(&self) -> bool {
        is_main(self.part)
    }

    /// Returns whether the step concerns what `node` has in `column`.
    pub(crate) fn concerns(&self, node: NodeId, column: Column) -> bool {
        let overlaps = |range: &Range<u64>| range.start <= column.last && column.first < range.end;
        self.node == Some(node) && self.focus.as_ref().is_some_and(overlaps)
    }
}

/// The moments of one log that matter for a run.
pub(crate) struct Storyboard {
    /// The name of the log, which is empty if the run has no other.
    log: String,
    has_violation: bool,
    /// True if the witness cites a step in this log, or if nodes have committed different entries.
    pub(crate) is_evidence: bool,
    pub(crate) frames: Vec<Frame>,
}

impl Storyboard {
    /// Shows the first of `witnesses` that cites a step in a log, or else the first of all. Without
    /// any, shows the last elections. Returns `None` if no node reports a term or an index.
    pub(crate) fn of(logs: &[Replicas<'_>], witnesses: &[&Witness]) -> Option<Storyboard> {
        let logs = Vec::from_iter(logs.iter().filter(|log| !log.members().is_empty()));
        let first = witnesses.first().copied();
        let mut ranked = witnesses.to_vec();
        ranked.dyn_sort_by_key(|witness| witness.blame.is_none());
        let mut ranked = ranked.into_iter();
        let citing = ranked.find_map(|witness| Some((cited_log(&logs, witness)?, Some(witness))));
        let evidence = citing.or_else(|| {
            let log = logs.iter().find(|log| conflicting_commit(log).is_some())?;
            Some((*log, Some(first?)))
        });
        let (replicas, witness) = evidence.or_else(|| Some((*logs.first()?, first)))?;
        let steps = match witness {
            Some(witness) => steps_around(replicas, witness),
            None => steps_at(replicas, &last_elections(replicas), &[]),
        };
        (!steps.is_empty()).then(|| Storyboard {
            log: replicas.name.clone(),
            has_violation: witness.is_some(),
            is_evidence: evidence.is_some() && replicas.has_entries(),
            frames: lay_out(replicas, steps),
        })
    }

    /// Returns the letter by which pictures refer to the frame at `position`.
    pub(crate) fn letter(position: usize) -> char {
        ('a'..='z').nth(position).unwrap_or('z')
    }

    /// Returns whether any frame shows an index.
    pub(crate) fn has_entries(&self) -> bool {
        self.frames.iter().any(|it| !it.figure.columns.is_empty())
    }

    /// Returns a heading for the frames.
    pub(crate) fn title(&self) -> String {
        let subject = if self.has_entries() { "logs" } else { "terms" };
        let owner = match self.log.as_str() {
            "" => format!("The nodes' {subject}"),
            name => format!("The {subject} of {name}"),
        };
        if self.has_violation {
            format!("{owner} around the violation")
        } else {
            format!("{owner} at the last elections")
        }
    }
}

fn steps_around(replicas: &Replicas<'_>, witness: &Witness) -> Vec<Step> {
    let citations = Citation::all(replicas, witness);
    let mut steps = steps_at(replicas, &explaining(replicas, &citations), &citations);
    steps.extend(citations.iter().map(|citation| Step {
        count: citation.count,
        at: citation.at,
        node: citation.node,
        caption: cited_caption(replicas, citation),
        part: Some(citation.part),
        summary: citation.summary.map(str::to_string),
    }));
    steps.dyn_sort_by_key(|step| (step.at, step.count));
    steps
}

/// Returns a step for each of `positions`, none of which extends into one of `citations`. An election
/// shares its step with the winner's first append, if that is the next one.
fn steps_at(replicas: &Replicas<'_>, positions: &[usize], citations: &[Citation<'_>]) -> Vec<Step> {
    let changes = &replicas.changes;
    let mut steps: Vec<Step> = Vec::new();
    for (nth, position) in positions.iter().copied().enumerate() {
        let change = &changes[position];
        let cited = || citations.iter().map(Citation::start);
        let next = positions.get(nth + 1).filter(|_| change.removed.is_none());
        let limits = cited().chain(next.copied()).filter(|it| *it > position);
        let last = end_of_step(replicas, position, limits.min().unwrap_or(changes.len()));
        let election = positions[..nth].last().filter(|previous| {
            let (between, previous) = (**previous + 1..=position, &changes[**previous]);
            previous.is_election()
                && (previous.node, previous.state.term) == (change.node, change.state.term)
                && change.entries().map(|range| range.start) == Some(previous.state.log.end)
                && !cited().any(|start| between.contains(&start))
        });
        let mut caption = caption(replicas, position, last);
        if let Some(election) = steps.pop_if(|_| election.is_some()) {
            caption = Caption::join(vec![election.caption, caption]);
        } else if change.entries().is_some() && change.state.is_leader() {
            caption.text += " as leader";
        }
        steps.push(Step {
            count: last + 1,
            at: changes[last].at,
            node: Some(change.node),
            caption,
            part: None,
            summary: None,
        });
    }
    steps
}

/// Returns the position of the last change of the step that starts at `position`, which is below `limit`.
/// A removal extends to the append that replaces the entries. A leader's append extends to its further
/// ones, until it commits.
fn end_of_step(replicas: &Replicas<'_>, position: usize, limit: usize) -> usize {
    let (changes, first) = (&replicas.changes, &replicas.changes[position]);
    let own = (position + 1..limit).filter(|later| changes[*later].node == first.node);
    let mut own = own.take_while(|later| changes[*later].state.role == first.state.role);
    let is_append = |later: &usize| changes[*later].entries().is_some();
    let last = match (first.observation(), &first.removed, first.entries()) {
        (Some(_), Some(_), None) => own.find(is_append),
        (Some(_), None, Some(entries)) if first.state.is_leader() => own
            .take_while(|later| changes[*later].state.committed < Some(entries.start))
            .filter(is_append)
            .last(),
        _ => None,
    };
    last.unwrap_or(position)
}

fn lay_out(replicas: &Replicas<'_>, steps: Vec<Step>) -> Vec<Frame> {
    let members = replicas.members();
    let scene = |step: &Step, only: Option<NodeId>| {
        let is_shown = |node: &NodeId| only.map_or(members.contains(node), |only| only == *node);
        let mut states = replicas.states_after(step.count);
        states.retain(|node, _| is_shown(node));
        let focus = step.caption.focus.clone();
        Scene { states, focus }
    };
    let acting = |step: &Step| scene(step, step.node.filter(|_| !is_main(step.part)));
    let briefs = Figure::sequence(&Vec::from_iter(steps.iter().map(acting)));
    let scenes = Vec::from_iter(steps.iter().map(|step| scene(step, None)));
    let figures = Figure::sequence(&scenes).into_iter().zip(&scenes);
    let figures = figures.map(|(figure, scene)| figure.trimmed(scene));
    let frame = |(step, (figure, brief)): (Step, _)| Frame {
        at: step.at,
        node: step.node,
        text: step.caption.text,
        part: step.part,
        summary: step.summary,
        figure,
        brief,
        focus: step.caption.focus,
    };
    Vec::from_iter(steps.into_iter().zip(figures.zip(briefs)).map(frame))
}
