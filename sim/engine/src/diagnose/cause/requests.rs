//! Names the requests in a trace as faults on messages select them.

use squall_collections::DynSort;
use squall_history::{Party, calls::site_pattern};
use squall_run::{Destination, Traffic, TurnKind};
use std::{cmp::Reverse, collections::BTreeMap};

/// Returns the names of the requests in either direction of `links`, the most frequent first.
pub(super) fn request_names(traffic: &Traffic, links: &[(Party, Party)]) -> Vec<String> {
    let mut counts = BTreeMap::<String, usize>::new();
    for (event, turn) in traffic.events.iter().zip(&traffic.turns) {
        let (Destination::Host(to), Some(turn)) = (event.to, turn) else {
            continue;
        };
        let is_affected = links.contains(&(event.from, to)) || links.contains(&(to, event.from));
        let mut words = turn.content.split([' ', '?']);
        let name = match (event.about.as_str(), words.next(), words.next()) {
            ("HTTP/1", Some(method), Some(path)) if path.starts_with('/') => {
                format!("{method} {}", site_pattern(path))
            }
            (method, ..) if turn.call != 0 && !method.is_empty() => method.to_string(),
            _ => continue,
        };
        if is_affected && turn.kind == TurnKind::Request {
            *counts.entry(name).or_default() += 1;
        }
    }
    let mut all = Vec::from_iter(counts);
    all.dyn_sort_by_key(|(_, count)| Reverse(*count));
    all.into_iter().map(|(name, _)| name).collect()
}
