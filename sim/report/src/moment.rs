//! A run at one moment: what its nodes are and hold, which faults are in force, which operations are open, what is on the wire.

use crate::{
    bands::bands,
    node_log::role_word,
    plain::{flat, printable},
    trace::in_short,
};
use serde_json::{Map, Value, json};
use squall_history::{Entry, EntryKind, Holdings, NodeId, Observation, OpId, Role, SimTime};
use squall_wire::Told;
use std::{collections::BTreeMap, fmt::Write as _};

#[derive(Default)]
struct Node {
    up: bool,
    incarnation: u32,
    term: Option<u64>,
    role: Option<Role>,
    last: Option<u64>,
    committed: Option<u64>,
    applied: Option<u64>,
}

/// Every node of the run at a moment: of one that is down, the last that it told.
fn nodes_at(history: &[Entry], at: SimTime) -> BTreeMap<NodeId, Node> {
    let mut nodes: BTreeMap<NodeId, Node> = BTreeMap::new();
    for entry in history {
        if let EntryKind::Node { node, saw } = &entry.what {
            let state = nodes.entry(*node).or_default();
            if entry.t <= at {
                follow(state, saw);
            }
        }
    }
    nodes
}

/// The same as a table.
pub(crate) fn node_table(history: &[Entry], at: SimTime) -> String {
    let mut table = tabled::builder::Builder::default();
    table.push_record([
        "node",
        "",
        "role",
        "term",
        "log ends",
        "committed",
        "applied",
    ]);
    let number = |n: Option<u64>| n.map_or("-".to_string(), |n| n.to_string());
    for (id, node) in nodes_at(history, at) {
        let up = match (node.up, node.incarnation) {
            (true, n) => format!("up, start {n}"),
            (false, 0) => "not started yet".to_string(),
            (false, _) => "down".to_string(),
        };
        let role = node.role.map_or("-", role_word);
        let [term, last, committed, applied] =
            [node.term, node.last, node.committed, node.applied].map(number);
        table.push_record([
            id.to_string(),
            up,
            role.to_string(),
            term,
            last,
            committed,
            applied,
        ]);
    }
    table
        .build()
        .with(tabled::settings::Style::blank())
        .to_string()
}

/// A run at a moment.
#[derive(Clone, Copy, Debug)]
pub struct Moment<'r> {
    /// Which one.
    pub at: SimTime,
    /// What was seen until then.
    pub history: &'r [Entry],
    /// What the nodes hold, and the messages that were sent and have not arrived; `None`: nobody looked.
    pub inside: Option<(&'r Holdings, &'r [Told])>,
}

/// So many messages that are on their way are shown to people.
const WIRE_MAX: usize = 30;

impl Moment<'_> {
    /// The operations that nobody has answered: each with its client, what was asked, and since when it waits.
    fn open(&self) -> BTreeMap<OpId, (String, String, SimTime)> {
        let mut open = BTreeMap::new();
        for entry in self.history {
            match &entry.what {
                EntryKind::Invoke { client, op, ask } => {
                    _ = open.insert(*op, (client.to_string(), ask.to_string(), entry.t))
                }
                EntryKind::Ok { op, .. }
                | EntryKind::Fail { op, .. }
                | EntryKind::Info { op, .. } => _ = open.remove(op),
                _ => {}
            }
        }
        open
    }

    /// What each service holds; of one that cannot be asked, what it last said that it is.
    fn services(&self) -> BTreeMap<NodeId, Value> {
        let mut said = BTreeMap::new();
        for entry in self.history {
            match &entry.what {
                EntryKind::Node {
                    node,
                    saw: Observation::State { state },
                } => _ = said.insert(*node, json!({ "said": state })),
                EntryKind::Node {
                    node,
                    saw: Observation::Stopped,
                } => _ = said.remove(node),
                _ => {}
            }
        }
        for (node, holds) in self
            .inside
            .iter()
            .flat_map(|(holdings, _)| &holdings.services)
        {
            let state = said.remove(node).and_then(|said| said.get("said").cloned());
            let mut holds = holds.clone();
            if let (Some(state), Value::Object(holds)) = (state, &mut holds) {
                holds.insert("said".to_string(), state);
            }
            said.insert(*node, holds);
        }
        said
    }

    /// For programs: times are virtual nanoseconds.
    pub fn json(&self) -> Value {
        let services = self.services();
        let node = |(id, node): (NodeId, Node)| {
            let is = json!({
                "up": node.up, "starts": node.incarnation, "role": node.role.map(role_word), "term": node.term, "log_ends": node.last,
                "committed": node.committed, "applied": node.applied, "holds": services.get(&id),
                "not_durable": self.inside.map(|(holdings, _)| holdings.not_durable.get(&id).cloned().unwrap_or_default()),
            });
            (id.to_string(), is)
        };
        let nodes: Map<String, Value> = nodes_at(self.history, self.at)
            .into_iter()
            .map(node)
            .collect();
        let faults = bands(self.history, self.at, self.at);
        let faults: Vec<Value> = faults
            .iter()
            .map(|(id, what, from, _)| json!({ "fault": id, "what": what, "since_ns": from.0 }))
            .collect();
        let open = self.open().into_iter();
        let open: Vec<Value> =
            open.map(|(op, (client, ask, since))| json!({ "op": op.0, "client": client, "ask": ask, "since_ns": since.0 })).collect();
        let travels = |told: &Told| json!({ "from": told.from.to_string(), "to": told.to.to_string(), "sent_ns": told.at.0, "about": told.about, "text": told.text });
        let on_the_wire: Option<Vec<Value>> = self
            .inside
            .map(|(_, told)| told.iter().map(travels).collect());
        json!({ "at_ns": self.at.0, "nodes": nodes, "faults": faults, "open": open, "on_the_wire": on_the_wire })
    }
}

