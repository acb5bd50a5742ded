//! Keeps the assertions of steps from outliving the situation for which they were written.
//!
//! A correct service misses a required election if the kill before it is removed, and a required
//! write if the heal or the clients are. So every edit of a plan is compared with that plan, and an
//! assertion whose *premise* has changed is dropped: `require` becomes `when`, and the others go. A
//! reducer then sees no failure, and a plan that was reduced for another violation has no false one.
//!
//! The premise is the cluster, the workloads, the faults outside of steps, and all steps up to the end
//! of the assertion. It survives these omissions:
//!
//! * Whole rounds that have the same assertion, since that was written for any number of them.
//! * Any rounds, and faults that cannot be the remedy for another, if the assertion is *monotone*:
//!   fewer faults only make it easier to meet.

#[cfg(test)]
mod tests;

use crate::{
    faults::{self, Family},
    model::{
        schedule::ScheduledFault,
        spec::Spec,
        step::{Step, excerpt},
        when::When,
    },
    workloads::{Script, Workload},
};
use squall_history::{Event, NodeEvent};
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

/// The events that only a disturbance causes, so that a prohibition of one is monotone.
const SYMPTOMS: [Event; 5] = [
    Event::ElectionStarted,
    Event::LeaderChanged,
    Event::LeaderDeposed,
    Event::NodeRefused,
    Event::OutcomeUnknown,
];

/// A point in the edited plan.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Point {
    /// The index of a step.
    step: usize,
    /// False during its wait and its delay, and true once it ends faults and fires its own.
    has_fired: bool,
}

impl Point {
    const START: Point = Point::waiting(0);

    const fn waiting(step: usize) -> Point {
        let has_fired = false;
        Point { step, has_fired }
    }

    fn fired(step: usize) -> Point {
        let has_fired = true;
        Point { step, has_fired }
    }
}

/// A difference between the edited plan and its original.
enum Difference<'p> {
    /// A disturbance is missing.
    Fault,
    /// Whole rounds are missing.
    Rounds {
        /// The names of their steps.
        names: BTreeSet<&'p str>,
        /// Whether they only disturb and load the service, as opposed to changing it or letting it settle.
        only_harm: bool,
    },
    Other,
}

struct Comparison<'p> {
    edited: &'p Spec,
    original: &'p Spec,
    /// The differences, each with the point from which it matters.
    differences: Vec<(Point, Difference<'p>)>,
}

impl Spec {
    /// Drops the assertions whose premise in `original`, of which this is an edit, has changed.
    pub(crate) fn drop_unfounded_assertions(&mut self, original: &Spec) {
        let comparison = Comparison::of(self, original);
        let steps = self.steps();
        let mut optional = BTreeSet::new();
        let mut allowed = BTreeSet::new();
        let mut may_succeed = BTreeSet::new();
        for (index, step) in steps.iter().enumerate() {
            if let Some(wait) = step.wait.filter(|_| step.is_required) {
                let is_monotone = wait.event.is_acknowledgement();
                if !comparison.holds(step, Point::waiting(index), is_monotone) {
                    optional.insert(step.id.clone());
                }
            }
            if !step.never.is_empty() {
                let end = steps.iter().position(|later| later.ends.contains(&step.id));
                let end = Point::waiting(end.unwrap_or(steps.len()));
                let is_symptom = |event| SYMPTOMS.contains(&NodeEvent::base(event));
                if !comparison.holds(step, end, step.forbidden().all(is_symptom)) {
                    allowed.insert(step.id.clone());
                }
            }
            // Any later step may come before the response.
            if step.fails && !comparison.holds(step, Point::waiting(steps.len()), false) {
                may_succeed.insert(step.id.clone());
            }
        }
        self.edit_steps(|step| {
            step.fails &= !may_succeed.contains(&step.id);
            step.is_required &= !optional.contains(&step.id);
            if allowed.contains(&step.id) {
                step.never.clear();
            }
        });
    }
}

