//! Finds the moments in a history that a script must wait for: the calls that fired faults, and the
//! events that preceded them.

use super::{programs::Programs, python::literal};
use crate::events::NODE_READY;
use squall_history::{
    EffectResult, Entry, EntryKind, NodeId, Observation, Party, SimTime,
    calls::{CallFilter, CallPoint, Callers, Period, parse_trigger},
};
use squall_scenario::{Plan, PlannedStart, PlannedTrigger, StepWait};
use std::collections::{BTreeMap, BTreeSet};

/// A call that has fired a fault.
pub(super) struct Firing {
    pub(super) fault: String,
    /// The positions of the entry before which the script starts to count calls, and of the call.
    pub(super) armed: usize,
    pub(super) fired: usize,
    /// The arguments of `at_call`, unless the runtime cannot see such a call.
    pub(super) arguments: Option<String>,
    pub(super) is_immediate: bool,
}

fn arguments(node: NodeId, filter: &CallFilter, count: u32) -> Option<String> {
    use CallPoint::{Change, File, Reply, Send};
    let text = |it: &str| literal(&it.into());
    let mut all = format!("\"{node}\", \"{}\"", filter.point);
    let mut follows = (filter.follows.as_ref()).map(|(call, path)| (call.name(), path));
    match (filter.point, &filter.path) {
        (File(..) | Change(_), Some(path)) => all += &format!(", path={}", text(path)),
        (Send(_) | Reply(_), Some(path)) => follows = Some(("change", path)),
        (File(..) | Change(_) | Send(_) | Reply(_), None) => {}
        _ => return None,
    }
    all.extend(follows.map(|(call, path)| format!(", follows=(\"{call}\", {})", text(path))));
    all.extend((count > 1).then(|| format!(", count={count}")));
    all.extend(filter.during.map(|it| match it {
        Period::Recovery => ", during=\"recovery\"",
        _ => ", during=\"service\"",
    }));
    Some(all)
}

/// Returns the first fault that follows the wait of the step `id`, and that wait as its trigger.
fn step_trigger(plan: &Plan, id: &str) -> Option<(String, PlannedStart)> {
    let steps = plan.steps();
    let rest = &steps[steps.iter().position(|it| it.id == id)?..];
    let StepWait { event, count } = rest[0].wait?;
    let mut trigger = PlannedTrigger {
        event,
        count,
        after: std::time::Duration::ZERO,
        repeat: 1,
        within: None,
    };
    for step in rest
        .iter()
        .take_while(|it| it.id == id || it.wait.is_none())
    {
        trigger.after += step.after.min;
        if plan.planned_faults().iter().any(|it| it.id == step.id) {
            return Some((step.id.clone(), PlannedStart::On(trigger)));
        }
    }
    None
}

/// Lists the calls that have fired faults. No call is counted before the entry `start`.
pub(super) fn firings(plan: &Plan, history: &[Entry], start: usize) -> Vec<Firing> {
    let mut all = Vec::<Firing>::new();
    for (fired, entry) in history.iter().enumerate() {
        let EntryKind::Node { node, saw } = &entry.what else {
            continue;
        };
        let id = parse_trigger(saw).map(|it| it.0);
        let of_step = id.and_then(|id| step_trigger(plan, id));
        let is_of_step = of_step.is_some();
        let mut faults = plan.planned_faults().iter();
        let fault = faults.find(|it| Some(&it.id[..]) == id);
        let Some((fault, PlannedStart::On(trigger))) =
            of_step.or(fault.map(|it| (it.id.clone(), it.start)))
        else {
            continue;
        };
        let Some(filter) = CallFilter::of(trigger.event) else {
            continue;
        };
        // Otherwise the plan counts the calls of several nodes, which interleave differently.
        let is_own_count = !is_of_step
            && filter.to.is_empty()
            && (filter.path.is_none()
                || !matches!(filter.point, CallPoint::Send(_) | CallPoint::Reply(_))
                || trigger.count == 1)
            && (plan.nodes() == 1
                || matches!(filter.on, Some(Callers::Node(_)))
                || (filter.on.is_none() && trigger.count == 1));
        let from = SimTime(0) + trigger.within.map(|it| it.min).unwrap_or_default();
        let is_step =
            |it: &Entry| matches!(it.what, EntryKind::Invoke { .. } | EntryKind::Effect(_));
        let (armed, count) = if is_own_count {
            (history.partition_point(|it| it.t < from), trigger.count)
        } else {
            (history[..fired].iter().rposition(is_step).unwrap_or(0), 1)
        };
        let previous = all
            .iter()
            .rfind(|it| it.fault == fault)
            .map_or(0, |it| it.fired + 1);
        all.push(Firing {
            fault,
            armed: armed.max(previous).max(start).min(fired),
            fired,
            arguments: arguments(*node, filter, count),
            is_immediate: trigger.after.is_zero(),
        });
    }
    all
}

/// Returns the last event before each fault, and the last of its target: by position, the name and
/// the number of occurrences since the node's start.
pub(super) fn awaited_events(
    programs: &Programs<'_>,
    history: &[Entry],
) -> BTreeMap<usize, (String, u32)> {
    let (mut awaited, mut counts) = (BTreeMap::new(), BTreeMap::<_, u32>::new());
    let mut recent = Vec::<(NodeId, (usize, (String, u32)))>::new();
    // An event of the first start, such as a version, is not the result of anything.
    let (mut ready, mut banners) = (BTreeSet::new(), BTreeSet::new());
    for (index, entry) in history.iter().enumerate() {
        match &entry.what {
            EntryKind::Node {
                node,
                saw: Observation::Booted { .. },
            } => counts.retain(|it: &(NodeId, _), _| it.0 != *node),
            EntryKind::Node {
                node,
                saw: Observation::Reached { place },
            } => {
                if place == NODE_READY.name() {
                    ready.insert(*node);
                } else if !ready.contains(node) {
                    banners.insert(place);
                } else if !banners.contains(place)
                    && programs.kind(*node).events.iter().any(|it| it.0 == *place)
                {
                    let count = counts.entry((*node, place)).or_default();
                    *count += 1;
                    recent.push((*node, (index, (place.clone(), *count))));
                }
            }
            EntryKind::Effect(effect)
                if effect.result == EffectResult::Started && !effect.on.is_empty() =>
            {
                let own = recent.iter().rfind(|it| effect.concerns(Party::Node(it.0)));
                awaited.extend(own.into_iter().chain(recent.last()).map(|it| it.1.clone()));
                recent.clear();
            }
            _ => {}
        }
    }
    awaited
}

/// Returns whether the node of the entry at `index` has one of `events` between the same two starts.
/// That marks its progress better than its readiness, which may come much later on a real kernel.
pub(super) fn has_event_in_start(
    history: &[Entry],
    events: &BTreeMap<usize, (String, u32)>,
    index: usize,
) -> bool {
    let observed = |index: usize| match &history[index].what {
        EntryKind::Node { node, saw } => Some((*node, matches!(saw, Observation::Booted { .. }))),
        _ => None,
    };
    let own = observed(index).map(|it| it.0);
    let mut of_node = events
        .keys()
        .filter(|it| observed(**it).map(|it| it.0) == own);
    of_node.any(|event| {
        let mut between = index.min(*event)..index.max(*event);
        !between.any(|it| observed(it) == own.zip(Some(true)))
    })
}
