//! Lists the client traffic of a small run, and what happened to the nodes meanwhile.

use crate::{plain::one_line, trace};
use squall_collections::Lookup;
use squall_history::{EffectChange, Entry, EntryKind, Observation, OpId, Party, SimTime};
use squall_wire::{To, Told};

/// Of a text so much is told.
const TEXT: usize = 90;

/// What of an entry is told: who, and what.
fn line(entry: &Entry, asked: &mut Lookup<OpId, String>) -> Option<(String, String)> {
    let node = |node, what: &str| Some((format!("{node}"), what.to_string()));
    Some(match &entry.what {
        EntryKind::Invoke { client, op, ask } => {
            asked.insert(*op, client.to_string());
            (client.to_string(), format!("invoke {ask}"))
        }
        EntryKind::Ok { op, output, .. } => (asked.get(op)?.clone(), format!("ok {output}")),
        EntryKind::Fail { op, why, .. } => (asked.get(op)?.clone(), format!("fail ({why})")),
        EntryKind::Info { op, why } => (asked.get(op)?.clone(), format!("unknown ({why})")),
        EntryKind::Effect(effect) if effect.change != EffectChange::Nothing => {
            (effect.fault.id.clone(), effect.to_string())
        }
        EntryKind::Node { node: who, saw } => match saw {
            Observation::Stopped => return node(who, "is down"),
            Observation::Booted { incarnation, .. } if *incarnation > 1 => {
                return node(who, "restarts");
            }
            Observation::Lost { .. } => return node(who, "loses unsynced data"),
            Observation::Refused { why } => {
                (who.to_string(), format!("exits with an error: {why}"))
            }
            Observation::Panicked { message } => (who.to_string(), format!("panicked: {message}")),
            _ => return None,
        },
        _ => return None,
    })
}

/// Lists all client operations and messages, faults and restarts. [`FailureSummary::story`](crate::FailureSummary::story) is much shorter.
pub fn story(history: &[Entry], told: &[Told]) -> String {
    let mut asked = Lookup::default();
    let mut lines: Vec<(SimTime, String)> = vec![];
    for entry in history {
        if let Some((who, what)) = line(entry, &mut asked) {
            lines.push((
                entry.t,
                format!(
                    "{:>12} {who:<10} {}\n",
                    entry.t.to_string(),
                    one_line(&what, TEXT)
                ),
            ));
        }
    }
    let is_client = |party: &Party| matches!(party, Party::Client(_));
    let with_client =
        |told: &&Told| matches!(&told.to, To::Host(to) if is_client(&told.from) || is_client(to));
    lines.extend(
        told.iter()
            .filter(with_client)
            .map(|told| (told.at, trace([told]))),
    );
    // Of one moment, what is asked comes before the message that asks.
    lines.sort_by_key(|(at, _)| *at);
    lines.into_iter().map(|(_, line)| line).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_history::{ClientId, NodeId, Untyped};

    #[test]
    fn a_run_is_told_in_order_with_what_was_said_to_clients() {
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
        let sent = |at, from, to: To| Told {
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
        let told = [
            sent(1, client, To::Host(node)),
            sent(2, node, To::Disk),
            sent(5, client, To::Host(node)),
        ];
        let said = story(&history, &told);
        let words: Vec<&str> = said
            .lines()
            .map(|line| line.split_whitespace().nth(2).unwrap())
            .collect();
        assert_eq!(words, ["invoke", ">", "is", ">", "ok"], "{said}");
    }
}
