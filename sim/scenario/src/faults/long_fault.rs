//! Draws a long-lasting fault that leaves a quorum connected. A swarm (a random mix of faults) adds
//! one at the end of the run when its `long-fault` option is selected.

use super::{
    Fault,
    disk::Full,
    kill::Kill,
    links::{Direction, Links},
    partition::{Partition, Shape, Word},
    pause::Pause,
};
use crate::{
    Capabilities,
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
    let shape = *rng.pick(&[Word::Majority, Word::Bridge, Word::MajoritiesRing]);
    let direction = *rng.pick(&[Direction::Both, Direction::To, Direction::From]);
    let fault: Box<dyn Fault> = match rng.below(10) {
        0..3 if capabilities.leaders && nodes >= 4 => {
            partition(leader_behind_a_bridge(nodes), Direction::Both)
        }
        0..5 if capabilities.durable => Box::new(Full {
            target: NodeTarget(victim.clone()),
            leaves: Bytes(0),
            duration,
        }),
        5 => Box::new(Kill {
            target: victim.clone(),
            process: None,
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
