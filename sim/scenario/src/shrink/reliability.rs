//! Variations of a plan that may fail under more timing seeds. They target a role such as the
//! leader instead of a named node, widen the time window of a race, or repeat operations and
//! faults.

use super::{
    edits::{script_of, validated, with_script},
    times::round,
};
use crate::{
    faults::Fault,
    language::Part,
    model::{Disk, Network, Trigger, When, WrittenPlan},
    target::{PlannedTarget, Target},
    values::{Number, SampledSpan, Span},
};
use squall_history::Event;
use std::time::Duration;

/// The limit on a plan's fault count above which the shrinker does not try to vary individual
/// faults.
const FAULTS_MAX: usize = 6;

/// The maximum length of a script, in operations, after the shrinker has added repeated operations
/// to it.
const OPS_MAX: usize = 8;

/// Returns all variations of the plan that may fail more reliably. Each has one change, and the
/// smallest changes come first.
pub(super) fn variations(plan: &WrittenPlan) -> Vec<WrittenPlan> {
    let mut all = Vec::new();
    if plan.faults.len() <= FAULTS_MAX {
        (0..plan.faults.len()).for_each(|i| all.extend(roles(plan, i)));
    }
    all.extend(wider_windows(plan));
    all.extend(more_operations(plan));
    if plan.faults.len() <= FAULTS_MAX {
        for i in 0..plan.faults.len() {
            all.extend(durations(plan, i));
            all.extend(shifted_starts(plan, i));
            all.extend(triggers(plan, i));
            all.extend(repetitions(plan, i));
        }
    }
    all
}

const ROLES: [Target; 5] = [
    Target::LEADER,
    Target::FOLLOWERS,
    Target::Chosen(PlannedTarget::Follower(1)),
    Target::Chosen(PlannedTarget::Follower(2)),
    Target::All,
];

/// The names of the fault arguments whose target the shrinker may replace with a role, such as the
/// leader.
const TARGETS: [&str; 3] = ["isolate", "target", "to"];

/// Returns the plan with fault `i` replaced by `fault`, or `None` if the resulting plan is invalid.
fn with_fault(plan: &WrittenPlan, i: usize, fault: Box<dyn Fault>) -> Option<WrittenPlan> {
    let mut candidate = plan.clone();
    candidate.faults[i].fault = fault;
    validated(candidate)
}

/// Returns the plan with `change` applied to the editable arguments of fault `i`. Returns `None` if
/// the fault is unchanged or the resulting plan is invalid.
fn with_parts(
    plan: &WrittenPlan,
    i: usize,
    mut change: impl FnMut(&'static str, Part<'_>),
) -> Option<WrittenPlan> {
    let mut fault = plan.faults[i].fault.clone();
    fault.parts(&mut change);
    (*fault != *plan.faults[i].fault)
        .then(|| with_fault(plan, i, fault))
        .flatten()
}

/// Returns the plan with the targets of fault `i` replaced by `role`.
fn with_target(plan: &WrittenPlan, i: usize, role: &Target) -> Option<WrittenPlan> {
    with_parts(plan, i, |key, part| {
        if let Part::Target(target) = part
            && TARGETS.contains(&key)
        {
            *target = role.clone();
        }
    })
}

pub(super) fn roles(plan: &WrittenPlan, i: usize) -> Vec<WrittenPlan> {
    let alternatives = plan.faults[i]
        .fault
        .alternatives()
        .into_iter()
        .filter_map(|fault| with_fault(plan, i, fault));
    ROLES
        .iter()
        .filter_map(|role| with_target(plan, i, role))
        .chain(alternatives)
        .collect()
}

/// Returns variations of the plan with slower disks or links, or more frequent snapshots. These
/// lengthen the time window in which a fault triggers the bug.
pub(super) fn wider_windows(plan: &WrittenPlan) -> Vec<WrittenPlan> {
    let c = &plan.cluster;
    let disk = Disk {
        sync: SampledSpan(Span::millis(20, 60)),
    };
    let network = Network {
        latency: SampledSpan(Span::millis(10, 50)),
        ..c.network.clone()
    };
    let variants = [
        crate::Cluster {
            disk: disk.clone(),
            ..c.clone()
        },
        crate::Cluster {
            network: network.clone(),
            ..c.clone()
        },
        crate::Cluster {
            disk: disk.clone(),
            network,
            ..c.clone()
        },
        crate::Cluster {
            snapshot_every: Number(20),
            ..c.clone()
        },
        crate::Cluster {
            snapshot_every: Number(20),
            disk,
            ..c.clone()
        },
    ];
    variants
        .into_iter()
        .filter(|v| v != c)
        .filter_map(|cluster| {
            let mut edited = plan.clone();
            edited.cluster = cluster;
            validated(edited)
        })
        .collect()
}

