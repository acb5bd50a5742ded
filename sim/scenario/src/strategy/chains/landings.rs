//! Decides on which steps of a backbone its layers land.
//!
//! A *step* is a fault or a wait of rounds, or a slice of any delay. A layer takes no time and has a
//! random stream of its own, so it does not change what the backbone or another layer draws.

use super::policy::Rate;
use crate::{Target, model::Layer};
use squall_history::SeededStream;
use std::time::Duration;

/// The most faults of one layer in a run.
const LANDINGS_MAX: u32 = 24;

/// A layer while the faults of its run are drawn.
pub(super) struct ActiveLayer {
    pub(super) layer: Layer,
    pub(super) rng: SeededStream,
    gap: u64,
    /// The number of steps that pass before it lands.
    steps_left: u64,
    /// The time at which its latest fault is over.
    pub(super) free_at: Duration,
    pub(super) landings: u32,
    /// The nodes that restart once that fault is over, before later work can repair their files.
    pub(super) victims: Option<Target>,
    /// The variant that most of its faults have, so that the others cannot hide a bug in every run.
    favourite: u64,
    /// The choice that the next fault repeats.
    repeated: Option<Choice>,
}

/// The random numbers from which a layer derives its kind of fault, and the role that it hits.
#[derive(Clone, Copy)]
pub(super) struct Choice {
    pub(super) variant: u64,
    pub(super) role: u64,
}

impl ActiveLayer {
    pub(super) fn new(Rate { layer, gap }: Rate, mut rng: SeededStream) -> ActiveLayer {
        ActiveLayer {
            layer,
            gap,
            steps_left: rng.below(gap),
            free_at: Duration::ZERO,
            landings: 0,
            victims: None,
            favourite: rng.bits(),
            repeated: None,
            rng,
        }
    }

    pub(super) fn will_repeat(&self) -> bool {
        self.repeated.is_some()
    }

    /// Counts a step at the time `now`, and returns a choice if the layer lands on it.
    pub(super) fn step(&mut self, now: Duration) -> Option<Choice> {
        if self.landings == LANDINGS_MAX || (now < self.free_at && !self.will_repeat()) {
            return None;
        }
        if let Some(fewer) = self.steps_left.checked_sub(1) {
            self.steps_left = fewer;
            return None;
        }
        let rng = &mut self.rng;
        let choice = self.repeated.take().unwrap_or_else(|| Choice {
            variant: if rng.ratio(3, 4) {
                self.favourite
            } else {
                rng.bits()
            },
            role: rng.bits(),
        });
        self.landings += 1;
        self.repeated = (rng.ratio(1, 4) && self.landings < LANDINGS_MAX).then_some(choice);
        self.steps_left = self.repeated.map_or_else(|| rng.below(self.gap * 2), |_| 0);
        Some(choice)
    }
}