/// Writes lines to a string.
macro_rules! line {
    ($out:expr, $($text:tt)*) => { writeln!($out, $($text)*).expect("a String takes whatever is written") };
}

/// For people.
impl std::fmt::Display for Moment<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let mut out = format!(
            "at {}\n\n{}\n\n",
            self.at,
            node_table(self.history, self.at)
        );
        holdings(&self.services(), &mut out);
        for (node, files) in self
            .inside
            .iter()
            .flat_map(|(holdings, _)| &holdings.not_durable)
        {
            let named = files.iter().map(|(name, bytes)| {
                if *bytes == 0 {
                    format!("{name} (directory entry)")
                } else {
                    format!("{name} ({bytes} bytes)")
                }
            });
            line!(
                out,
                "not durable on {node}: {}",
                flat(&named.collect::<Vec<_>>().join(", "))
            );
        }
        let none = |is_empty| if is_empty { "none" } else { "" };
        let faults = bands(self.history, self.at, self.at);
        line!(out, "active faults: {}", none(faults.is_empty()));
        faults.iter().for_each(|(fault, text, from, _)| {
            line!(out, "  {}: {} (since {from})", flat(fault), flat(text))
        });
        let open = self.open();
        line!(out, "open operations: {}", none(open.is_empty()));
        open.iter().for_each(|(op, (client, ask, since))| {
            line!(out, "  {op} {client} {}, since {since}", flat(ask))
        });
        if let Some((_, told)) = self.inside {
            line!(out, "on the wire: {}", none(told.is_empty()));
            let earlier = told.len().saturating_sub(WIRE_MAX);
            if earlier > 0 {
                line!(out, "  ({earlier} earlier messages omitted)");
            }
            told[earlier..].iter().for_each(|told| {
                line!(
                    out,
                    "  {}, sent at {}",
                    in_short(told).replace("never arrives: ", ""),
                    told.at
                )
            });
        }
        f.write_str(&printable(&out))
    }
}

/// A value as lines: where each stands, and what it is. What has no parts with parts stands on one line.
fn outline(place: &str, value: &Value, out: &mut BTreeMap<String, String>) {
    let has_parts = |value: &Value| value.is_object() || value.is_array();
    let words = |value: &Value| {
        if let Value::String(text) = value {
            text.clone()
        } else {
            value.to_string()
        }
    };
    match value {
        Value::Object(parts) if place.is_empty() || parts.values().any(has_parts) => {
            parts
                .iter()
                .for_each(|(name, part)| outline(&format!("{place} {name}"), part, out));
        }
        Value::Object(parts) => {
            let parts: Vec<String> = parts
                .iter()
                .map(|(name, part)| format!("{name} {}", words(part)))
                .collect();
            out.insert(
                place.to_string(),
                if parts.is_empty() {
                    "none".to_string()
                } else {
                    parts.join(", ")
                },
            );
        }
        Value::Array(parts) if !parts.iter().any(has_parts) => {
            out.insert(
                place.to_string(),
                parts.iter().map(words).collect::<Vec<_>>().join(", "),
            );
        }
        value => _ = out.insert(place.to_string(), words(value)),
    }
}