fn faults_by_id(plan: &Spec) -> BTreeMap<&str, &ScheduledFault> {
    let all = plan.faults.iter();
    all.filter_map(|fault| Some((fault.id.as_deref()?, fault)))
        .collect()
}

/// Returns whether `fault` only harms the service, and no other part of a plan refers to it.
fn is_disturbance(fault: &ScheduledFault) -> bool {
    let family = faults::find(fault.fault.kind()).map(|kind| kind.family);
    let harms = family.is_some_and(|family| match family {
        Family::Network | Family::Http2 | Family::Clock => true,
        Family::Process | Family::Disk | Family::Failpoint => true,
        Family::Admin | Family::Membership | Family::Load | Family::Shards => false,
    });
    harms && fault.bind.is_none()
}

fn is_load(fault: &ScheduledFault) -> bool {
    faults::find(fault.fault.kind()).is_some_and(|kind| kind.family == Family::Load)
}

/// Returns `fault` as far as it matters in a run whose faults end at `end`.
fn clipped(fault: &ScheduledFault, end: Duration) -> ScheduledFault {
    let mut fault = fault.clone();
    if let When::On(trigger) = &mut fault.when
        && let Some(within) = &mut trigger.within
    {
        within.max = within.max.min(end);
    }
    fault
}

/// Returns whether two workloads do the same until the time `end`.
fn is_same_load(
    edited: &(dyn Workload + 'static),
    original: &(dyn Workload + 'static),
    end: Duration,
) -> bool {
    match [edited, original].map(|workload| workload.as_any().downcast_ref::<Script>()) {
        [Some(edited), Some(original)] => {
            let due = original.ops.all.iter().filter(|line| line.at < end);
            edited.count() == original.count() && edited.ops.all.iter().eq(due)
        }
        _ => edited == original,
    }
}

impl<'p> Comparison<'p> {
    fn of(edited: &'p Spec, original: &'p Spec) -> Comparison<'p> {
        let mut comparison = Comparison {
            edited,
            original,
            differences: vec![],
        };
        if comparison.has_same_setting() {
            comparison.compare_other_faults();
            comparison.compare_steps();
        } else {
            comparison.note(Point::START, Difference::Other);
        }
        comparison
    }

    /// Returns whether the premise of an assertion of `step`, which is decided at `end`, is intact.
    fn holds(&self, step: &Step, end: Point, is_monotone: bool) -> bool {
        let mut earlier = self.differences.iter().filter(|(from, _)| *from <= end);
        earlier.all(|(_, difference)| match difference {
            Difference::Fault => is_monotone,
            Difference::Rounds { names, only_harm } => {
                (is_monotone && *only_harm) || names.contains(step.name())
            }
            Difference::Other => false,
        })
    }

    fn note(&mut self, from: Point, difference: Difference<'p>) {
        self.differences.push((from, difference));
    }

    fn note_missing(&mut self, from: Point, fault: &ScheduledFault, may_be_remedy: bool) {
        if is_disturbance(fault) && !may_be_remedy {
            self.note(from, Difference::Fault);
        } else {
            self.note(from, Difference::Other);
        }
    }

    fn has_same_setting(&self) -> bool {
        let Comparison {
            edited, original, ..
        } = self;
        let mut loads = edited.workloads.iter().zip(&original.workloads);
        edited.cluster == original.cluster
            && edited.cpus == original.cpus
            && edited.bandwidth == original.bandwidth
            && edited.client_options == original.client_options
            && edited.warm_up == original.warm_up
            && edited.liveness.within == original.liveness.within
            && edited.ends_with_steps == original.ends_with_steps
            && edited.duration <= original.duration
            && edited.workloads.len() == original.workloads.len()
            && loads.all(|(own, other)| is_same_load(&**own, &**other, edited.duration))
    }

    /// Compares the faults that belong to no step.
    fn compare_other_faults(&mut self) {
        let end = self.edited.duration;
        let mut kept = faults_by_id(self.edited);
        // A crash with a restart may be what brings such a node back.
        let has_dead_node = kept.values().any(|fault| fault.fault.facts().stays_down);
        kept.retain(|_, fault| !fault.when.is_step());
        for (id, fault) in faults_by_id(self.original) {
            match kept.remove(id) {
                Some(own) if clipped(own, end) == clipped(fault, end) => {}
                Some(_) => self.note(Point::START, Difference::Other),
                None if fault.when.is_step() || fault.when.earliest() >= end => {}
                None => {
                    let kind = faults::find(fault.fault.kind());
                    let restarts = kind.is_some_and(|kind| kind.ends_processes);
                    self.note_missing(Point::START, fault, has_dead_node && restarts);
                }
            }
        }
        if !kept.is_empty() {
            self.note(Point::START, Difference::Other);
        }
    }

    fn compare_steps(&mut self) {
        let steps = self.edited.steps();
        let originals = self.original.steps();
        let [own_faults, original_faults] = [self.edited, self.original].map(faults_by_id);
        let endable = self.edited.endable_ids();
        let live_ends = |step: &Step| -> BTreeSet<String> {
            let live = step.ends.iter().filter(|id| endable.contains(*id));
            live.cloned().collect()
        };
        let kept = BTreeSet::from_iter(steps.iter().map(|step| &step.id));
        let expected = excerpt(&originals, |step| kept.contains(&step.id));
        let ended = BTreeSet::from_iter(expected.iter().flat_map(live_ends));
        // A later fault may be the remedy for one that has fired.
        let mut others = own_faults.values().filter(|fault| !fault.when.is_step());
        let mut has_fault = others.any(|fault| fault.fault.facts().stays_down);
        let mut next = 0;
        for (index, step) in steps.iter().enumerate() {
            let waiting = Point::waiting(index);
            let Some(expected) = expected.get(index).filter(|other| other.id == step.id) else {
                return self.note(waiting, Difference::Other);
            };
            let later = originals[next..].iter();
            let position = next + later.take_while(|other| other.id != step.id).count();
            let skipped = &originals[next..position];
            let are_ended = |other: &&Step| live_ends(other).is_subset(&ended);
            if are_whole_rounds(&originals, next, position) && skipped.iter().all(are_ended) {
                let names = skipped.iter().map(|other| other.name()).collect();
                let mut missing = skipped.iter().filter_map(|it| original_faults.get(&*it.id));
                let only_harm = missing.clone().any(|fault| is_disturbance(fault))
                    && missing.all(|fault| is_disturbance(fault) || is_load(fault));
                self.note(waiting, Difference::Rounds { names, only_harm });
            } else {
                for other in skipped {
                    if !other.is_instant() || !live_ends(other).is_empty() {
                        self.note(waiting, Difference::Other);
                    } else if let Some(fault) = original_faults.get(&*other.id) {
                        self.note_missing(waiting, fault, has_fault);
                    }
                }
            }
            next = position + 1;

            let timing = |step: &Step| (step.wait, step.timeout, step.after);
            if timing(step) != timing(expected) || step.bind != expected.bind {
                self.note(waiting, Difference::Other);
            }
            if live_ends(step) != live_ends(expected) {
                self.note(Point::fired(index), Difference::Other);
            }
            match [&own_faults, &original_faults].map(|faults| faults.get(&*step.id)) {
                [None, Some(fault)] => self.note_missing(Point::fired(index), fault, has_fault),
                [own, other] if own == other => has_fault |= own.is_some(),
                _ => self.note(Point::fired(index), Difference::Other),
            }
        }
        // Without the last steps, a run that does not end with them has other faults until its end.
        let ends_early = self.edited.ends_with_steps;
        let matters = |other: &&Step| !ends_early || !live_ends(other).is_empty();
        if originals[next..].iter().any(matters) {
            self.note(Point::waiting(steps.len()), Difference::Other);
        }
    }
}

/// Returns whether the steps from the index `from` up to `to` are a number of rounds of one loop.
fn are_whole_rounds(steps: &[&Step], from: usize, to: usize) -> bool {
    let is_same = |one: usize, other: usize| steps[one].name() == steps[other].name();
    from < to && (is_same(from, to) || (from > 0 && is_same(from - 1, to - 1)))
}
