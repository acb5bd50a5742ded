//! The `shiviz` format: trace events with vector clocks, for ShiViz (bestchai.bitbucket.io/shiviz).
//!
//! Each event takes two lines, matching ShiViz's pattern `(?<event>.*)\n(?<host>\S*)
//! (?<clock>{.*})`.

use super::Format;
use crate::{RunReport, plain::one_line, trace::describe_event};
use squall_collections::DynSort;
use squall_history::{Entry, SimTime};
use squall_wire::Destination;
use std::{collections::BTreeMap, fmt::Write as _, time::Duration};

pub(super) const FORMAT: Format = Format {
    run: Some(write),
    shows_messages: true,
    needs_messages: true,
    ..Format::new("shiviz", "messages and logs with vector clocks, for ShiViz")
};

/// A vector clock: the number of each host's events that happened before an event.
type Clock = BTreeMap<String, u64>;

fn write(report: &RunReport, _: &[Entry]) -> String {
    // Sends and receives, as (time, is a send, index). A receive is placed strictly after its send.
    let mut events: Vec<(SimTime, bool, usize)> = vec![];
    for (i, event) in report.told.iter().enumerate() {
        events.push((event.at, true, i));
        if let (Destination::Host(_), Some(arrived)) = (event.to, event.arrived) {
            events.push((arrived.max(event.at + Duration::from_nanos(1)), false, i));
        }
    }
    events.dyn_sort();
    let (mut clocks, mut sent): (BTreeMap<String, Clock>, BTreeMap<usize, Clock>) =
        Default::default();
    let mut out = String::new();
    for (at, sends, i) in events {
        let event = &report.told[i];
        let (host, what) = match event.to {
            Destination::Host(to) if !sends => (
                to.to_string(),
                format!(
                    "receives {} {} from {}",
                    event.about, event.text, event.from
                ),
            ),
            _ => (event.from.to_string(), describe_event(event)),
        };
        let clock = clocks.entry(host.clone()).or_default();
        if !sends {
            for (other, count) in sent.remove(&i).unwrap_or_default() {
                let known = clock.entry(other).or_default();
                *known = count.max(*known);
            }
        }
        *clock.entry(host.clone()).or_default() += 1;
        if sends && event.arrived.is_some() {
            sent.insert(i, clock.clone());
        }
        let json = serde_json::to_string(clock).expect("vector clocks serialize to JSON");
        writeln!(out, "{at} {}\n{host} {json}", one_line(&what, 200))
            .expect("writing to a String cannot fail");
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::writers::tests::report;
    use squall_history::{ClientId, NodeId, Party};
    use squall_judge::Verdict;
    use squall_wire::TraceEvent;

    #[test]
    fn receiver_merges_the_senders_clock() {
        let (client, node) = (Party::Client(ClientId(1)), Party::Node(NodeId(2)));
        let event = |(from, to, at, arrived): (Party, Destination, u64, Option<u64>)| TraceEvent {
            at: SimTime(at),
            from,
            to,
            arrived: arrived.map(SimTime),
            held_up: false,
            about: "KV/Put".to_string(),
            text: "x".to_string(),
            because: None,
        };
        let back = Destination::Host(client);
        let all = [
            (client, Destination::Host(node), 1, Some(3)),
            (node, Destination::Log, 4, None),
            (node, back, 5, Some(8)),
            (node, back, 6, None),
        ];
        let text = write(
            &RunReport {
                told: all.into_iter().map(event).collect(),
                ..report(Verdict::Valid)
            },
            &[],
        );
        let clocks: Vec<&str> = text.lines().skip(1).step_by(2).collect();
        let expected = [
            r#"c1 {"c1":1}"#,
            r#"n2 {"c1":1,"n2":1}"#,
            r#"n2 {"c1":1,"n2":2}"#,
            r#"n2 {"c1":1,"n2":3}"#,
            r#"n2 {"c1":1,"n2":4}"#,
            r#"c1 {"c1":2,"n2":3}"#,
        ];
        assert_eq!(clocks, expected, "{text}");
    }
}