/// What most services hold, in whole; and where others differ.
fn holdings(services: &BTreeMap<NodeId, Value>, out: &mut String) {
    let mut alike: Vec<(BTreeMap<String, String>, Vec<String>)> = vec![];
    for (node, holds) in services {
        let mut lines = BTreeMap::new();
        // What is no object is one thing, without a name.
        let whole = if holds.is_object() {
            holds.clone()
        } else {
            json!({ "it": holds })
        };
        outline("", &whole, &mut lines);
        match alike.iter_mut().find(|(known, _)| *known == lines) {
            Some((_, nodes)) => nodes.push(node.to_string()),
            None => alike.push((lines, vec![node.to_string()])),
        }
    }
    // Of as many nodes, those that come first.
    alike.sort_by_key(|(_, nodes)| std::cmp::Reverse(nodes.len()));
    let Some((most, _)) = alike.first().cloned() else {
        return;
    };
    for (i, (lines, nodes)) in alike.iter().enumerate() {
        let (who, verb) = (
            nodes.join(", "),
            if nodes.len() == 1 { "holds" } else { "hold" },
        );
        line!(
            out,
            "{who} {verb}{}",
            if i == 0 { ":" } else { " the same, except:" }
        );
        let differs =
            |(place, text): &(&String, &String)| i == 0 || most.get(*place) != Some(*text);
        lines
            .iter()
            .filter(differs)
            .for_each(|(place, text)| line!(out, " {}: {}", flat(place), flat(text)));
        most.keys()
            .filter(|place| !lines.contains_key(*place))
            .for_each(|place| line!(out, " {}: absent", flat(place)));
    }
    out.push('\n');
}

fn follow(node: &mut Node, saw: &Observation) {
    match saw {
        Observation::Booted { incarnation, .. } => {
            *node = Node {
                up: true,
                incarnation: *incarnation,
                ..Default::default()
            }
        }
        Observation::Stopped => (node.up, node.role) = (false, None),
        Observation::Role { term, role, .. } => (node.term, node.role) = (Some(*term), Some(*role)),
        Observation::Vote { term, .. } => node.term = node.term.max(Some(*term)),
        Observation::Append { entries } => {
            node.last = entries.last().map(|mark| mark.0).or(node.last)
        }
        Observation::Truncate { after } => node.last = *after,
        Observation::Purge { upto, .. } => node.last = node.last.max(Some(*upto)),
        Observation::Commit { index, .. } => node.committed = Some(*index),
        Observation::Apply { first, state } => {
            node.applied = Some(first + (state.len() as u64).max(1) - 1)
        }
        Observation::SnapshotInstalled { index, .. } | Observation::Restored { index, .. } => {
            node.applied = Some(*index);
            (node.last, node.committed) = (
                node.last.max(Some(*index)),
                node.committed.max(Some(*index)),
            );
        }
        Observation::Refused { .. }
        | Observation::Lost { .. }
        | Observation::Panicked { .. }
        | Observation::SnapshotBuilt { .. }
        | Observation::Members { .. }
        | Observation::Synced { .. }
        | Observation::Forgot { .. }
        | Observation::Membership { .. }
        | Observation::ClockBound { .. }
        | Observation::Failpoint { .. }
        | Observation::Disk { .. }
        | Observation::Reached { .. }
        | Observation::State { .. }
        | Observation::Group { .. }
        | Observation::Shard { .. }
        | Observation::Final { .. } => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_most_nodes_hold_is_shown_once_and_where_another_differs() {
        let holds = |value: &str, more: bool| {
            let mut keys = json!({ "a": { "value": value, "version": 3 } });
            if more {
                keys["b"] = json!({ "value": "x\u{1b}", "version": 1 });
            }
            json!({ "applied": 7, "keys": keys, "waits": ["c1", "c2"] })
        };
        let services = [
            (1, holds("old", false)),
            (2, holds("new", true)),
            (3, holds("new", true)),
        ];
        let mut out = String::new();
        holdings(
            &services
                .into_iter()
                .map(|(id, holds)| (NodeId(id), holds))
                .collect(),
            &mut out,
        );
        let expected = "n2, n3 hold:\n  applied: 7\n  keys a: value new, version 3\n  keys b: value x\u{fffd}, version 1\n  waits: c1, c2\n\
                        n1 holds the same, except:\n  keys a: value old, version 3\n  keys b: absent\n\n";
        assert_eq!(out, expected);
    }
}
