//! Lists the client traffic of a small run, and what happened to the nodes meanwhile.

use crate::{format_trace, plain::one_line};
use squall_collections::{DynSort, Lookup};
use squall_history::{EffectChange, Entry, EntryKind, Observation, OpId, Party, SimTime};
use squall_wire::{Destination, TraceEvent};

/// The maximum number of characters in the description of one history entry.
const TEXT_MAX: usize = 90;

/// Returns the client, node or fault that a history entry concerns, and a description of the entry.
/// Returns `None` for entries that the traffic listing omits.
fn line(entry: &Entry, clients: &mut Lookup<OpId, String>) -> Option<(String, String)> {
    let node = |node, what: &str| Some((format!("{node}"), what.to_string()));
    Some(match &entry.what {
        EntryKind::Invoke { client, op, ask } => {
            clients.insert(*op, client.to_string());
            (client.to_string(), format!("invoke {ask}"))
        }
        EntryKind::Ok { op, output, .. } => (clients.get(op)?.clone(), format!("ok {output}")),
        EntryKind::Fail { op, why, .. } => (clients.get(op)?.clone(), format!("fail ({why})")),
        EntryKind::Info { op, why } => (clients.get(op)?.clone(), format!("unknown ({why})")),
        EntryKind::Effect(effect) if effect.change != EffectChange::Nothing => {
            (effect.fault.id.clone(), effect.to_string())
        }
        EntryKind::Node {
            node: actor,
            saw: observation,
        } => match observation {
            Observation::Stopped => return node(actor, "is down"),
            Observation::Booted { incarnation, .. } if *incarnation > 1 => {
                return node(actor, "restarts");
            }
            Observation::Lost { .. } => return node(actor, "loses unsynced data"),
            Observation::Refused { why } => {
                (actor.to_string(), format!("exits with an error: {why}"))
            }
            Observation::Panicked { message } => {
                (actor.to_string(), format!("panicked: {message}"))
            }
            _ => return None,
        },
        _ => return None,
    })
}

/// Formats a run as text, with one line for each client request, response and network message, and
/// for each fault effect, node exit and restart. For only the events that led to a failure, see
/// [`FailureSummary::story`](crate::FailureSummary::story).
pub fn format_client_traffic(history: &[Entry], events: &[TraceEvent]) -> String {
    let mut clients = Lookup::default();
    let mut lines: Vec<(SimTime, String)> = vec![];
    for entry in history {
        if let Some((actor, what)) = line(entry, &mut clients) {
            lines.push((
                entry.t,
                format!(
                    "{:>12} {actor:<10} {}\n",
                    entry.t.to_string(),
                    one_line(&what, TEXT_MAX)
                ),
            ));
        }
    }
    let is_client = |party: &Party| matches!(party, Party::Client(_));
    let with_client = |event: &&TraceEvent| match &event.to {
        Destination::Host(to) => is_client(&event.from) || is_client(to),
        Destination::Disk | Destination::Clock | Destination::Log => false,
    };
    lines.extend(
        events
            .iter()
            .filter(with_client)
            .map(|event| (event.at, format_trace([event]))),
    );
    // The sort is stable, so an invocation precedes the message that it sends at the same time.
    lines.dyn_sort_by_key(|(at, _)| *at);
    lines.into_iter().map(|(_, line)| line).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_history::{ClientId, NodeId, Untyped};

    #[test]
    fn lists_entries_and_client_messages_in_order() {
        let (client, node) = (ClientId(1), NodeId(2));
        let entry = |t, what| Entry {
            t: SimTime(t),
            what,
        };
        let history = [
            entry(
                1,
                EntryKind::Invoke {
                    client,
                    op: OpId(1),
                    ask: Untyped("deposit 26".into()).into(),
                },
            ),
            entry(
                3,
                EntryKind::Node {
                    node,
                    saw: Observation::Stopped,
                },
            ),
            entry(
                9,
                EntryKind::Ok {
                    op: OpId(1),
                    output: Untyped("done".into()).into(),
                    position: None,
                },
            ),
        ];
        let sent = |at, from, to: Destination| TraceEvent {
            at: SimTime(at),
            from,
            to,
            arrived: Some(SimTime(at + 1)),
            held_up: false,
            about: "Bank/Deposit".to_string(),
            text: "26".to_string(),
            because: None,
        };
        let (client, node) = (Party::Client(client), Party::Node(node));
        let events = [
            sent(1, client, Destination::Host(node)),
            sent(2, node, Destination::Disk),
            sent(5, client, Destination::Host(node)),
        ];
        let text = format_client_traffic(&history, &events);
        let words: Vec<&str> = text
            .lines()
            .map(|line| line.split_whitespace().nth(2).unwrap())
            .collect();
        assert_eq!(words, ["invoke", ">", "is", ">", "ok"], "{text}");
    }
}
