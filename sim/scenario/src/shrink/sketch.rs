//! From the small end: plans with the last few faults before the violation and a few operations, in order of their size.
//!
//! A small run costs a hundredth of a large one: to try them all costs less than one pass over a large plan.

use super::{
    edits::{script_of, sound, with_script},
    times::{cut, earlier, up},
};
use crate::{
    model::{Scenario, ScheduledFault, When},
    values::{Each, Span},
    workloads::{Line, Script},
};
use std::{collections::BTreeMap, time::Duration};

/// How many faults, and how many operations, are tried.
const FAULTS: [usize; 4] = [0, 1, 2, 4];
const OPS: [usize; 7] = [0, 1, 2, 4, 8, 16, 32];

/// The size of a sketch: the places of its numbers among those. What is larger is sooner found from the large end.
pub(super) const LARGEST: usize = 6;

/// Up to here they are cheap enough to be tried in more worlds.
pub(super) const SMALL: usize = 3;

/// What comes so long before the first fault has no part in it.
const BEFORE: Duration = Duration::from_millis(300);

/// The first election takes so long.
const ELECTION: Duration = Duration::from_millis(1_000);

/// On slow links a new client takes so long to find the leader. No more than so many operations are tried there, one after the other, by
/// so many clients in turn.
const FINDS: Duration = Duration::from_millis(220);
const SLOW_OPS: usize = 8;
const SLOW_CLIENTS: u32 = 2;
const APART: Duration = Duration::from_millis(15);

/// The smallest first, none larger than `size_max`. The plan must have a script.
pub(super) fn sketches(plan: &Scenario, violated: Duration, size_max: usize) -> Vec<Scenario> {
    let Some(script) = script_of(plan) else {
        return vec![];
    };
    let happened = |fault: &&ScheduledFault| !matches!(fault.when, When::At(at) if at >= violated);
    let faults: Vec<ScheduledFault> = plan.faults.iter().filter(happened).cloned().collect();
    let mut all: Vec<(usize, Scenario)> = Vec::new();
    for (size, few) in FAULTS
        .into_iter()
        .enumerate()
        .take_while(|(_, few)| *few <= faults.len())
    {
        let last = &faults[faults.len() - few..];
        let first = first_of(last);
        let from = first
            .unwrap_or(violated.saturating_sub(ELECTION))
            .saturating_sub(BEFORE);
        let near: Vec<&Line> = script
            .ops
            .all
            .iter()
            .filter(|line| line.at >= from && line.at <= violated)
            .collect();
        for (more, ops) in as_they_were(&near, first) {
            all.extend(sketch(plan, last, ops, violated).map(|sketch| (size + more, sketch)));
        }
        for (more, ops) in plainest(&script, &near, first.unwrap_or(violated)) {
            let slow = sketch(plan, last, ops, violated).map(slower);
            all.extend(
                slow.iter()
                    .flat_map(by_role)
                    .chain(slow.clone())
                    .map(|sketch| (size + more, sketch)),
            );
        }
    }
    all.sort_by_key(|(size, _)| *size);
    all.into_iter()
        .take_while(|(size, _)| *size <= size_max)
        .map(|(_, sketch)| sketch)
        .collect()
}

fn first_of(faults: &[ScheduledFault]) -> Option<Duration> {
    faults
        .iter()
        .filter_map(|fault| {
            if let When::At(at) = fault.when {
                Some(at)
            } else {
                None
            }
        })
        .min()
}

/// Some operations from everywhere, those around the first fault, and the last ones: each with its size.
fn as_they_were(near: &[&Line], first_fault: Option<Duration>) -> Vec<(usize, Vec<Line>)> {
    let hit = near
        .iter()
        .position(|line| Some(line.at) >= first_fault)
        .unwrap_or(0);
    let mut all = Vec::new();
    for (size, many) in OPS
        .into_iter()
        .enumerate()
        .take_while(|(_, many)| *many <= near.len())
    {
        let mut choose = |places: &mut dyn Iterator<Item = usize>| {
            all.push((
                size,
                places
                    .filter_map(|at| near.get(at))
                    .map(|line| (*line).clone())
                    .collect(),
            ));
        };
        choose(&mut (0..many).map(|i| (2 * i + 1) * near.len() / (2 * many)));
        if many > 0 {
            let around = hit.saturating_sub(many.div_ceil(2));
            choose(&mut (around..around + many));
            choose(&mut (near.len() - many..near.len()));
        }
    }
    all
}

/// The writes that say the least, one soon after the other until then. Reads leave nothing behind that a fault could hit; and what says much
/// may ask for what is not there so early.
fn plainest(script: &Script, near: &[&Line], until: Duration) -> Vec<(usize, Vec<Line>)> {
    let length = |line: &Line| {
        (script.ops.lines.write)(&line.op)
            .map_or(usize::MAX, |(_, value)| format!("{value:?}").len())
    };
    let mut writes: Vec<&Line> = near
        .iter()
        .copied()
        .filter(|line| line.op.may_write() && line.at <= until)
        .collect();
    writes.sort_by_key(|line| (length(line), line.at));
    let sizes = OPS
        .into_iter()
        .enumerate()
        .skip(1)
        .take_while(|(_, many)| *many <= writes.len().min(SLOW_OPS));
    let in_turn = |many: usize| {
        let at = |i: usize| until.saturating_sub(APART * (many - 1 - i) as u32);
        let lines = writes[..many].iter().enumerate();
        lines
            .map(|(i, line)| Line {
                client: i as u32 % SLOW_CLIENTS + 1,
                at: at(i),
                op: line.op.clone(),
            })
            .collect()
    };
    sizes.map(|(size, many)| (size, in_turn(many))).collect()
}

/// The plan with these faults and operations alone, by no more clients than they need, soon after the first election.
fn sketch(
    plan: &Scenario,
    faults: &[ScheduledFault],
    mut ops: Vec<Line>,
    violated: Duration,
) -> Option<Scenario> {
    let mut names: BTreeMap<u32, u32> = BTreeMap::new();
    for line in &mut ops {
        let next = names.len() as u32 + 1;
        line.client = *names.entry(line.client).or_insert(next);
    }
    let first = first_of(faults)
        .into_iter()
        .chain(ops.iter().map(|line| line.at).min())
        .min();
    let some = Scenario {
        faults: faults.to_vec(),
        ..with_script(plan, names.len().max(1) as u32, ops)
    };
    let some = cut(&some, up(violated + Duration::from_millis(100)));
    sound(match first {
        Some(first) if first > ELECTION => earlier(&some, first - ELECTION),
        Some(_) => some,
        None => cut(&some, ELECTION.min(some.duration)),
    })
}

/// The same where disks and links are slow: what must be hit lasts longer.
fn slower(mut plan: Scenario) -> Scenario {
    if plan.service.gives.durable {
        plan.cluster.disk.sync = Each(Span::millis(20, 60));
    }
    plan.cluster.network.latency = Each(Span::millis(10, 50));
    for fault in &mut plan.faults {
        if let When::At(at) = &mut fault.when {
            *at += FINDS;
        }
    }
    plan.duration += up(FINDS);
    plan
}

/// The same, where its one fault hits somebody by role.
fn by_role(plan: &Scenario) -> Vec<Scenario> {
    let [only] = &plan.faults[..] else {
        return vec![];
    };
    let others = only
        .fault
        .alternatives()
        .into_iter()
        .filter(|other| **other != *only.fault);
    let with = |fault| {
        let mut candidate = plan.clone();
        candidate.faults[0].fault = fault;
        sound(candidate)
    };
    others.filter_map(with).collect()
}
