//! Turns a guessed fault into the line that was meant. A line is suggested only if it decodes.

use crate::{
    Decoder,
    faults::{self, Fault, FaultKind},
    language::single_entry,
    yaml::{Diagnostic, Kind, Node, SourceLocation, flow},
};
use serde_yaml::Value as Yaml;
use squall_input::excerpt;

/// Words in the name of a fault, and the word that Squall has for them. An empty one adds nothing.
const WORDS: &[(&[&str], &str)] = &[
    (
        &[
            "packet", "packets", "network", "net", "node", "process", "link", "fault", "inject",
        ],
        "",
    ),
    (
        &["messages", "msg", "rpc", "request", "response"],
        "message",
    ),
    (&["crash"], "kill"),
    (&["reboot"], "restart"),
    (&["freeze", "hang", "suspend"], "pause"),
    (&["shutdown", "terminate"], "stop"),
    (&["latency", "lag"], "delay"),
    (&["throttle"], "bandwidth"),
    (&["split", "netsplit", "isolate", "disconnect"], "partition"),
    (&["lose", "block"], "drop"),
    (&["time"], "clock"),
    (&["fsync", "storage"], "disk"),
    (&["fill"], "full"),
];

/// Keys that users guess, and the keys that they may mean, the likeliest first.
const KEYS: &[(&[&str], &[&str])] = &[
    (
        &["node", "nodes", "host", "targets", "target", "on"],
        &["target", "isolate", "to"],
    ),
    (&["duration", "for", "length"], &["for", "restart_after"]),
    (&["restart", "downtime", "down_for"], &["restart_after"]),
    (
        &[
            "message", "messages", "method", "path", "rpc", "type", "requests",
        ],
        &["request"],
    ),
    (&["reply", "responses"], &["response"]),
    (&["sender", "source", "src"], &["from"]),
    (&["receiver", "destination", "dest", "dst"], &["to"]),
    (
        &["latency", "delay", "offset", "amount", "skew", "by"],
        &["by", "latency"],
    ),
    (
        &["probability", "percent", "loss", "rate"],
        &["rate", "limit"],
    ),
    (&["times", "limit"], &["count"]),
];

/// The names of steps that end a fault in other tools.
const ENDINGS: &[&str] = &[
    "heal",
    "recover",
    "resume",
    "unpause",
    "reconnect",
    "release",
    "start",
];

/// Returns the words of a fault's name, in Squall's vocabulary.
fn words(name: &str) -> Vec<&str> {
    let ours = |word| {
        WORDS
            .iter()
            .find(|it| it.0.contains(&word))
            .map_or(word, |it| it.1)
    };
    name.split(['-', '_', ' '])
        .map(ours)
        .filter(|it| !it.is_empty())
        .collect()
}

/// Returns the kinds that `name` may mean, in the order of the registry.
fn kinds_for(name: &str) -> Vec<&'static FaultKind> {
    let name = name.to_lowercase();
    let guessed = words(&name);
    let is_same = |ours: &str| {
        ours.split('-').count() == guessed.len() && ours.split('-').all(|it| guessed.contains(&it))
    };
    let is_meant = |kind: &&FaultKind| {
        is_same(kind.name)
            || kind.keys().1.is_some_and(is_same)
            || (kind.name == "loss" && is_same("drop"))
    };
    faults::REGISTRY.iter().filter(is_meant).collect()
}

/// Returns `arguments` with the keys that `kind` has for them.
fn translated(kind: &FaultKind, arguments: &Node) -> Node {
    let (known, mut node) = (kind.arguments(), arguments.clone());
    let has = |key: &str| known.iter().any(|it| it.name == key);
    let Kind::Map(entries) = &mut node.kind else {
        return node;
    };
    let text = |text: &str| Node::of(&text.into());
    let list = |items| Node {
        kind: Kind::List(items),
        ..arguments.clone()
    };
    if let (true, Some(from), Some(to)) = (has("cut"), arguments.get("from"), arguments.get("to")) {
        entries.retain(|it| !matches!(it.0.as_text(), Some("from" | "to")));
        entries.push((
            text("cut"),
            list(vec![list(vec![from.clone(), to.clone()])]),
        ));
        entries.push((text("direction"), text("from")));
    }
    for (key, _) in entries {
        let guessed = key.as_text().filter(|it| !has(it)).unwrap_or_default();
        let mut meant = KEYS
            .iter()
            .filter(|it| it.0.contains(&guessed))
            .flat_map(|it| it.1);
        if let Some(ours) = meant.find(|it| has(it)) {
            *key = text(ours);
        }
    }
    node
}

