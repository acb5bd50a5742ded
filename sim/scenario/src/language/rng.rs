//! Labelled random streams for planning.

use crate::effect::RunSize;
use squall_history::{SeededStream, stream};

/// The source of random choices for one part of a scenario. Each argument gets its own labelled
/// stream, so that changing one does not affect the others.
#[derive(Clone, Debug)]
pub struct PlanRng {
    seed: u64,
    label: String,
    /// The size of the run that is being planned.
    pub size: RunSize,
}

impl PlanRng {
    /// Creates the source of random choices for the part of a scenario that `label` identifies.
    pub fn new(seed: u64, label: String, size: RunSize) -> PlanRng {
        PlanRng { seed, label, size }
    }

    /// Returns a derived source of random choices for the argument `key`.
    #[must_use]
    pub fn at(&self, key: &str) -> PlanRng {
        PlanRng {
            label: format!("{} {key}", self.label),
            ..*self
        }
    }

    /// Returns a new random stream for this seed and label. Every call yields the same sequence.
    pub fn stream(&self) -> SeededStream {
        stream(self.seed, &self.label)
    }
}
