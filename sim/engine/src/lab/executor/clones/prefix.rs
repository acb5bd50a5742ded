//! Shares the start of a run among the experiments that differ only in their timing after it.
//!
//! A checkpoint must repeat the setup phase. It is therefore taken once the repeated prefixes have
//! cost as much as that.

use super::checkpoint::Checkpoint;
use crate::{Error, lab::budget::note_idle_programs};
use squall_history::SimTime;
use squall_run::{Branch, Overrides, Pack, Run};
use std::{
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

/// The prefix of the latest experiments, unless a run is using it.
#[derive(Default)]
pub(crate) struct SharedPrefix(Mutex<Option<Prefix>>);

#[derive(Default)]
struct Prefix {
    key: String,
    /// The time of its last entry, which is known after one run.
    last_entry: Option<SimTime>,
    /// The estimated CPU time of simulating it so far.
    cost: Duration,
    checkpoint: Option<Checkpoint>,
}

impl SharedPrefix {
    fn slot(&self) -> MutexGuard<'_, Option<Prefix>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Frees the memory of the checkpoint.
    pub(crate) fn clear(&self) {
        if self.slot().take().is_some() {
            note_idle_programs();
        }
    }

    /// Runs `branch`, which is reseeded at the time `at`, in a clone or else with `whole`. `boot` is
    /// the cost of its setup phase.
    pub(crate) fn run(
        &self,
        branch: Branch,
        (at, boot): (SimTime, Duration),
        pack: &Arc<dyn Pack>,
        whole: &dyn Fn() -> Result<Run, Error>,
    ) -> Result<Run, Error> {
        let mut trunk = Branch::new(branch.plan.clone());
        trunk.overrides = Overrides {
            drawn_anew: None,
            ..branch.overrides
        };
        // Clones must be checked at the same points as a whole run.
        trunk.should_continue = Some(Box::new(|_| true));
        let key = format!(
            "{} {:?} {}",
            at.0,
            trunk.overrides,
            trunk.plan.to_yaml_text()
        );
        let earlier = self.slot().take().filter(|it| it.key == key);
        let mut prefix = earlier.unwrap_or(Prefix {
            key,
            ..Prefix::default()
        });
        if let Some(from) = prefix.last_entry.filter(|_| prefix.cost >= boot) {
            prefix
                .checkpoint
                .get_or_insert_with(|| Checkpoint::start(trunk, pack.clone(), from..at));
        }
        let cloned = prefix.checkpoint.as_mut().and_then(|it| it.run(branch, at));
        let run = cloned.map_or_else(whole, Ok)?;
        let after_setup = &run.history[run.history.partition_point(|it| it.t == SimTime(0))..];
        if let shared @ [.., last] = &after_setup[..after_setup.partition_point(|it| it.t < at)] {
            prefix.last_entry = Some(last.t);
            prefix.cost += run
                .cpu
                .mul_f64(shared.len() as f64 / after_setup.len() as f64);
        }
        *self.slot() = Some(prefix);
        note_idle_programs();
        Ok(run)
    }
}
