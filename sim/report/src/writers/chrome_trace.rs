//! The `chrome-trace` format: Chrome trace events for viewers such as Perfetto (ui.perfetto.dev).
//!
//! Each node, client and fault has a track. A traced run also has a track for each link.

use super::Format;
use crate::{RunReport, chart::chart};
use serde_json::{Value, json};
use squall_history::Entry;
use std::collections::BTreeMap;

pub(super) const FORMAT: Format = Format {
    run: Some(write),
    shows_messages: true,
    ..Format::new(
        "chrome-trace",
        "the run as trace events, to be opened in Perfetto",
    )
};

// The process ids under which viewers group the tracks.
const NODES: u8 = 1;
const CLIENTS: u8 = 2;
const FAULTS: u8 = 3;
const MESSAGES: u8 = 4;

/// Returns a span on a track. A zero duration gives an instant event, because viewers treat empty
/// spans as errors.
fn span(process: u8, track: u64, name: &str, (from, took): (u64, u64), args: Value) -> Value {
    if took == 0 {
        return json!({
            "ph": "i",
            "s": "t",
            "pid": process,
            "tid": track,
            "name": name,
            "ts": from,
            "args": args,
        });
    }
    json!({
        "ph": "X",
        "pid": process,
        "tid": track,
        "name": name,
        "ts": from,
        "dur": took,
        "args": args,
    })
}

fn name_event(process: u8, track: Option<u64>, name: &str) -> Value {
    let what = if track.is_some() {
        "thread_name"
    } else {
        "process_name"
    };
    json!({
        "ph": "M",
        "pid": process,
        "tid": track.unwrap_or(0),
        "name": what,
        "args": { "name": name },
    })
}

fn write(report: &RunReport, history: &[Entry]) -> String {
    let chart = chart(report, history);
    let mut events = vec![
        name_event(NODES, None, "nodes"),
        name_event(CLIENTS, None, "clients"),
        name_event(FAULTS, None, "faults"),
    ];
    for (node, changes) in &chart.nodes {
        let track = u64::from(node.0);
        events.push(name_event(NODES, Some(track), &node.to_string()));
        for (at, (from, state, term)) in changes.iter().enumerate() {
            let to = changes.get(at + 1).map_or(chart.last, |(next, ..)| *next);
            let what = match state {
                'L' => "leader",
                'C' => "candidate",
                'x' => continue,
                _ => "running",
            };
            let name = term.map_or(what.to_string(), |term| format!("{what}, term {term}"));
            events.push(span(NODES, track, &name, (*from, to - from), json!({})));
        }
    }
    let mut known = std::collections::BTreeSet::new();
    for (client, request, from, took, how, response, node) in &chart.ops {
        let track = u64::from(*client);
        if known.insert(track) {
            events.push(name_event(CLIENTS, Some(track), &format!("c{client}")));
        }
        let outcome = ["answered", "refused", "unknown"][usize::from(*how)];
        let args = json!({ "node": node, "answer": response, "outcome": outcome });
        events.push(span(CLIENTS, track, request, (*from, *took), args));
    }
    for (track, (name, what, from, to)) in (1..).zip(&chart.faults) {
        events.push(name_event(FAULTS, Some(track), name));
        events.push(span(
            FAULTS,
            track,
            name,
            (*from, to - from),
            json!({ "what": what }),
        ));
    }
    let mut links: BTreeMap<(&str, &str), u64> = BTreeMap::new();
    for (id, (from, to, at, arrived, _, what)) in chart
        .messages
        .iter()
        .enumerate()
        .filter(|(_, (_, to, ..))| !to.is_empty())
    {
        let next = links.len() as u64 + 1;
        let track = *links.entry((from, to)).or_insert(next);
        if track == next {
            let name = if from == to {
                format!("{from}'s disk")
            } else {
                format!("{from} > {to}")
            };
            events.push(name_event(MESSAGES, Some(track), &name));
        }
        // Messages overlap, so each is an async event with its own id.
        for (phase, at) in [("b", *at), ("e", arrived.unwrap_or(chart.last).max(*at))] {
            events.push(json!({
                "ph": phase,
                "cat": "message",
                "id": id,
                "pid": MESSAGES,
                "tid": track,
                "name": what,
                "ts": at,
            }));
        }
    }
    if !links.is_empty() {
        events.push(name_event(MESSAGES, None, "messages"));
    }
    for (at, _) in &chart.broken {
        events.push(
            json!({ "ph": "i", "s": "g", "pid": NODES, "tid": 0, "name": "violation", "ts": at }),
        );
    }
    json!({ "displayTimeUnit": "ms", "traceEvents": events }).to_string() + "\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn zero_duration_becomes_an_instant_event() {
        assert_eq!(span(1, 2, "a", (5, 1), json!({}))["dur"], 1);
        let moment = span(1, 2, "a", (5, 0), json!({}));
        assert_eq!(
            (&moment["ph"], &moment["ts"], moment.get("dur")),
            (&"i".into(), &5.into(), None)
        );
    }
}
