//! What was said, synced and logged in a part of a run, as text: each on a line of its own, so that lines can be searched and compared.

use crate::plain::flat;
use squall_wire::{To, Told};
use std::fmt::Write as _;

/// Who says something, and to whom.
fn whom(told: &Told) -> String {
    match told.to {
        To::Log | To::Clock => told.from.to_string(),
        To::Host(_) | To::Disk => format!("{} > {}", told.from, told.to),
    }
}

/// What was said, without its time.
pub(crate) fn in_short(told: &Told) -> String {
    let lost = match told.to {
        To::Host(_) if told.arrived.is_none() => "never arrives: ",
        To::Disk if told.arrived.is_none() => "never done: ",
        _ => "",
    };
    flat(format!("{} {lost}{} {}", whom(told), told.about, told.text).trim_end())
}

/// ```text
///   2.104213s c1 > n2       2.3 ms KV/Put         key "a" value "3"
///   2.106520s n1 > n3        never KV/Copy        from 17 value "3"  (lost)
///   2.108101s n2 > disk     1.9 ms sync           wal/3
///   2.300000s n3             log   INFO           starts an election
/// ```
pub fn trace<'t>(all: impl IntoIterator<Item = &'t Told>) -> String {
    lines(&Vec::from_iter(all))
}

/// Not generic, so that it is compiled and optimised here (ADR 22).
fn lines(all: &[&Told]) -> String {
    let width = all
        .iter()
        .map(|told| told.about.chars().count())
        .max()
        .unwrap_or(0);
    let mut out = String::new();
    for told in all {
        let took = match (told.to, told.arrived) {
            (To::Log | To::Clock, _) => told.to.to_string(),
            (_, None) => "never".to_string(),
            (_, Some(arrived)) => format!("{:.1} ms", arrived.since(told.at).as_secs_f64() * 1e3),
        };
        let again = match (told.held_up, told.arrived) {
            (false, _) => "",
            (true, None) => "  (lost)",
            (true, Some(_)) => "  (retransmitted)",
        };
        let (at, whom, text) = (told.at.to_string(), whom(told), flat(&told.text));
        let line = format!(
            "{at:>12} {whom:<10} {took:>9} {:<width$} {text}{again}",
            flat(&told.about)
        );
        writeln!(out, "{}", line.trim_end()).expect("a String takes whatever is written");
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
        let asked = Told {
            at: SimTime(2_104_213_000),
            from: client,
            to: To::Host(node),
            arrived: Some(SimTime(2_106_513_000)),
            held_up: false,
            about: "KV/Put".to_string(),
            text: "key \"a\nb\"".to_string(),
            because: None,
        };
        let lost = Told {
            arrived: None,
            held_up: true,
            from: node,
            to: To::Host(client),
            text: "= late".to_string(),
            ..asked.clone()
        };
        let log = Told {
            to: To::Log,
            about: "WARN".to_string(),
            text: "slow".to_string(),
            ..lost.clone()
        };
        let sync = Told {
            to: To::Disk,
            about: "sync".to_string(),
            text: "wal/3".to_string(),
            ..asked.clone()
        };
        let text = trace(&[
            asked,
            Told {
                held_up: true,
                ..lost
            },
            Told {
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
