//! Reads from a history when the service had faults.

use squall_history::{Effect, EffectChange, Entry, EntryKind, Observation, Party, SimTime};
use std::ops::Range;

fn affects_service(effect: &Effect) -> bool {
    let is_node = |party| matches!(party, Party::Node(_));
    match &effect.change {
        EffectChange::Shape { links, .. } => links
            .iter()
            .any(|(from, to)| is_node(*from) && is_node(*to)),
        EffectChange::Load { .. } => false,
        _ => !effect.fault.is_heal() && (effect.is_start() || !effect.had_no_effect()),
    }
}

/// Returns the periods in which a node was down, or a fault did more than slow the clients' links.
pub(super) fn service_faults(history: &[Entry]) -> Vec<Range<SimTime>> {
    let mut periods = Vec::new();
    let mut active = Vec::new();
    let mut down = Vec::new();
    for Entry { t, what } in history {
        match what {
            EntryKind::Effect(effect) if effect.is_end() => {
                let index = active.iter().position(|(fault, _)| *fault == &effect.fault);
                if let Some(index) = index {
                    let (_, start) = active.swap_remove(index);
                    periods.push(start..*t);
                }
            }
            EntryKind::Effect(effect) if affects_service(effect) => {
                if effect.is_start() {
                    active.push((&effect.fault, *t))
                } else {
                    periods.push(*t..*t)
                }
            }
            EntryKind::Healed { .. } => {
                periods.extend(active.drain(..).map(|(_, start)| start..*t))
            }
            EntryKind::Node { node, saw } => match saw {
                Observation::Stopped => down.push((node, *t)),
                Observation::Booted { .. } => {
                    periods.extend(
                        down.extract_if(.., |(host, _)| *host == node)
                            .map(|(_, start)| start..*t),
                    );
                }
                _ => {}
            },
            _ => {}
        }
    }
    let open = (active.iter().map(|(_, start)| *start)).chain(down.iter().map(|(_, start)| *start));
    periods.extend(open.map(|start| start..SimTime::MAX));
    periods
}
