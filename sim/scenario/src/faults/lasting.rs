//! Faults that leave a quorum connected and last a long time, for the `long-fault` condition of a swarm.

use super::{
    Fault,
    disk::Full,
    kill::Kill,
    partition::{Partition, Shape, Word},
    pause::Pause,
    reach::{Direction, Links},
};
use crate::{
    Gives,
    target::{Chosen, OfNodes, Target},
    values::{Bytes, Span},
};
use squall_history::SeededStream;
use std::time::Duration;

/// Draws a fault that a cluster of `nodes` should survive for `duration`.
pub(crate) fn draw(
    draws: &mut SeededStream,
    gives: Gives,
    nodes: u32,
    duration: Duration,
) -> Box<dyn Fault> {
    let lasts = Span::fixed(duration);
    let victim = if gives.leaders {
        Target::LEADER
    } else {
        Target::One
    };
    let partition = |shape, direction| -> Box<dyn Fault> {
        Box::new(Partition {
            shape,
            direction,
            links: Links::Peers,
            lasts,
        })
    };
    let shape = *draws.pick(&[Word::Majority, Word::Bridge, Word::MajoritiesRing]);
    let direction = *draws.pick(&[Direction::Both, Direction::To, Direction::From]);
    let fault: Box<dyn Fault> = match draws.below(10) {
        0..3 if gives.leaders && nodes >= 4 => {
            partition(leader_behind_a_bridge(nodes), Direction::Both)
        }
        0..5 if gives.durable => Box::new(Full {
            target: OfNodes(victim.clone()),
            leaves: Bytes(0),
            lasts,
        }),
        5 => Box::new(Kill {
            target: victim.clone(),
            power_loss: true,
            restart_after: Some(lasts),
        }),
        6 => Box::new(Pause {
            target: victim.clone(),
            lasts,
        }),
        7 | 8 => partition(Shape::Word(shape), Direction::Both),
        _ => partition(Shape::Isolate(victim.clone()), direction),
    };
    if fault.least_nodes() <= nodes {
        fault
    } else {
        partition(Shape::Isolate(victim), direction)
    }
}

/// The leader reaches one follower only, and the only connected quorum of followers needs that follower.
fn leader_behind_a_bridge(nodes: u32) -> Shape {
    let follower = |number| Target::Chosen(Chosen::Follower(number));
    let majority = nodes / 2 + 1;
    let from_leader = (2..nodes).map(|number| [Target::LEADER, follower(number)]);
    let from_quorum = (majority + 1..nodes).flat_map(|outside| {
        (1..=majority).map(move |inside| [follower(outside), follower(inside)])
    });
    Shape::Cut(from_leader.chain(from_quorum).collect())
}
