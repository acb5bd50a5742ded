//! Draws a long-lasting fault that leaves a quorum connected. A swarm (a random mix of faults) adds
//! one at the end of the run when it has the condition `long-fault` or `quorum-fault`.

use super::{
    Fault, Kind, PlannedAction,
    disk::Full,
    kill::Kill,
    links::{Direction, Links},
    members::{Replace, Shrink},
    message::{DelayMessages, DropMessages, HoldMessages, Selector},
    partition::{Partition, Shape, Word},
    pause::Pause,
};
use crate::{
    Capabilities, Profile,
    target::{NodeTarget, PlannedTarget, ProcessSignal, Target},
    values::{Bytes, Span},
};
use squall_history::SeededStream;
use std::time::Duration;

/// Draws a random fault that lasts for `duration` and that a cluster of `nodes` nodes should
/// tolerate.
pub(crate) fn draw(
    rng: &mut SeededStream,
    capabilities: Capabilities,
    nodes: u32,
    duration: Duration,
) -> Box<dyn Fault> {
    let shapes = [Word::Majority, Word::Bridge, Word::MajoritiesRing];
    draw_with(rng, capabilities, nodes, duration, &shapes)
}

/// Draws a fault after which `quorum_writes` can be checked for `duration`. `kinds` are those that the
/// swarm names, and `earlier` the faults of the run so far.
pub(crate) fn draw_for_quorum<'f>(
    rng: &mut SeededStream,
    profile: &Profile,
    nodes: u32,
    kinds: &[&str],
    mut earlier: impl Iterator<Item = &'f dyn PlannedAction>,
    duration: Duration,
) -> Box<dyn Fault> {
    // The quorum may have no member to spare, so only bring back those that are down.
    if earlier.any(costs_a_member) {
        return Box::new(Kill {
            target: Target::All,
            process: None,
            address: None,
            signal: ProcessSignal::Kill,
            power_loss: false,
            restart_after: Some(Span::millis(100, 100)),
        });
    }
    // In a ring, no majority is fully connected.
    let shapes = [Word::Majority, Word::Bridge];
    draw_on_messages(rng, profile, kinds, duration)
        .filter(|_| nodes >= 3)
        .unwrap_or_else(|| draw_with(rng, profile.capabilities, nodes, duration, &shapes))
}

/// Returns whether a member may still be down, damaged or removed after `fault`.
fn costs_a_member(fault: &dyn PlannedAction) -> bool {
    fault.written().facts().stays_down
        || fault.info().destroys
        || [Shrink::NAME, Replace::NAME].contains(&fault.kind())
}

/// Like [`draw`], with these predefined shapes of partitions.
fn draw_with(
    rng: &mut SeededStream,
    capabilities: Capabilities,
    nodes: u32,
    duration: Duration,
    shapes: &[Word],
) -> Box<dyn Fault> {
    let duration = Span::fixed(duration);
    let victim = if capabilities.leaders {
        Target::LEADER
    } else {
        Target::One
    };
    let partition = |shape, direction| -> Box<dyn Fault> {
        Box::new(Partition {
            shape,
            direction,
            links: Links::Peers,
            duration,
        })
    };
    let shape = *rng.pick(shapes);
    let direction = *rng.pick(&[Direction::Both, Direction::To, Direction::From]);
    let fault: Box<dyn Fault> = match rng.below(10) {
        0..3 if capabilities.leaders && nodes >= 4 => {
            partition(leader_behind_a_bridge(nodes), Direction::Both)
        }
        0..5 if capabilities.durable => Box::new(Full {
            target: NodeTarget(victim.clone()),
            free_space: Bytes(0),
            duration,
        }),
        5 => Box::new(Kill {
            target: victim.clone(),
            process: None,
            address: None,
            signal: ProcessSignal::Kill,
            power_loss: true,
            restart_after: Some(duration),
        }),
        6 => Box::new(Pause {
            target: victim.clone(),
            process: None,
            duration,
        }),
        7 | 8 => partition(Shape::Predefined(shape), Direction::Both),
        _ => partition(Shape::Isolate(victim.clone()), direction),
    };
    if fault.least_nodes() <= nodes {
        fault
    } else {
        partition(Shape::Isolate(victim), direction)
    }
}

/// Draws a fault on the messages between the leader and one follower. Returns `None` if `kinds` names
/// no fault on messages, or if the system has no leader.
fn draw_on_messages(
    rng: &mut SeededStream,
    profile: &Profile,
    kinds: &[&str],
    duration: Duration,
) -> Option<Box<dyn Fault>> {
    let mut named = vec![DropMessages::NAME, DelayMessages::NAME, HoldMessages::NAME];
    named.retain(|name| kinds.contains(name));
    if named.is_empty() || !profile.capabilities.leaders {
        return None;
    }
    let kind = *rng.pick(&named);
    let by = Span::millis(100, 2_000).draw(rng);
    // A delay outlasts its `for`.
    let selects_for = match kind {
        DelayMessages::NAME => duration - by,
        _ => duration,
    };
    let selector = Selector::draw_one_link(rng, profile, Span::fixed(selects_for));
    Some(match kind {
        DropMessages::NAME => Box::new(DropMessages { selector }),
        HoldMessages::NAME => Box::new(HoldMessages { selector }),
        _ => Box::new(DelayMessages {
            selector,
            by: Span::fixed(by),
        }),
    })
}

/// Returns a partition in which the leader can reach only one follower. The followers can form a
/// connected quorum only if it includes that follower.
fn leader_behind_a_bridge(nodes: u32) -> Shape {
    let follower = |number| Target::Chosen(PlannedTarget::Follower(number));
    let majority = nodes / 2 + 1;
    let from_leader = (2..nodes).map(|number| [Target::LEADER, follower(number)]);
    let from_quorum = (majority + 1..nodes).flat_map(|outside| {
        (1..=majority).map(move |inside| [follower(outside), follower(inside)])
    });
    Shape::Cut(from_leader.chain(from_quorum).collect())
}
