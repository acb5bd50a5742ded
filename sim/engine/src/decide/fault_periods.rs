//! Reads from a history when the service had faults, and when it had none.

use squall_collections::DynSort;
use squall_history::{Effect, EffectChange, Entry, EntryKind, Observation, Party, SimTime};
use std::{ops::Range, time::Duration};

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

/// Returns the pauses between the `faults` that last for at least `shortest`, in order.
pub(super) fn pauses(mut faults: Vec<Range<SimTime>>, shortest: Duration) -> Vec<Range<SimTime>> {
    faults.dyn_sort_by_key(|fault| fault.start);
    let mut pauses = Vec::new();
    let mut calm_since = None;
    for fault in faults {
        let is_long =
            |since: &SimTime| *since < fault.start && fault.start.since(*since) >= shortest;
        pauses.extend(calm_since.filter(is_long).map(|since| since..fault.start));
        calm_since = calm_since.max(Some(fault.end));
    }
    pauses
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pause_lies_between_faults_and_within_none() {
        let periods = |all: &[(u64, u64)]| {
            Vec::from_iter(all.iter().map(|&(start, end)| SimTime(start)..SimTime(end)))
        };
        let faults = periods(&[
            (50, 90),
            (20, 20),
            (55, 60),
            (80, 85),
            (95, 99),
            (110, u64::MAX),
            (200, 201),
        ]);
        let found = pauses(faults, Duration::from_nanos(10));
        assert_eq!(found, periods(&[(20, 50), (99, 110)]));
    }
}
