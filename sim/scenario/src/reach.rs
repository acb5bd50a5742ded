//! Finds the layers of a search that have taken effect in a run.

use crate::{Plan, Scenario, model::Layer, strategy::chains::layers_of};
use squall_history::{Entry, EntryKind, Event, SimTime};

/// What one of a scenario's layers has done in a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LayerReach {
    /// The name of the layer, such as `disk errors`.
    pub name: &'static str,
    /// Whether one of its faults has taken effect.
    pub has_landed: bool,
    /// Whether one has begun or ended within a failover of a change of leader.
    pub has_met_failover: bool,
}

/// Returns the reach of each layer that the scenario's runs may have, in the run with this history.
pub fn reach_of_layers(scenario: &Scenario, plan: &Plan, history: &[Entry]) -> Vec<LayerReach> {
    let layers = layers_of(scenario);
    let mut effects = Vec::new();
    let mut changes = Vec::new();
    for entry in history.iter().take_while(|_| !layers.is_empty()) {
        match &entry.what {
            EntryKind::Effect(effect) if effect.took_effect() => {
                effects.extend(Layer::of_effect(effect).map(|layer| (layer, entry.t)));
            }
            EntryKind::Event { event, .. } if *event == Event::LeaderChanged => {
                changes.push(entry.t);
            }
            EntryKind::Healed { .. } => break,
            _ => {}
        }
    }
    let failover = plan.failover();
    let is_near_change = |at: SimTime| {
        let next = changes.partition_point(|change| *change + failover < at);
        changes
            .get(next)
            .is_some_and(|change| *change <= at + failover)
    };
    let reach = |layer: Layer| {
        let own = || effects.iter().filter(move |(of, _)| *of == layer);
        LayerReach {
            name: layer.name(),
            has_landed: own().next().is_some(),
            has_met_failover: own().any(|(_, at)| is_near_change(*at)),
        }
    };
    layers.into_iter().map(reach).collect()
}
