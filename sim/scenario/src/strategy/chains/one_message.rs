//! The chain that loses or delays single messages between nodes.
//!
//! Many protocols have no names for their messages. The chain therefore provokes an exchange, and
//! selects messages by their position in it.

use super::timeline::{Start, Timeline};
use crate::{
    Target,
    faults::build::{DropMessages, HoldMessages, Kind, Selector},
};
use std::time::Duration;

/// The exchange whose messages are affected.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Exchange {
    Replication,
    Election,
    CatchUp,
}

impl Timeline<'_> {
    pub(super) fn one_message(&mut self) {
        use Exchange::*;
        let exchange = self.pick(&[Replication, Replication, Election, CatchUp, CatchUp]);
        let (leader, mut followers) = (self.leader(), self.followers());
        let follower = followers.remove(0);
        let (mut ends, lead, skip) = match exchange {
            Replication => {
                self.fill();
                (
                    [leader, follower],
                    self.operations(1, 3),
                    self.pick(&[0, 0, 1, 2]),
                )
            }
            Election => {
                let length = self.failovers(150, 250);
                self.isolate(self.here(), &leader, length);
                let other = followers.pop().unwrap_or(leader);
                ([follower, other], length, self.pick(&[0, 0, 1, 2]))
            }
            CatchUp => {
                let writes = match self.plan.client_options.sticky {
                    Some(_) => 20,
                    None => self.pick(&[20, self.pace.cycle() * 5 / 4, self.pace.cycle() * 5 / 4]),
                };
                let node = self.fall_behind(writes);
                let lead = self.pace.restart + self.failovers(20, 60);
                ([leader, node], lead, self.rng.below(8))
            }
        };
        let is_reversed = self.one_in(2);
        if is_reversed {
            ends.reverse();
        }
        let (count, way) = (self.pick(&[1, 1, 2, 4]), self.rng.below(4));
        self.aim_at_variant(&format!("{exchange:?} {}", way.min(2)), is_reversed);
        let select = |length| Selector::some([&ends[0], &ends[1]], (skip, count), length);
        match way {
            0 if self.allows(DropMessages::NAME) => {
                let selector = select(lead);
                self.add_now(Box::new(DropMessages { selector }));
                self.wait(lead + self.pace.failover / 2);
            }
            // The sender retries, and later messages overtake these.
            0 | 1 => {
                let selector = select(lead + self.failovers(20, 150));
                let length = selector.duration.max;
                self.add_now(Box::new(HoldMessages { selector }));
                self.wait(length + self.pace.failover / 2);
            }
            _ => {
                let length = lead + self.replace_leaders(self.here().after(lead));
                let selector = select(length);
                self.add_now(Box::new(HoldMessages { selector }));
                self.wait(length + self.pace.failover);
            }
        }
    }

    /// Isolates one or two leaders in turn, which keeps their connections. Returns a time after
    /// `start` at which a message of the first term may do harm.
    fn replace_leaders(&mut self, start: Start) -> Duration {
        let mut total = Duration::ZERO;
        for _ in 0..self.pick(&[1, 1, 2]) {
            let (length, leader) = (
                self.failovers(130, 200),
                self.if_leader_known(Target::LEADER, Target::One),
            );
            self.isolate(start.after(total), &leader, length);
            total += length + self.pace.failover / 2;
        }
        total.saturating_sub(self.failovers(0, 60))
    }
}
