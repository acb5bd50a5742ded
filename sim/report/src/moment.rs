//! Shows a run at one point in time: node states and logs, active faults, pending operations and in-flight
//! messages.

use crate::{
    bands::bands,
    names::NodeNames,
    node_log::role_name,
    plain::{flat, printable},
    replicas::{Replica, Replicas, logs_at, replay},
    trace::describe_event,
};
use serde_json::{Map, Value, json};
use squall_collections::DynSort;
use squall_history::{Entry, EntryKind, NodeId, Observation, OpId, ProbedState, SimTime};
use squall_wire::TraceEvent;
use std::{collections::BTreeMap, fmt::Write as _};

/// Returns the state of every node at time `at` in the first of `logs`, which `history` has.
fn nodes_at(history: &[Entry], logs: &[Replicas<'_>], at: SimTime) -> BTreeMap<NodeId, Replica> {
    let (mut nodes, states) = (BTreeMap::new(), logs[0].states_at(at));
    for entry in history {
        if let EntryKind::Node { node, .. } = &entry.what {
            let state = || states.get(node).copied().cloned().unwrap_or_default();
            nodes.entry(*node).or_insert_with(state);
        }
    }
    nodes
}

fn is_up(node: &Replica) -> bool {
    node.boot > 0 && !node.is_down
}

/// Formats the state of every node at time `at` as a table. A column is omitted if no node has
/// reported a value for it.
pub(crate) fn node_table(history: &[Entry], at: SimTime, names: &NodeNames) -> String {
    const MISSING: &str = "-";
    let header = [
        "node",
        "",
        "role",
        "term",
        "last index",
        "committed",
        "applied",
    ];
    let mut rows = Vec::new();
    let number = |n: Option<u64>| n.map_or(MISSING.to_string(), |n| n.to_string());
    for (id, node) in nodes_at(history, &replay(history), at) {
        let up = match (is_up(&node), node.boot) {
            (true, n) => format!("up, boot {n}"),
            (false, 0) => "not started yet".to_string(),
            (false, _) => "down".to_string(),
        };
        let role = node.role.map_or(MISSING, role_name);
        let [term, last, committed, applied] =
            [node.term, node.last(), node.committed, node.applied].map(number);
        rows.push([
            names.label(id),
            up,
            role.to_string(),
            term,
            last,
            committed,
            applied,
        ]);
    }
    let mut table = tabled::builder::Builder::default();
    for (index, title) in header.into_iter().enumerate() {
        let cells = || rows.iter().map(|row| row[index].as_str());
        if cells().any(|cell| cell != MISSING) {
            table.push_column(std::iter::once(title).chain(cells()));
        }
    }
    table
        .build()
        .with(tabled::settings::Style::blank())
        .to_string()
}

/// The state of a run at one point in time. It can be rendered as text or as JSON.
#[derive(Clone, Copy, Debug)]
pub struct Moment<'r> {
    /// The point in time.
    pub at: SimTime,
    /// The run's history up to the time `at`.
    pub history: &'r [Entry],
    /// The internal state of all nodes and the messages in flight at the time `at`, or `None` if
    /// they were not captured.
    pub inside: Option<(&'r ProbedState, &'r [TraceEvent])>,
}

/// The maximum number of in-flight messages in the text output.
const IN_FLIGHT_MAX: usize = 30;

