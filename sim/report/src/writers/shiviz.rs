//! `shiviz`: what was said, with vector clocks, for ShiViz (bestchai.bitbucket.io/shiviz) and what else reads such logs: two lines for each
//! event, which its own pattern `(?<event>.*)\n(?<host>\S*) (?<clock>{.*})` takes.

use super::Format;
use crate::{RunReport, plain::one_line, trace::in_short};
use squall_history::{Entry, SimTime};
use squall_wire::To;
use std::{collections::BTreeMap, fmt::Write as _, time::Duration};

pub(super) const FORMAT: Format = Format {
    run: Some(write),
    shows_messages: true,
    needs_messages: true,
    ..Format::new("shiviz", "messages and logs with vector clocks, for ShiViz")
};

/// How many events of each host led to one.
type Clock = BTreeMap<String, u64>;

fn write(report: &RunReport, _: &[Entry]) -> String {
    // What is sent, and what arrives, in order. Nothing arrives when it is sent.
    let mut events: Vec<(SimTime, bool, usize)> = vec![];
    for (i, told) in report.told.iter().enumerate() {
        events.push((told.at, true, i));
        if let (To::Host(_), Some(arrived)) = (told.to, told.arrived) {
            events.push((arrived.max(told.at + Duration::from_nanos(1)), false, i));
        }
    }
    events.sort();
    let (mut clocks, mut sent): (BTreeMap<String, Clock>, BTreeMap<usize, Clock>) =
        Default::default();
    let mut out = String::new();
    for (at, sends, i) in events {
        let told = &report.told[i];
        let (host, what) = match told.to {
            To::Host(to) if !sends => (
                to.to_string(),
                format!("receives {} {} from {}", told.about, told.text, told.from),
            ),
            _ => (told.from.to_string(), in_short(told)),
        };
        let clock = clocks.entry(host.clone()).or_default();
        if !sends {
            for (other, count) in sent.remove(&i).unwrap_or_default() {
                let known = clock.entry(other).or_default();
                *known = count.max(*known);
            }
        }
        *clock.entry(host.clone()).or_default() += 1;
        if sends && told.arrived.is_some() {
            sent.insert(i, clock.clone());
        }
        let json = serde_json::to_string(clock).expect("numbers by names");
        writeln!(out, "{at} {}\n{host} {json}", one_line(&what, 200))
            .expect("a String takes whatever is written");
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::writers::tests::report;
    use squall_history::{ClientId, NodeId, Party};
    use squall_judge::Verdict;
    use squall_wire::Told;

    #[test]
    fn whoever_has_an_answer_knows_what_led_to_it() {
        let (client, node) = (Party::Client(ClientId(1)), Party::Node(NodeId(2)));
        let told = |(from, to, at, arrived): (Party, To, u64, Option<u64>)| Told {
            at: SimTime(at),
            from,
            to,
            arrived: arrived.map(SimTime),
            held_up: false,
            about: "KV/Put".to_string(),
            text: "x".to_string(),
            because: None,
        };
        let back = To::Host(client);
        let all = [
            (client, To::Host(node), 1, Some(3)),
            (node, To::Log, 4, None),
            (node, back, 5, Some(8)),
            (node, back, 6, None),
        ];
        let text = write(
            &RunReport {
                told: all.into_iter().map(told).collect(),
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
