//! Formats trace events as text, one per line, so that traces can be searched and compared.

use crate::{
    names::NodeNames,
    plain::{flat, log_line},
};
use squall_wire::{Destination, TraceEvent};
use std::fmt::Write as _;

/// Formats the source of an event. For a network message or a disk sync, adds the destination, as
/// `source > destination`.
fn endpoints(event: &TraceEvent) -> String {
    match event.to {
        Destination::Log | Destination::Clock => event.from.to_string(),
        Destination::Host(_) | Destination::Disk => format!("{} > {}", event.from, event.to),
    }
}

/// Formats an event without its time.
pub(crate) fn describe_event(event: &TraceEvent) -> String {
    describe_named_event(event, &NodeNames::default())
}

/// Like [`describe_event`], with the names of the hosts.
pub(crate) fn describe_named_event(event: &TraceEvent, names: &NodeNames) -> String {
    let lost = match event.to {
        Destination::Host(_) if event.arrived.is_none() => "never arrives: ",
        Destination::Disk if event.arrived.is_none() => "never completes: ",
        _ => "",
    };
    let hosts = names.apply(&endpoints(event));
    flat(format!("{hosts} {lost}{} {}", event.about, event.text).trim_end())
}

/// Formats trace events as aligned lines of text.
///
/// ```text
///   2.104213s c1 > n2       2.3 ms KV/Put         key "a" value "3"
///   2.106520s n1 > n3        never KV/Copy        from 17 value "3"  (lost)
///   2.108101s n2 > disk     1.9 ms sync           wal/3
///   2.300000s n3             log   INFO           starts an election
/// ```
pub fn format_trace<'t>(all: impl IntoIterator<Item = &'t TraceEvent>) -> String {
    lines(&Vec::from_iter(all))
}

/// Implements [`format_trace`] without generics, so that the code is compiled only once.
fn lines(all: &[&TraceEvent]) -> String {
    let width = all
        .iter()
        .map(|event| event.about.chars().count())
        .max()
        .unwrap_or(0);
    let mut out = String::new();
    for event in all {
        let took = match (event.to, event.arrived) {
            (Destination::Log | Destination::Clock, _) => event.to.to_string(),
            (_, None) => "never".to_string(),
            (_, Some(arrived)) => format!("{:.1} ms", arrived.since(event.at).as_secs_f64() * 1e3),
        };
        let again = match (event.held_up, event.arrived) {
            (false, _) => "",
            (true, None) => "  (lost)",
            (true, Some(_)) => "  (retransmitted)",
        };
        let text = match event.to {
            Destination::Log => log_line(&event.text),
            _ => flat(&event.text),
        };
        let (at, hosts) = (event.at.to_string(), endpoints(event));
        let line = format!(
            "{at:>12} {hosts:<10} {took:>9} {:<width$} {text}{again}",
            flat(&event.about)
        );
        writeln!(out, "{}", line.trim_end()).expect("writing to a String cannot fail");
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_history::{ClientId, NodeId, Party, SimTime};

    #[test]
    fn each_message_has_a_line() {
        let (client, node) = (Party::Client(ClientId(1)), Party::Node(NodeId(2)));
        let request = TraceEvent {
            at: SimTime(2_104_213_000),
            from: client,
            to: Destination::Host(node),
            arrived: Some(SimTime(2_106_513_000)),
            held_up: false,
            about: "KV/Put".to_string(),
            text: "key \"a\nb\"".to_string(),
            because: None,
        };
        let lost = TraceEvent {
            arrived: None,
            held_up: true,
            from: node,
            to: Destination::Host(client),
            text: "= late".to_string(),
            ..request.clone()
        };
        let log = TraceEvent {
            to: Destination::Log,
            about: "WARN".to_string(),
            text: "slow".to_string(),
            ..lost.clone()
        };
        let sync = TraceEvent {
            to: Destination::Disk,
            about: "sync".to_string(),
            text: "wal/3".to_string(),
            ..request.clone()
        };
        let text = format_trace(&[
            request,
            TraceEvent {
                held_up: true,
                ..lost
            },
            TraceEvent {
                held_up: false,
                ..log
            },
            sync,
        ]);
        let lines: Vec<Vec<&str>> = text
            .lines()
            .map(|line| line.split_whitespace().collect())
            .collect();
        assert_eq!(
            lines[0],
            [
                "2.104213s",
                "c1",
                ">",
                "n2",
                "2.3",
                "ms",
                "KV/Put",
                "key",
                "\"a\u{fffd}b\""
            ]
        );
        assert_eq!(lines[1][4..8], ["never", "KV/Put", "=", "late"]);
        assert_eq!(lines[2], ["2.104213s", "n2", "log", "WARN", "slow"]);
        assert_eq!(
            lines[3],
            ["2.104213s", "c1", ">", "disk", "2.3", "ms", "sync", "wal/3"]
        );
    }
}
