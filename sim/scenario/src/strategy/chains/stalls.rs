//! Holds up one step of a node while its other threads continue.

use super::{
    allowed::allows,
    timeline::{Start, Timeline},
};
use crate::{
    Failpoint, Scenario, Span, Target,
    faults::build::{self, FailpointFault, Kind, Preempt},
};
use squall_effect::StallPoint::{self, Atomics, Calls, Coverage, Loads, Locks, Stores};
use squall_history::calls::Side;
use std::time::Duration;

const PLACES: [&[StallPoint]; 7] = [
    &[Locks, Atomics, Coverage],
    &[Locks, Atomics, Coverage],
    &[Locks],
    &[Loads, Stores, Locks, Atomics],
    &[Loads, Stores, Coverage],
    &[Stores, Coverage],
    &[Calls],
];

fn failpoints(scenario: &Scenario) -> Vec<Failpoint> {
    let all = scenario.service.failpoints.iter();
    all.filter(|point| !point.only_moves).copied().collect()
}

/// Returns the allowed kinds of fault that hold up one step of a node.
pub(super) fn ways_to_stall(scenario: &Scenario) -> Vec<&'static str> {
    let mut all = vec![Preempt::NAME];
    all.extend((!failpoints(scenario).is_empty()).then_some(FailpointFault::NAME));
    all.retain(|kind| allows(scenario, kind));
    all
}

impl Timeline<'_> {
    /// Stalls one thread after another for so long that the data which it has looked up can move.
    pub(super) fn stall_across_rotations(&mut self) {
        let affordable = self.pace.budget(self.nodes) / self.pace.operation_cost;
        let writes = match self.pace.value_size {
            0 => self.pace.cycle() * 2,
            _ => self.pick(&[30, 60, 120]),
        };
        let max = self.time_for(writes.min(affordable / 2));
        let stall = Span { min: max / 2, max };
        if let Some(site) = self.due_site() {
            // The next calls of the step take turns, and a later step may overtake it.
            let start = self.provoke(&site, Side::Before);
            self.aim_at_site(&site, "stall");
            self.add(
                start,
                build::preempt(&Target::SUBJECT, &[Calls], stall, max),
            );
            self.rush(max);
            return self.restart(&Target::All);
        }
        // Such data is looked up under a lock, or in memory that processes share.
        let places = self.pick(&PLACES[1..5]);
        let length = self.time_for(affordable);
        let length = length.min(max * 20);
        self.aim_at_variant("across rotations", format!("{places:?}"));
        self.add_now(build::preempt(&Target::All, places, stall, length));
        self.rush(length);
    }

    /// Stalls the next steps of `node` for `hold`. Returns the length of the fault.
    pub(super) fn hold_step(&mut self, start: Start, node: &Target, hold: Duration) -> Duration {
        if self.pick(&ways_to_stall(self.plan)) == FailpointFault::NAME {
            let point = self.pick(&failpoints(self.plan));
            self.aim_aside(&[&format!("stall at {}", point.name)]);
            self.add(start, build::delay_at(point, node, hold, hold));
            return hold;
        }
        let places = self.pick(&PLACES);
        let length = hold + self.operations(2, 4);
        self.add(
            start,
            build::preempt(node, places, Span::fixed(hold), length),
        );
        length
    }

    /// Stalls many threads of all nodes, each for about the time of an operation.
    pub(super) fn jitter_threads(&mut self, length: Duration) {
        let places = self.pick(&PLACES);
        let max = (self.pace.operation * self.pick(&[1, 2, 4]) / 2).min(self.pace.failover / 8);
        let stall = Span { min: max / 8, max };
        self.add_now(build::preempt(&Target::All, places, stall, length));
    }
}

#[cfg(test)]
mod tests {
    use super::{PLACES, StallPoint};

    #[test]
    fn every_kind_of_place_is_drawn() {
        for (word, kind) in StallPoint::WORDS {
            assert!(PLACES.iter().any(|place| place.contains(kind)), "{word}");
        }
    }
}
