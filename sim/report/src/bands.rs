//! Computes and draws the interval, or band, in which each fault was active.

use crate::{names::NodeNames, plain::one_line, triggering_calls::TriggeringCalls};
use squall_collections::DynSort;
use squall_history::{EffectChange, Entry, EntryKind, SimTime};
use squall_linear::Lanes;
use std::collections::BTreeMap;

/// The maximum number of characters in a description that ends with a call and its paths.
const CALL_NOTE_MAX: usize = 120;

/// Draws a timeline row for each fault that was active between `first` and `last`. After `most`
/// rows, the remaining faults are only counted.
///
/// `note` is the maximum number of characters in a fault's description, unless a call triggered it.
pub(crate) fn draw_bands(
    lanes: &mut Lanes,
    history: &[Entry],
    (first, last): (SimTime, SimTime),
    most: usize,
    note: usize,
    names: &NodeNames,
) {
    let bands = bands(history, first, last);
    let mut calls = TriggeringCalls::default();
    history.iter().for_each(|entry| calls.observe(entry));
    for (fault, text, from, to) in bands.iter().take(most) {
        let [from, to] = [from, to].map(|at| lanes.column(at.0, first.0, last.0));
        let band = lanes.band(from, to);
        let note = if calls.includes(fault) {
            CALL_NOTE_MAX
        } else {
            note
        };
        lanes.lane(fault, &band, &one_line(&names.apply(text), note));
    }
    lanes.more(bands.len().saturating_sub(most), "faults");
}

/// Returns the faults that were active at any time between `first` and `last`, each as (id,
/// description, start time, end time).
pub(crate) fn bands(
    history: &[Entry],
    first: SimTime,
    last: SimTime,
) -> Vec<(String, String, SimTime, SimTime)> {
    // A fault may have several targets. Its band lists all of them, and lasts until the last effect
    // ends.
    struct Open {
        from: SimTime,
        texts: Vec<String>,
        left: usize,
    }
    let mut open: BTreeMap<&str, Open> = BTreeMap::new();
    let mut bands = Vec::new();
    let mut calls = TriggeringCalls::default();
    for entry in history {
        calls.observe(entry);
        let EntryKind::Effect(effect) = &entry.what else {
            continue;
        };
        let id = effect.fault.id.as_str();
        let text = effect.to_string() + &calls.suffix(effect);
        if effect.is_start() {
            let band = open.entry(id).or_insert(Open {
                from: entry.t,
                texts: vec![],
                left: 0,
            });
            band.left += 1;
            // List a repeated effect on the same target only once.
            if !band.texts.contains(&text) {
                band.texts.push(text);
            }
        } else if effect.is_end() {
            let Some(band) = open.get_mut(id) else {
                continue;
            };
            band.left -= 1;
            if band.left == 0
                && let Some(band) = open.remove(id)
            {
                bands.push((id.to_string(), band.texts.join("; "), band.from, entry.t));
            }
        } else if effect.fault.is_heal() {
            // The heal ends every fault that is still active.
            let left = std::mem::take(&mut open);
            bands.extend(left.into_iter().map(|(fault, band)| {
                (fault.to_string(), band.texts.join("; "), band.from, entry.t)
            }));
        } else if effect.change != EffectChange::Nothing {
            bands.push((id.to_string(), text, entry.t, entry.t));
        }
    }
    bands.extend(
        open.into_iter()
            .map(|(fault, band)| (fault.to_string(), band.texts.join("; "), band.from, last)),
    );
    bands.retain(|(_, _, from, to)| *from <= last && *to >= first);
    bands.dyn_sort_by_key(|(_, _, from, _)| *from);
    bands
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_history::{ClientId, Effect, EffectResult, FaultRef, Party};

    #[test]
    fn band_lists_all_targets_and_ends_with_the_last() {
        let effect = |t, result, client| {
            let fault = FaultRef {
                id: "sleep".into(),
                kind: "pause".into(),
            };
            let on = vec![Party::Client(ClientId(client))];
            Entry {
                t: SimTime(t),
                what: EntryKind::Effect(Box::new(Effect {
                    fault,
                    on,
                    change: EffectChange::Pause,
                    result,
                })),
            }
        };
        let history = [
            effect(1, EffectResult::Started, 3),
            effect(1, EffectResult::Started, 5),
            effect(2, EffectResult::Started, 3),
            effect(3, EffectResult::Stopped, 3),
            effect(4, EffectResult::Stopped, 3),
            effect(6, EffectResult::Stopped, 5),
        ];
        let bands = bands(&history, SimTime(0), SimTime(9));
        assert_eq!(
            bands,
            [(
                "sleep".to_string(),
                "pause c3; pause c5".to_string(),
                SimTime(1),
                SimTime(6)
            )]
        );
    }
}
