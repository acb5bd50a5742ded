//! Proposes triggers for the faults that have fixed times, so that they move with the service.

use crate::guard::regression::{
    nearby::{is_crash, validated},
    survey::{Call, FirstEffect, Survey},
};
use squall_collections::DynSort;
use squall_history::{
    Event, LostOperation, NodeId,
    calls::{CallFilter, CallPoint, Callers, Period, Side, site_pattern},
};
use squall_scenario::{
    Plan, PlannedStart, RareCall, Span, Trigger, When,
    faults::{Family, need::POWER_LOSS},
    selects_messages,
};
use std::time::Duration;

/// The longest pause between two faults that keep their distance.
const GAP_MAX: Duration = Duration::from_millis(500);

/// The `count`-th occurrence of an event, and a delay.
#[derive(Clone, Copy, PartialEq)]
struct Anchor {
    event: Event,
    count: usize,
    delay: Duration,
}

/// A fault with a fixed time.
#[derive(Clone, Copy)]
pub(super) struct TimedFault {
    /// Its index in the plan.
    pub(super) index: usize,
    at: Duration,
}

/// Faults that overlap or closely follow each other.
pub(super) type Group = Vec<TimedFault>;

/// Returns the groups of the faults that have fixed times, in the order of time.
pub(super) fn groups(plan: &Plan) -> Vec<Group> {
    let faults = plan.planned_faults();
    let mut timed = Vec::from_iter((0..).zip(faults).filter_map(
        |(index, fault)| match fault.start {
            PlannedStart::At(at) => Some(TimedFault { index, at }),
            PlannedStart::On(_) => None,
        },
    ));
    timed.dyn_sort_by_key(|fault| fault.at);
    let mut all = Vec::<Group>::new();
    let mut end = Duration::ZERO;
    for fault in timed {
        let TimedFault { index, at } = fault;
        match all.last_mut() {
            Some(group) if at <= end + GAP_MAX => group.push(fault),
            _ => all.push(vec![fault]),
        }
        // A fault that starts with the run, such as a slow disk, is the background of the others.
        if !at.is_zero() {
            end = end.max(
                at.saturating_add(faults[index].fault.max_duration())
                    .min(plan.duration),
            );
        }
    }
    all
}

/// Returns copies of `plan` in which the faults of `group` wait for something that preceded them in
/// `survey`. Those that are most likely to follow the bug come first. `lost` has the file operations
/// whose loss causes the failure.
pub(super) fn proposals(
    plan: &Plan,
    group: &Group,
    survey: &Survey,
    lost: &[LostOperation],
) -> Vec<Plan> {
    let TimedFault { index, at: start } = group[0];
    let fault = &plan.planned_faults()[index];
    let Some(FirstEffect { at, node }) = survey.effects.get(&fault.id).copied() else {
        return vec![];
    };
    let before = Before {
        survey,
        at: if selects_messages(&*plan.faults[index].fault) {
            start
        } else {
            at
        },
        names_node: plan.nodes() > 1,
    };
    let is_crash = is_crash(&plan.faults[index]);
    let mut anchors = Vec::new();
    if let Some(lost) = lost.first().filter(|_| is_crash) {
        anchors.extend(before.after_loss(lost));
    }
    if let Some(node) = node.filter(|_| is_crash || fault.fault.info().family == Family::Disk) {
        anchors.extend(before.calls(node));
    }
    anchors.extend(before.events());
    let plans = anchors.iter().enumerate().filter_map(|(position, anchor)| {
        (!anchors[..position].contains(anchor)).then(|| anchored(plan, group, *anchor))?
    });
    plans.collect()
}

fn anchored(plan: &Plan, group: &Group, anchor: Anchor) -> Option<Plan> {
    let count = u32::try_from(anchor.count)
        .ok()
        .filter(|count| *count > 0)?;
    let mut edited = plan.clone().into_written();
    for TimedFault { index, at } in group {
        let after = anchor.delay + (*at - group[0].at);
        edited.faults[*index].when = When::On(Trigger {
            event: anchor.event,
            count,
            after: Span::fixed(Duration::from_micros(after.as_micros() as u64)),
            repeat: 1,
            within: None,
        });
    }
    validated(edited)
}

/// Returns `plan` with more time, since other timings reach its triggers later.
pub(super) fn with_slack(plan: &Plan) -> Option<Plan> {
    let mut edited = plan.clone().into_written();
    let tenths = (plan.duration * 5 / 4).as_millis().div_ceil(100) as u64;
    edited.duration = Duration::from_millis(100 * tenths);
    validated(edited)
}

/// The part of a run that precedes a fault.
struct Before<'s> {
    survey: &'s Survey,
    at: Duration,
    names_node: bool,
}

