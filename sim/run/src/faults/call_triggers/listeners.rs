//! Follows the calls and the messages that `until`, `sometimes`, `never` or a step names.

use super::{Group, Occurrence, evidence::MissingParts};
use crate::{context::RunContext, record::watched::Listed};
use squall_history::{EntryKind, Event, EventKind, Party, calls::CallFilter};
use squall_scenario::Plan;
use std::collections::{BTreeMap, BTreeSet};

/// The event with which such a call wakes the scheduler. It is not recorded.
pub(crate) const CALL_HEARD: Event = Event::custom(&EventKind {
    name: "call-heard",
    subject: None,
    about: "a node reached a call that may end a fault or start a step",
});

pub(super) struct Listeners {
    groups: BTreeMap<Event, Group>,
    listed: Listed,
    /// The parts of each forbidden call that the run has not had.
    pub(super) missing: BTreeMap<Event, MissingParts>,
    endings: BTreeSet<Event>,
    /// The event that the current step waits for.
    pub(super) awaited: Option<Event>,
    /// The calls that the scheduler has not seen yet.
    pub(super) heard: Vec<(Event, Party)>,
}

impl Listeners {
    pub(super) fn of(plan: &Plan) -> Listeners {
        let endings = BTreeSet::from_iter(plan.ending_events());
        let waits = plan
            .steps()
            .into_iter()
            .filter_map(|step| Some(step.wait?.event));
        let all = waits
            .chain(plan.forbidden_events())
            .chain(plan.sometimes.iter().chain(&endings).copied());
        let group = |event| Some((event, Group::new(CallFilter::of(event)?, vec![])));
        let parts = |event| {
            let filter = CallFilter::of(event)?;
            Some((event, MissingParts::of(filter, plan.has_checked_methods())))
        };
        Listeners {
            missing: plan.forbidden_events().filter_map(parts).collect(),
            groups: all.filter_map(group).collect(),
            listed: Listed::of(plan),
            endings,
            awaited: None,
            heard: Vec::new(),
        }
    }

    pub(super) fn groups(&self) -> impl Iterator<Item = &Group> {
        self.groups.values()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.groups.is_empty()
    }

    pub(super) fn stop_announcing(&mut self) {
        (self.awaited, self.endings) = Default::default();
    }

    /// Records and announces a call. Returns true if its host must be held for a step.
    pub(super) fn hear(&mut self, context: &RunContext, call: &Occurrence<'_>) -> bool {
        let mut is_awaited = false;
        for (&event, group) in &mut self.groups {
            let is_selected = group.matches(context, call, true);
            if let Some(missing) = self.missing.get_mut(&event) {
                missing.observe(call, is_selected);
            }
            if !is_selected {
                continue;
            }
            if !context.recorder.has_begun_final_reads() && self.listed.take(event) {
                let node = match call.host {
                    Party::Node(node) => Some(node),
                    Party::Client(_) => None,
                };
                context.record(EntryKind::Event { event, node });
            }
            is_awaited |= self.awaited == Some(event);
            if self.awaited == Some(event) || self.endings.contains(&event) {
                self.heard.push((event, call.host));
                context.recorder.announce(call.at, CALL_HEARD, call.host);
            }
        }
        is_awaited
    }
}
