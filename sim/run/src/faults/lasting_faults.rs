//! Tracks the effects that would end all active faults, for a command that stops them.

use squall_effect::Effect;
use squall_history::{EffectResult, FaultRef};

#[derive(Default)]
pub(crate) struct LastingFaults(Vec<(FaultRef, Effect)>);

impl LastingFaults {
    /// Notes that an effect has been applied.
    pub(crate) fn record(&mut self, fault: &FaultRef, effect: &Effect, result: EffectResult) {
        if let Some(index) = self.0.iter().position(|(_, end)| end == effect) {
            self.0.remove(index);
        } else if matches!(result, EffectResult::Started | EffectResult::Applied) {
            self.0
                .extend(effect.clone().undo().map(|end| (fault.clone(), end)));
        }
    }

    /// Returns the effects that end the active faults, except for the boots of nodes.
    pub(crate) fn take(&mut self) -> Vec<(FaultRef, Effect)> {
        std::mem::take(&mut self.0)
    }
}