impl Moment<'_> {
    /// Returns the pending operations, each as (client, request, invocation time).
    fn pending_ops(&self) -> BTreeMap<OpId, (String, String, SimTime)> {
        let mut open = BTreeMap::new();
        for entry in self.history {
            match &entry.what {
                EntryKind::Invoke {
                    client,
                    op,
                    ask: request,
                } => _ = open.insert(*op, (client.to_string(), request.to_string(), entry.t)),
                EntryKind::Ok { op, .. }
                | EntryKind::Fail { op, .. }
                | EntryKind::Info { op, .. } => _ = open.remove(op),
                _ => {}
            }
        }
        open
    }

    /// Returns the internal state of the service on each node, as JSON. If a running node has
    /// reported a state of its own, the latest such report is included under the key `said`.
    fn services(&self) -> BTreeMap<NodeId, Value> {
        let mut states = BTreeMap::new();
        for entry in self.history {
            match &entry.what {
                EntryKind::Node {
                    node,
                    saw: Observation::State { state },
                } => _ = states.insert(*node, json!({ "said": state })),
                EntryKind::Node {
                    node,
                    saw: Observation::Stopped,
                } => _ = states.remove(node),
                _ => {}
            }
        }
        for (node, probed) in self
            .inside
            .iter()
            .flat_map(|(holdings, _)| &holdings.services)
        {
            let state = states
                .remove(node)
                .and_then(|states| states.get("said").cloned());
            let mut probed = probed.clone();
            if let (Some(state), Value::Object(probed)) = (state, &mut probed) {
                probed.insert("said".to_string(), state);
            }
            states.insert(*node, probed);
        }
        states
    }

    /// Returns the state as JSON. Times are in virtual nanoseconds.
    pub fn json(&self) -> Value {
        let services = self.services();
        let node = |(id, node): (NodeId, Replica)| {
            let not_durable = self
                .inside
                .map(|(probed, _)| probed.not_durable.get(&id).cloned().unwrap_or_default());
            let object = json!({
                "up": is_up(&node),
                "starts": node.boot,
                "role": node.role.map(role_name),
                "term": node.term,
                "log_ends": node.last(),
                "committed": node.committed, "applied": node.applied, "holds": services.get(&id),
                "not_durable": not_durable,
            });
            (id.to_string(), object)
        };
        let nodes: Map<String, Value> = nodes_at(self.history, &replay(self.history), self.at)
            .into_iter()
            .map(node)
            .collect();
        let faults = bands(self.history, self.at, self.at);
        let faults: Vec<Value> = faults
            .iter()
            .map(|(id, what, from, _)| json!({ "fault": id, "what": what, "since_ns": from.0 }))
            .collect();
        let open = self.pending_ops().into_iter();
        let open: Vec<Value> =
            open.map(|(op, (client, request, since))| {
json!({ "op": op.0, "client": client, "ask": request, "since_ns": since.0 })
}).collect();
        let message_json = |event: &TraceEvent| {
            json!({
                "from": event.from.to_string(),
                "to": event.to.to_string(),
                "sent_ns": event.at.0,
                "about": event.about,
                "text": event.text,
            })
        };
        let on_the_wire: Option<Vec<Value>> = self
            .inside
            .map(|(_, trace)| trace.iter().map(message_json).collect());
        json!({
            "at_ns": self.at.0,
            "nodes": nodes,
            "faults": faults,
            "open": open,
            "on_the_wire": on_the_wire,
        })
    }
}

/// Appends a formatted line to a string.
macro_rules! line {
    ($out:expr, $($text:tt)*) => {
        writeln!($out, $($text)*).expect("writing to a String cannot fail")
    };
}

/// Formats the state as text for a terminal.
impl std::fmt::Display for Moment<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let mut out = format!(
            "at {}\n\n{}\n\n",
            self.at,
            node_table(self.history, self.at, &NodeNames::default())
        );
        out += &logs_at(&replay(self.history), self.at);
        write_service_states(&self.services(), &mut out);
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
        let open = self.pending_ops();
        line!(out, "open operations: {}", none(open.is_empty()));
        open.iter().for_each(|(op, (client, request, since))| {
            line!(out, "  {op} {client} {}, since {since}", flat(request))
        });
        if let Some((_, trace)) = self.inside {
            line!(out, "on the wire: {}", none(trace.is_empty()));
            let earlier = trace.len().saturating_sub(IN_FLIGHT_MAX);
            if earlier > 0 {
                line!(out, "  ({earlier} earlier messages omitted)");
            }
            trace[earlier..].iter().for_each(|trace| {
                line!(
                    out,
                    "  {}, sent at {}",
                    describe_event(trace).replace("never arrives: ", ""),
                    trace.at
                )
            });
        }
        f.write_str(&printable(&out))
    }
}

