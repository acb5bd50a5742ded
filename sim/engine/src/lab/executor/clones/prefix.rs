//! Shares the start of a run among the experiments that differ only in their timing after it.
//!
//! A checkpoint must repeat the setup phase. It is therefore taken once the repeated prefixes have
//! cost as much as that.
//!
//! The run pauses within a poll that would happen anyway, because every poll draws random numbers.
//! Afterwards it gets back its registers and shared memory. A process keeps only its latest
//! checkpoint.

use super::checkpoint::Checkpoint;
use crate::{
    Error,
    lab::{budget::note_idle_programs, work},
};
use squall_history::SimTime;
use squall_run::{Branch, Overrides, Pack, Run};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// The prefix of the latest experiments, unless a run is using it.
#[derive(Default)]
pub(crate) struct SharedPrefix(Mutex<Option<Prefix>>);

#[derive(Default)]
struct Prefix {
    key: String,
    /// The time of its last entry, which is known after one run.
    last_entry: Option<SimTime>,
    /// The estimated cost of simulating it so far, and that of the setup phase, in whole runs.
    cost: f64,
    boot: u32,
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

    /// Runs `branch`, which is reseeded at the time `at`, in a clone or else with `whole`.
    pub(crate) fn run(
        &self,
        branch: Branch,
        at: SimTime,
        pack: &Arc<dyn Pack>,
        whole: &dyn Fn() -> Result<Run, Error>,
    ) -> Result<Run, Error> {
        let mut trunk = Branch::new(branch.plan.clone());
        trunk.overrides = Overrides {
            reseed: None,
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
        let earlier = self.slot().take().filter(|prefix| prefix.key == key);
        let mut prefix = earlier.unwrap_or(Prefix {
            key,
            ..Prefix::default()
        });
        if let Some(from) = prefix
            .last_entry
            .filter(|_| prefix.cost >= f64::from(prefix.boot))
        {
            prefix
                .checkpoint
                .get_or_insert_with(|| Checkpoint::start(trunk, pack.clone(), from..at));
        }
        let cloned = prefix
            .checkpoint
            .as_mut()
            .and_then(|checkpoint| checkpoint.run(branch, at));
        let run = match cloned {
            // Which runs share a prefix depends on the number of jobs, so each is charged for it.
            Some(cloned) => {
                work::charge_clone(cloned.work);
                cloned.run
            }
            None => whole()?,
        };
        let after_setup =
            &run.history[run.history.partition_point(|entry| entry.t == SimTime(0))..];
        if let shared @ [.., last] =
            &after_setup[..after_setup.partition_point(|entry| entry.t < at)]
        {
            prefix.last_entry = Some(last.t);
            prefix.cost += shared.len() as f64 / after_setup.len() as f64;
            prefix.boot = work::runs_per_boot();
        }
        *self.slot() = Some(prefix);
        note_idle_programs();
        Ok(run)
    }
}
