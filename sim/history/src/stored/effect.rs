//! Reads effects of every history format.

use crate::effect::{Change, Effect, EffectResult, FaultRef, Party};
use serde::Deserialize;

/// The serialized form of an effect, in the current or an older history format.
#[derive(Deserialize)]
#[serde(untagged)]
pub(crate) enum StoredEffect {
    Now {
        fault: FaultRef,
        on: Vec<Party>,
        change: Change,
        result: EffectResult,
    },
    /// An effect in history formats 1 to 3, which store only a text description.
    Then {
        fault: String,
        phase: Phase,
        text: String,
    },
}

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Phase {
    Start,
    Stop,
    Once,
}

impl From<StoredEffect> for Effect {
    fn from(stored: StoredEffect) -> Effect {
        match stored {
            StoredEffect::Now {
                fault,
                on,
                change,
                result,
            } => Effect {
                fault,
                on,
                change,
                result,
            },
            StoredEffect::Then { fault, phase, text } => {
                let result = match phase {
                    Phase::Start => EffectResult::Started,
                    Phase::Stop => EffectResult::Stopped,
                    Phase::Once => EffectResult::Applied,
                };
                Effect {
                    fault: FaultRef::from_planned_id(&fault),
                    on: vec![],
                    change: Change::Said { text },
                    result,
                }
            }
        }
    }
}