/// Returns variations that repeat the script's operations a little later, on the same client or on
/// another.
fn more_operations(plan: &WrittenPlan) -> Vec<WrittenPlan> {
    let Some(script) = script_of(plan) else {
        return vec![];
    };
    let mut all = Vec::new();
    for (times, later, clients) in [
        (2, 20, 1),
        (2, 60, 1),
        (2, 5, 2),
        (3, 30, 2),
        (4, 50, 2),
        (4, 150, 1),
    ] {
        if script.ops.all.is_empty() || script.ops.all.len() * times > OPS_MAX {
            continue;
        }
        let all_clients = script.count().max(clients);
        let mut ops = Vec::new();
        for turn in 0..times {
            for line in &script.ops.all {
                let mut line = line.clone();
                line.at += Duration::from_millis(later) * turn as u32;
                if clients > 1 {
                    line.client = (line.client - 1 + turn as u32) % all_clients + 1;
                }
                ops.push(line);
            }
        }
        ops.retain(|line| line.at < plan.duration);
        all.push(with_script(plan, all_clients, ops));
    }
    all
}

/// Returns variations that lengthen or shorten one duration of fault `i`, and one that turns a kill
/// into a power loss.
fn durations(plan: &WrittenPlan, i: usize) -> Vec<WrittenPlan> {
    let is_fixed = |span: &Span| span.is_fixed();
    let mut times = Vec::new();
    plan.faults[i]
        .fault
        .clone()
        .parts(&mut |_, part| match part {
            Part::Time(time) => times.push(*time),
            Part::Span(span) if is_fixed(span) => times.push(span.min),
            _ => {}
        });
    let mut all = Vec::new();
    for (which, now) in times.into_iter().enumerate() {
        for new in [
            now * 2,
            now * 4,
            now / 2,
            now / 8,
            Duration::from_millis(300),
        ] {
            let new = round(new, Duration::from_millis(1));
            let mut at = 0;
            all.extend(with_parts(plan, i, |_, part| {
                let mut set = |time: &mut dyn FnMut(Duration)| {
                    if at == which {
                        time(new);
                    }
                    at += 1;
                };
                match part {
                    Part::Time(time) => set(&mut |new| *time = new),
                    Part::Span(span) if is_fixed(span) => set(&mut |new| *span = Span::fixed(new)),
                    _ => {}
                }
            }));
        }
    }
    all.extend(with_parts(plan, i, |key, part| {
        if let Part::Flag(flag) = part
            && key == "power_loss"
        {
            *flag = true;
        }
    }));
    all
}

pub(super) fn shifted_starts(plan: &WrittenPlan, i: usize) -> Vec<WrittenPlan> {
    let crate::When::At(at) = plan.faults[i].when else {
        return vec![];
    };
    let mut all = Vec::new();
    for by in [20, 60, 150, 400] {
        let by = Duration::from_millis(by);
        for at in [at + by, at.saturating_sub(by)] {
            let mut moved = plan.clone();
            moved.faults[i].when = crate::When::At(at);
            moved.duration = moved.duration.max(at + Duration::from_millis(100));
            all.push(moved);
        }
    }
    all
}

/// Returns variations that repeat fault `i` shortly after it ends.
fn repetitions(plan: &WrittenPlan, i: usize) -> Vec<WrittenPlan> {
    let crate::When::At(at) = plan.faults[i].when else {
        return vec![];
    };
    let once_more = |by: u64| {
        let mut twice = plan.clone();
        let mut fault = plan.faults[i].clone();
        let later = at
            + plan.faults[i]
                .fault
                .planned()
                .map_or(Duration::ZERO, |planned| planned.max_duration())
            + Duration::from_millis(by);
        let taken = |id: &str| plan.faults.iter().any(|f| f.id.as_deref() == Some(id));
        let id = (2..)
            .map(|n| format!("{}-{n}", fault.fault.kind()))
            .find(|id| !taken(id));
        fault.when = crate::When::At(later);
        fault.id = id;
        twice.faults.insert(i + 1, fault);
        twice.duration = twice.duration.max(later + Duration::from_millis(500));
        twice
    };
    [300, 1_000].into_iter().map(once_more).collect()
}

/// Returns variations in which an event triggers fault `i` repeatedly.
fn triggers(plan: &WrittenPlan, i: usize) -> Vec<WrittenPlan> {
    let mut all = Vec::new();
    for event in [
        Event::ElectionStarted,
        Event::NodeRestarted,
        Event::LeaderChanged,
        Event::SnapshotBuilt,
        Event::LogTruncated,
    ] {
        for role in [None, Some(Target::SUBJECT), Some(Target::LEADER)] {
            let mut candidate = plan.clone();
            let scheduled = &mut candidate.faults[i];
            scheduled.when = When::On(Trigger {
                event,
                count: 1,
                after: Span::fixed(Duration::ZERO),
                repeat: 20,
                within: None,
            });
            if let Some(role) = role {
                let mut is_changed = false;
                scheduled.fault.parts(&mut |key, part| {
                    if let Part::Target(target) = part
                        && ["target", "isolate"].contains(&key)
                    {
                        *target = role.clone();
                        is_changed = true;
                    }
                });
                if !is_changed {
                    continue;
                }
            }
            all.extend(validated(candidate));
        }
    }
    all
}
