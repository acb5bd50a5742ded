//! Shrinking steps that make a plan easier to read without making it smaller.

use super::{
    Shrinker,
    edits::{
        CLUSTER_SIMPLIFICATIONS, optional_arguments, shorter_values, validated,
        with_default_client_options,
    },
    times::{round_fault, round_times},
};
use crate::model::Scenario;
use std::time::Duration;

impl Shrinker<'_> {
    /// Restores defaults, shortens values and rounds times.
    pub(super) fn simplify(&mut self) {
        self.reset_cluster_settings();
        for edit in [with_default_client_options, shorter_values] {
            edit(&self.best).map(|candidate| self.offer(candidate));
        }
        for step in [
            Duration::from_secs(1),
            Duration::from_millis(100),
            Duration::from_millis(10),
            Duration::from_millis(1),
        ] {
            let candidate = round_times(&self.best, step);
            if self.offer(candidate) {
                break;
            }
        }
        for i in 0..self.best.faults.len() {
            // After one argument is removed, try the others on the new plan.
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
                if let Some(candidate) = validated(candidate)
                    && self.offer(candidate)
                {
                    break;
                }
            }
        }
    }

    /// Tries to reset cluster settings to their defaults. This shortens the printed plan, which
    /// omits default values.
    fn reset_cluster_settings(&mut self) {
        for edit in CLUSTER_SIMPLIFICATIONS {
            let mut cluster = self.best.cluster.clone();
            edit(&mut cluster);
            if let Some(binary) = &self.best.binary {
                binary.raise_election_timeout(&mut cluster);
            }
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
