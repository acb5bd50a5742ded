//! Random number streams for planning, each derived from the seed and a text label.

use crate::effect::RunSize;
use squall_history::{NodeId, SeededStream, stream};

/// The source of random choices for one part of a scenario. Each argument gets its own random
/// stream, so changing one argument does not affect the values drawn for the others.
#[derive(Clone, Debug)]
pub struct PlanRng {
    seed: u64,
    label: String,
    /// The numbers of nodes and clients in the run that is being planned, and whether its data is
    /// sharded.
    pub size: RunSize,
    /// The nodes that a random target selects only if there are too few others.
    pub(crate) idle: Vec<NodeId>,
}

impl PlanRng {
    /// Creates the source of random choices for the part of a scenario that `label` identifies.
    pub fn new(seed: u64, label: String, size: RunSize) -> PlanRng {
        PlanRng {
            seed,
            label,
            size,
            idle: Vec::new(),
        }
    }

    /// Returns a derived source of random choices for the argument `key`.
    #[must_use]
    pub fn at(&self, key: &str) -> PlanRng {
        PlanRng {
            label: format!("{} {key}", self.label),
            idle: self.idle.clone(),
            ..*self
        }
    }

    /// Returns a new random stream for this seed and label. Every call yields the same sequence.
    pub fn stream(&self) -> SeededStream {
        stream(self.seed, &self.label)
    }
}