impl Before<'_> {
    fn calls_of(&self, node: NodeId) -> impl DoubleEndedIterator<Item = &Call> {
        let all = self.survey.calls.iter();
        all.filter(move |call| call.node == node && call.at <= self.at)
    }

    fn filter(&self, point: CallPoint, site: &str, node: NodeId) -> CallFilter {
        let mut filter = CallFilter::new(point);
        filter.path = Some(site.to_string());
        filter.on = self.names_node.then_some(Callers::Node(node));
        filter
    }

    /// Returns the end of `call`, or its start and the time from there to the fault.
    fn at_call(&self, call: &Call, side: Side) -> Anchor {
        let is_like = |other: &&Call| {
            (other.kind, other.in_recovery) == (call.kind, call.in_recovery)
                && other.matches(&call.site)
        };
        let mut filter = self.filter(CallPoint::File(side, call.kind), &call.site, call.node);
        filter.during = Some(if call.in_recovery {
            Period::Recovery
        } else {
            Period::Service
        });
        let earlier = self.calls_of(call.node).filter(|other| other.at <= call.at);
        Anchor {
            event: filter.into_event(),
            count: earlier.filter(is_like).count(),
            delay: match side {
                Side::Before => self.at - call.at,
                Side::After => Duration::ZERO,
            },
        }
    }

    /// Returns the first message after the lost operation, which may acknowledge it, and
    /// the operation itself.
    fn after_loss(&self, lost: &LostOperation) -> Vec<Anchor> {
        let site = site_pattern(lost.path.trim_end_matches('/'));
        let changes = Vec::from_iter(self.calls_of(lost.node).filter(|call| call.matches(&site)));
        let Some(last) = changes.last() else {
            return vec![];
        };
        let next_reply = |call: &&Call| {
            self.survey
                .replies
                .partition_point(|reply| *reply <= call.at)
        };
        let mut replies = Vec::from_iter(changes.iter().map(next_reply));
        replies.dedup();
        let message = |point| Anchor {
            event: self.filter(point, &site, lost.node).into_event(),
            count: replies.len(),
            delay: Duration::ZERO,
        };
        let mut all = vec![message(CallPoint::Reply(Side::After))];
        all.extend(
            self.names_node
                .then(|| message(CallPoint::Send(Side::After))),
        );
        all.push(self.at_call(last, Side::Before));
        all
    }

    /// Returns the node's last rare call, and its last call of any kind.
    fn calls(&self, node: NodeId) -> Vec<Anchor> {
        let rare = self.survey.rare_calls();
        let is_rare = |call: &&Call| {
            let is_site = |rare: &RareCall| rare.call == call.kind && rare.path == call.site;
            self.survey.writes.first() < Some(&call.at) && rare.iter().any(is_site)
        };
        let last = self.calls_of(node).next_back();
        let choices = [
            // A delay would not follow a change of the service's speed.
            (self.calls_of(node).rfind(is_rare), Side::After),
            (self.calls_of(node).rfind(is_rare), Side::Before),
            (last, Side::After),
            (last, Side::Before),
        ];
        let anchor = |(call, side): (Option<&Call>, Side)| Some(self.at_call(call?, side));
        choices.into_iter().filter_map(anchor).collect()
    }

    /// Returns the last step of the service if it was recent, and the last acknowledged write.
    fn events(&self) -> Vec<Anchor> {
        let writes = self.survey.writes.iter();
        let writes = Vec::from_iter(writes.map(|at| (*at, Event::WriteAcknowledged)));
        let last = |all: &[(Duration, Event)]| {
            let all = &all[..all.partition_point(|(at, _)| *at <= self.at)];
            let (at, event) = *all.last()?;
            let count = all.iter().filter(|(_, name)| *name == event).count();
            let delay = self.at - at;
            Some(Anchor {
                event,
                count,
                delay,
            })
        };
        let step = last(&self.survey.events).filter(|anchor| anchor.delay <= 2 * GAP_MAX);
        step.into_iter().chain(last(&writes)).collect()
    }
}

/// Returns whether the [`proposals`] for `plan` depend on the operations that it loses.
pub(super) fn needs_losses(plan: &Plan) -> bool {
    groups(plan)
        .concat()
        .iter()
        .any(|timed| plan.faults[timed.index].fault.need() == POWER_LOSS)
}
#[cfg(test)]
mod tests {
    use super::*;
    use squall_scenario::{plan, testing::parse};

    #[test]
    fn a_fault_on_messages_is_anchored_before_the_messages_that_it_skips() {
        let source = "
format: 1
name: skip
workloads: [notes: {}]
duration: 9s
faults: [{ id: drop, at: 2s, message: { drop: { skip: 2, for: 5s } } }]
";
        let plan = plan(&parse("skip", source).unwrap(), 1);
        let seconds = Duration::from_secs;
        let survey = Survey {
            writes: [1, 3, 4].map(seconds).into(),
            effects: [(
                "drop".into(),
                FirstEffect {
                    at: seconds(6),
                    node: None,
                },
            )]
            .into(),
            ..Survey::default()
        };
        let anchored = proposals(&plan, &groups(&plan)[0], &survey, &[]);
        let When::On(trigger) = anchored[0].faults[0].when else {
            panic!("the fault has no trigger");
        };
        assert_eq!((trigger.count, trigger.after), (1, Span::fixed(seconds(1))));
    }
}
