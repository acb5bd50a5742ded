//! Tracks the effects that would end all active faults, for a command that stops them.

use squall_effect::{ClockChange, Effect};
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
                .extend(end_of(effect.clone()).map(|end| (fault.clone(), end)));
        }
    }

    /// Returns the effects that end the active faults, except for the boots of nodes.
    pub(crate) fn take(&mut self) -> Vec<(FaultRef, Effect)> {
        std::mem::take(&mut self.0)
    }
}

/// Returns the effect that undoes `effect`, unless that is the boot of a node.
pub(super) fn end_of(effect: Effect) -> Option<Effect> {
    Some(match effect {
        Effect::Cut(links) => Effect::Heal(links),
        Effect::DegradeLink { links, change } => Effect::RestoreLink { links, change },
        Effect::Refuse { node } => Effect::Accept { node },
        Effect::Pause { party } => Effect::Resume { party },
        Effect::DegradeDisk { node, change } => Effect::RestoreDisk { node, change },
        Effect::EndClient { client, .. } => Effect::StartClient { client },
        Effect::Load { times } => Effect::RestoreLoad { times },
        Effect::Clock { party, .. } => Effect::Clock {
            party,
            change: ClockChange::Reset,
        },
        _ => return None,
    })
}
