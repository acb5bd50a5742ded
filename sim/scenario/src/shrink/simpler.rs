//! The passes that leave a plan as large as it is, and make it easier to read.

use super::{
    Shrinker,
    edits::{PLAINER, optional_arguments, shorter_values, sound, usual_clients},
    times::{round_fault, rounder},
};
use crate::model::Scenario;
use std::time::Duration;

impl Shrinker<'_> {
    /// Values that say less.
    pub(super) fn simpler(&mut self) {
        self.defaults();
        for edit in [usual_clients, shorter_values] {
            edit(&self.best).map(|candidate| self.offer(candidate));
        }
        for step in [
            Duration::from_secs(1),
            Duration::from_millis(100),
            Duration::from_millis(10),
            Duration::from_millis(1),
        ] {
            let candidate = rounder(&self.best, step);
            if self.offer(candidate) {
                break;
            }
        }
        for i in 0..self.best.faults.len() {
            // Once one is gone the others are tried without it.
            let mut needed = 0;
            while let Some(candidate) = optional_arguments(&self.best, i).into_iter().nth(needed) {
                needed += usize::from(!self.offer(candidate));
            }
        }
        for i in 0..self.best.faults.len() {
            for step in [
                Duration::from_secs(1),
                Duration::from_millis(500),
                Duration::from_millis(100),
                Duration::from_millis(10),
            ] {
                let mut candidate: Scenario = (*self.best).clone();
                round_fault(&mut *candidate.faults[i].fault, step);
                if candidate.faults == self.best.faults {
                    break;
                }
                if let Some(candidate) = sound(candidate)
                    && self.offer(candidate)
                {
                    break;
                }
            }
        }
    }

    /// What is at its default need not be read.
    fn defaults(&mut self) {
        for edit in PLAINER {
            let mut cluster = self.best.cluster.clone();
            edit(&mut cluster);
            if cluster != self.best.cluster {
                let candidate = Scenario {
                    cluster,
                    ..self.best.clone().into_scenario()
                };
                self.offer(candidate);
            }
        }
    }
}