/// Flattens a JSON value into a map from paths to text. A value without nested collections becomes
/// one entry.
fn flatten(path: &str, value: &Value, out: &mut BTreeMap<String, String>) {
    let has_parts = |value: &Value| value.is_object() || value.is_array();
    let words = |value: &Value| {
        if let Value::String(text) = value {
            text.clone()
        } else {
            value.to_string()
        }
    };
    match value {
        Value::Object(parts) if path.is_empty() || parts.values().any(has_parts) => {
            parts
                .iter()
                .for_each(|(name, part)| flatten(&format!("{path} {name}"), part, out));
        }
        Value::Object(parts) => {
            let parts: Vec<String> = parts
                .iter()
                .map(|(name, part)| format!("{name} {}", words(part)))
                .collect();
            out.insert(
                path.to_string(),
                if parts.is_empty() {
                    "none".to_string()
                } else {
                    parts.join(", ")
                },
            );
        }
        Value::Array(parts) if !parts.iter().any(has_parts) => {
            out.insert(
                path.to_string(),
                parts.iter().map(words).collect::<Vec<_>>().join(", "),
            );
        }
        value => _ = out.insert(path.to_string(), words(value)),
    }
}

/// Writes the service state that most nodes share in full, and then how each other node's state
/// differs from it.
fn write_service_states(services: &BTreeMap<NodeId, Value>, out: &mut String) {
    let mut groups: Vec<(BTreeMap<String, String>, Vec<String>)> = vec![];
    for (node, probed) in services {
        let mut lines = BTreeMap::new();
        // Give a bare value a label.
        let whole = if probed.is_object() {
            probed.clone()
        } else {
            json!({ "state": probed })
        };
        flatten("", &whole, &mut lines);
        match groups.iter_mut().find(|(known, _)| *known == lines) {
            Some((_, nodes)) => nodes.push(node.to_string()),
            None => groups.push((lines, vec![node.to_string()])),
        }
    }
    // The sort is stable, so ties go to the group with the lowest node id.
    groups.dyn_sort_by_key(|(_, nodes)| std::cmp::Reverse(nodes.len()));
    let Some((most, _)) = groups.first().cloned() else {
        return;
    };
    for (i, (lines, nodes)) in groups.iter().enumerate() {
        let (actor, verb) = (
            nodes.join(", "),
            if nodes.len() == 1 { "holds" } else { "hold" },
        );
        line!(
            out,
            "{actor} {verb}{}",
            if i == 0 { ":" } else { " the same, except:" }
        );
        let differs = |(path, text): &(&String, &String)| i == 0 || most.get(*path) != Some(*text);
        lines
            .iter()
            .filter(differs)
            .for_each(|(path, text)| line!(out, " {}: {}", flat(path), flat(text)));
        most.keys()
            .filter(|path| !lines.contains_key(*path))
            .for_each(|path| line!(out, " {}: absent", flat(path)));
    }
    out.push('\n');
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shows_common_state_once_and_then_differences() {
        let probed = |value: &str, more: bool| {
            let mut keys = json!({ "a": { "value": value, "version": 3 } });
            if more {
                keys["b"] = json!({ "value": "x\u{1b}", "version": 1 });
            }
            json!({ "applied": 7, "keys": keys, "waits": ["c1", "c2"] })
        };
        let services = [
            (1, probed("old", false)),
            (2, probed("new", true)),
            (3, probed("new", true)),
        ];
        let mut out = String::new();
        write_service_states(
            &services
                .into_iter()
                .map(|(id, probed)| (NodeId(id), probed))
                .collect(),
            &mut out,
        );
        let expected = "n2, n3 hold:\n  applied: 7\n  keys a: value new, version 3\n  keys b: \
                        value x\u{fffd}, version 1\n  waits: c1, c2\n\
                        n1 holds the same, except:\n  keys a: value old, version 3\n  keys b: \
                        absent\n\n";
        assert_eq!(out, expected);
    }
}