/// Returns the key and the value with which a scenario writes `fault`.
pub(super) fn entry_of(fault: &dyn Fault) -> (&'static str, Yaml) {
    match faults::keys(fault.kind()) {
        (group, Some(kind)) => (group, single_entry(kind, fault.to_yaml())),
        (kind, None) => (kind, fault.to_yaml()),
    }
}

/// Returns the help for the fault `name` with these `arguments`, if a translation of them decodes.
fn line_to_write(d: &mut Decoder, name: &str, arguments: &Node) -> Option<String> {
    kinds_for(name).into_iter().find_map(|kind| {
        let before = d.mistakes.len();
        let fault = (kind.read)(d, &translated(kind, arguments));
        let is_valid = d.mistakes.drain(before..).next().is_none();
        let (key, value) = entry_of(&*fault.filter(|_| is_valid)?);
        Some(format!("write `{key}: {}`", flow(&value)))
    })
}

/// Returns the error for the unknown fault `name`, if its meaning can be guessed.
pub(super) fn unknown_fault(
    d: &mut Decoder,
    (name, place): (&str, SourceLocation),
    arguments: &Node,
) -> Option<Diagnostic> {
    let help = if words(name).iter().any(|it| ENDINGS.contains(it)) {
        "remove this item: a fault ends by its own `for: 2s` or `restart_after: 2s`, and all \
         faults end after `duration`"
            .to_string()
    } else if let Some(line) = line_to_write(d, name, arguments) {
        line
    } else {
        let examples = Vec::from_iter(kinds_for(name).iter().map(|it| it.example));
        examples.first()?;
        format!("write it like `{}`", examples.join("` or `"))
    };
    Some(Diagnostic::new(place, format!("there is no fault `{}`", excerpt(name))).help(help))
}

/// Decodes the arguments of a known kind. Guessed keys give one error, with the line to write.
pub(super) fn read_arguments(
    d: &mut Decoder,
    kind: &FaultKind,
    arguments: &Node,
) -> Option<Box<dyn Fault>> {
    let before = d.mistakes.len();
    let fault = (kind.read)(d, arguments);
    if let Kind::Map(entries) = &arguments.kind
        && d.mistakes.len() > before
        && let known = kind.arguments()
        && let Some((key, _)) = entries
            .iter()
            .find(|(key, _)| known.iter().all(|it| key.as_text() != Some(it.name)))
        && let Some(help) = line_to_write(d, kind.name, arguments)
    {
        d.mistakes.truncate(before);
        let (group, inner) = kind.keys();
        let message = format!(
            "`{}` has no key `{}`",
            inner.unwrap_or(group),
            excerpt(key.as_text()?)
        );
        return d.error(Diagnostic::new(key.place, message).help(help));
    }
    fault
}

#[cfg(test)]
mod tests {
    use crate::testing::parse;

    fn errors(fault: &str) -> String {
        let text = format!(
            "format: 1\nname: x\nduration: 9s\nworkloads: [notes: {{}}]\nfaults:\n  - {{ at: 1s, {fault} }}\n"
        );
        parse("x", &text)
            .err()
            .map_or(String::new(), |it| it.to_string())
    }

    #[test]
    fn a_guess_gives_one_error_with_a_line_that_is_valid() {
        for (guess, line) in [
            (
                "kill: { node: leader, restart_after: 1s }",
                "kill: { target: leader, restart_after: 1s }",
            ),
            (
                "crash: { host: n1, duration: 1s }",
                "kill: { target: n1, restart_after: 1s }",
            ),
            (
                "partition: { from: leader, to: followers, for: 1s }",
                "partition: { cut: [[leader, followers]], direction: from, for: 1s }",
            ),
            (
                "packet_loss: { target: all, rate: 20%, for: 1s }",
                "loss: { target: all, rate: 20%, for: 1s }",
            ),
            (
                "clock_skew: { target: n2, by: 2s, for: 1s }",
                "clock: { skew: { target: n2, by: 2s, for: 1s } }",
            ),
            (
                "slow-disk: { node: n2, delay: 2s, for: 1s }",
                "disk: { slow: { target: n2, latency: 2s, for: 1s } }",
            ),
            (
                "drop: { message: Put, to: n2, for: 1s }",
                "message: { drop: { request: Put, to: n2, for: 1s } }",
            ),
            (
                "delay: { method: Put, by: 2s, for: 1s }",
                "message: { delay: { request: Put, for: 1s, by: 2s } }",
            ),
        ] {
            let text = errors(guess);
            assert!(text.contains(&format!("write `{line}`")), "{text}");
            assert_eq!(text.matches("error:").count(), 1, "{text}");
            assert_eq!(errors(line), "");
        }
        assert!(errors("heal: all").contains("a fault ends by its own `for"));
        assert!(errors("network_delay: 3").contains("write it like `delay: { target"));
    }
}
