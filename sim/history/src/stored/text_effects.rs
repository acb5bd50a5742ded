//! Upgrades entries of old histories, which recorded failures and effects only as text.

use crate::{ClientId, Effect, EffectChange, EffectResult, Entry, EntryKind, NodeId, Party};

/// The first format version with failure codes and structured effects.
pub(crate) const FIRST_STRUCTURED_FORMAT: u32 = 6;

/// Pairs of a substring and an effect result. An effect in an old history has that result if its
/// description contains the substring.
const RESULTS: [(&str, EffectResult); 4] = [
    (": nobody to do it to", EffectResult::NoTarget),
    (": when it comes to ", EffectResult::Armed),
    ("it was hit 0 times", EffectResult::NotHit),
    (" is spared: ", EffectResult::Spared),
];

/// Returns the nodes and clients that `text` mentions.
fn mentioned_parties(text: &str) -> Vec<Party> {
    let number = |word: &str| {
        word.get(1..)
            .filter(|n| n.bytes().all(|b| b.is_ascii_digit()))
            .and_then(|n| n.parse().ok())
    };
    let party = |word: &str| match word.as_bytes().first() {
        Some(b'n') => number(word).map(|n| Party::Node(NodeId(n))),
        Some(b'c') => number(word).map(|n| Party::Client(ClientId(n))),
        _ => None,
    };
    let mut all: Vec<Party> = text
        .split(|c: char| !c.is_ascii_alphanumeric())
        .filter_map(party)
        .collect();
    all.sort();
    all.dedup();
    all
}

/// Upgrades an entry from an old history by parsing its text. A failure gains a code, and an effect
/// gains its targets and result.
pub(crate) fn upgrade(mut entry: Entry, failures: &[(&str, &'static str)]) -> Entry {
    match &mut entry.what {
        EntryKind::Fail { code, why, .. } => {
            if let Some((_, known)) = failures
                .iter()
                .find(|(substring, _)| why.contains(substring))
            {
                *code = (*known).into();
            }
        }
        EntryKind::Effect(effect) => {
            let Effect {
                change: EffectChange::Said { text },
                result,
                on,
                ..
            } = &mut **effect
            else {
                return entry;
            };
            *on = mentioned_parties(text);
            if let Some((_, known)) = RESULTS
                .iter()
                .find(|(substring, _)| text.contains(substring))
            {
                *result = *known;
            }
        }
        _ => {}
    }
    entry
}
