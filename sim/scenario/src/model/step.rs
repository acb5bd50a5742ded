//! A step, and the groups and choices in which steps are nested.

use super::never::Never;
use crate::values::Span;
use squall_history::{Event, EventKind, EventSubject};
use std::{collections::BTreeSet, time::Duration};

/// The trigger of a step's fault. No run records it.
pub(crate) const STEP_DUE: Event = Event::custom(&EventKind {
    name: "step-due",
    subject: Some(EventSubject::Node),
    about: "the step of a fault is due",
});

/// The kind under which a history has a step without a fault whose wait has failed.
pub const WAIT_KIND: &str = "wait";

/// The occurrences of an event that a step waits for.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct StepWait {
    /// The event.
    pub event: Event,
    /// The number of its occurrences.
    pub count: u32,
}

/// One step, without its fault.
#[derive(Clone, Debug, PartialEq)]
pub struct Step {
    /// The id of the step and of its fault.
    pub id: String,
    /// The event that the step waits for, and the number of its occurrences.
    pub wait: Option<StepWait>,
    /// Whether a wait that times out is a violation.
    pub is_required: bool,
    /// The longest wait, unless that is `liveness.within`.
    pub timeout: Option<Duration>,
    /// The delay after the wait. A plan has one value.
    pub after: Span,
    /// The ids of the faults and the prohibitions that the step ends, before its own fault fires.
    pub ends: Vec<String>,
    /// The name that a step without a fault gives to the subject of its event.
    pub bind: Option<String>,
    /// The events that are forbidden from when the step has fired until a later one ends it.
    pub never: Vec<Never>,
    /// Whether the request of its fault must be rejected or time out.
    pub fails: bool,
}

impl Step {
    /// Returns a step that does nothing.
    pub(crate) fn new(id: String) -> Step {
        Step {
            id,
            wait: None,
            is_required: false,
            timeout: None,
            after: Span::fixed(Duration::ZERO),
            ends: vec![],
            bind: None,
            never: vec![],
            fails: false,
        }
    }

    /// Returns whether the step requires or forbids an event, or expects its request to fail.
    pub fn asserts(&self) -> bool {
        self.is_required || self.fails || !self.never.is_empty()
    }

    /// Returns the events that the step forbids.
    pub fn forbidden(&self) -> impl Iterator<Item = Event> {
        self.never.iter().map(|never| never.limit().event)
    }

    /// Returns whether the next step begins at once.
    pub(crate) fn is_instant(&self) -> bool {
        self.wait.is_none() && self.after.max.is_zero()
    }

    /// Returns the id of a planned step without the number of its round.
    pub(crate) fn name(&self) -> &str {
        match self.id.rsplit_once('-') {
            Some((name, round)) if round.parse::<u32>().is_ok() => name,
            _ => &self.id,
        }
    }
}

/// Returns the id of a step that has none in its file, where it has this position, counted from 1.
pub(crate) fn default_id(position: usize) -> String {
    format!("step{position}")
}

/// Returns those of the planned `steps` that satisfy `is_kept`.
///
/// What a removed step ends passes to the next one that takes its place: one that has its name, or
/// that ends its fault. The rounds that remain thus still end each other's faults.
pub(crate) fn excerpt(steps: &[&Step], is_kept: impl Fn(&Step) -> bool) -> Vec<Step> {
    let mut kept = Vec::new();
    let mut removed = Vec::<Step>::new();
    for step in steps {
        let is_replaced =
            |other: &mut Step| other.name() == step.name() || step.ends.contains(&other.id);
        let inherited = removed
            .extract_if(.., is_replaced)
            .flat_map(|other| other.ends);
        let ends = inherited.chain(step.ends.iter().cloned()).collect();
        let step = Step {
            ends,
            ..Step::clone(step)
        };
        if is_kept(&step) {
            kept.push(step);
        } else if !step.ends.is_empty() {
            removed.push(step);
        }
    }
    let gone = steps.iter().filter(|step| !is_kept(step));
    let gone = BTreeSet::from_iter(gone.map(|step| &step.id));
    for step in &mut kept {
        step.ends.retain(|id| !gone.contains(id));
    }
    kept
}

/// An item of `steps`. A plan has only single ones.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Item<S> {
    Single(S),
    /// Items that run in order, this number of times.
    Group(u32, Vec<Item<S>>),
    /// Items of which each round draws one.
    Choice(Vec<Item<S>>),
}

impl<S> Item<S> {
    fn map<T>(&self, convert: &mut dyn FnMut(&S) -> T) -> Item<T> {
        match self {
            Item::Single(step) => Item::Single(convert(step)),
            Item::Group(rounds, all) => Item::Group(*rounds, map(all, convert)),
            Item::Choice(all) => Item::Choice(map(all, convert)),
        }
    }

    /// Returns the greatest sum of `measure` that the steps of a run can have.
    fn most(&self, measure: &dyn Fn(&S) -> u128) -> u128 {
        match self {
            Item::Single(step) => measure(step),
            Item::Group(rounds, all) => most(all, measure).saturating_mul((*rounds).into()),
            Item::Choice(all) => all.iter().map(|item| item.most(measure)).max().unwrap_or(0),
        }
    }
}

pub(super) fn map<S, T>(items: &[Item<S>], convert: &mut dyn FnMut(&S) -> T) -> Vec<Item<T>> {
    items.iter().map(|item| item.map(convert)).collect()
}

pub(super) fn most<S>(items: &[Item<S>], measure: &dyn Fn(&S) -> u128) -> u128 {
    let each = items.iter().map(|item| item.most(measure));
    each.fold(0, u128::saturating_add)
}

/// Returns the single steps among `items`, in the order of the file.
pub(super) fn singles<S>(items: &[Item<S>]) -> Vec<&S> {
    let mut all = Vec::new();
    for item in items {
        match item {
            Item::Single(step) => all.push(step),
            Item::Group(_, inner) | Item::Choice(inner) => all.extend(singles(inner)),
        }
    }
    all
}
