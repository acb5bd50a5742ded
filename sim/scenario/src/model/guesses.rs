//! Turns a guessed fault, event or workload into the line that was meant. A line is suggested only if it decodes.

use super::call_filter::TriggerEvent;
use crate::{
    Decoder,
    faults::{self, Family, Fault, FaultKind},
    language::{Value as _, single_entry},
    values::methods::side_and_method,
    workloads::WorkloadKind,
    yaml::{Diagnostic, Fields, Kind, Node, SourceLocation, flow, invalid},
};
use serde_yaml::Value as Yaml;
use squall_history::Event;
use squall_input::excerpt;

/// Names that users guess, and the one that Squall has for them.
struct Synonyms {
    guesses: &'static [&'static str],
    ours: &'static str,
}

/// Keys that users guess, and the keys that they may mean, the likeliest first.
struct KeySynonyms {
    guesses: &'static [&'static str],
    ours: &'static [&'static str],
}

/// Words in the name of a fault, and the word that Squall has for them. An empty one adds nothing.
const WORDS: &[Synonyms] = &[
    Synonyms {
        guesses: &[
            "packet", "packets", "network", "net", "node", "process", "link", "fault", "inject",
        ],
        ours: "",
    },
    Synonyms {
        guesses: &["messages", "msg", "rpc", "request", "response"],
        ours: "message",
    },
    Synonyms {
        guesses: &["start", "begin"],
        ours: "",
    },
    Synonyms {
        guesses: &["crash"],
        ours: "kill",
    },
    Synonyms {
        guesses: &["reboot"],
        ours: "restart",
    },
    Synonyms {
        guesses: &["freeze", "hang", "suspend"],
        ours: "pause",
    },
    Synonyms {
        guesses: &["shutdown", "terminate"],
        ours: "stop",
    },
    Synonyms {
        guesses: &["latency", "lag"],
        ours: "delay",
    },
    Synonyms {
        guesses: &["throttle"],
        ours: "bandwidth",
    },
    Synonyms {
        guesses: &["split", "netsplit", "isolate", "disconnect"],
        ours: "partition",
    },
    Synonyms {
        guesses: &["lose", "block"],
        ours: "drop",
    },
    Synonyms {
        guesses: &["repeat", "replay", "resend"],
        ours: "duplicate",
    },
    Synonyms {
        guesses: &["time"],
        ours: "clock",
    },
    Synonyms {
        guesses: &["fsync", "storage"],
        ours: "disk",
    },
    Synonyms {
        guesses: &["fill"],
        ours: "full",
    },
];

/// Verbs that name a fault only if their object is one of [`MEMBERS`] or absent, and that fault.
const MEMBER_VERBS: &[Synonyms] = &[
    Synonyms {
        guesses: &["add", "join", "new", "grow"],
        ours: "grow",
    },
    Synonyms {
        guesses: &[
            "remove",
            "delete",
            "leave",
            "evict",
            "decommission",
            "shrink",
        ],
        ours: "shrink",
    },
    Synonyms {
        guesses: &["promote"],
        ours: "promote",
    },
    Synonyms {
        guesses: &["replace", "swap"],
        ours: "replace",
    },
];

const MEMBERS: &[&str] = &[
    "member", "members", "nodes", "voter", "learner", "peer", "server", "replica", "cluster",
];

/// Whole names of faults in other tools, without separators, and Squall's names for them.
const NAMES: &[Synonyms] = &[
    Synonyms {
        guesses: &["scaleup", "scaleout"],
        ours: "grow",
    },
    Synonyms {
        guesses: &["scaledown", "scalein"],
        ours: "shrink",
    },
    Synonyms {
        guesses: &[
            "moveleader",
            "changeleader",
            "stepdown",
            "transferleadership",
            "leadershiptransfer",
        ],
        ours: "transfer-leader",
    },
];

const KEYS: &[KeySynonyms] = &[
    KeySynonyms {
        guesses: &["node", "nodes", "host", "member", "targets", "target", "on"],
        ours: &["target", "isolate", "to"],
    },
    KeySynonyms {
        guesses: &["duration", "for", "length"],
        ours: &["for", "restart_after"],
    },
    KeySynonyms {
        guesses: &["restart", "downtime", "down_for"],
        ours: &["restart_after"],
    },
    KeySynonyms {
        guesses: &[
            "message", "messages", "method", "path", "rpc", "type", "requests",
        ],
        ours: &["request"],
    },
    KeySynonyms {
        guesses: &["reply", "responses"],
        ours: &["response"],
    },
    KeySynonyms {
        guesses: &["sender", "source", "src"],
        ours: &["from"],
    },
    KeySynonyms {
        guesses: &["receiver", "destination", "dest", "dst"],
        ours: &["to"],
    },
    KeySynonyms {
        guesses: &["latency", "delay", "offset", "amount", "skew", "by"],
        ours: &["by", "latency"],
    },
    KeySynonyms {
        guesses: &["probability", "percent", "loss", "rate"],
        ours: &["rate", "limit"],
    },
    KeySynonyms {
        guesses: &["times", "limit"],
        ours: &["count"],
    },
];

/// The names of steps that end a fault in other tools.
const ENDINGS: &[&str] = &[
    "heal",
    "recover",
    "resume",
    "unpause",
    "reconnect",
    "release",
];

/// Returns the words of a fault's name, in Squall's vocabulary.
fn words(name: &str) -> Vec<&str> {
    let ours = |word| {
        WORDS
            .iter()
            .find(|synonyms| synonyms.guesses.contains(&word))
            .map_or(word, |synonyms| synonyms.ours)
    };
    name.split(['-', '_', ' '])
        .map(ours)
        .filter(|word| !word.is_empty())
        .collect()
}

/// Returns `name` in lower case, with a hyphen between the words of a name such as `addMember`.
fn separated(name: &str) -> String {
    let mut out = String::new();
    for (previous, letter) in " ".chars().chain(name.chars()).zip(name.chars()) {
        out.extend((previous.is_lowercase() && letter.is_uppercase()).then_some('-'));
        out.extend(letter.to_lowercase());
    }
    out
}

/// Returns the kinds that `name` may mean, in the order of the registry.
fn kinds_for(name: &str) -> Vec<&'static FaultKind> {
    let name = separated(name);
    let guessed = words(&name);
    let verbs = Vec::from_iter(guessed.iter().filter(|word| !MEMBERS.contains(word)));
    let by_verb = MEMBER_VERBS
        .iter()
        .find(|synonyms| matches!(verbs[..], [verb] if synonyms.guesses.contains(verb)));
    let by_name = NAMES
        .iter()
        .find(|synonyms| synonyms.guesses.contains(&&*guessed.concat()));
    if let Some(Synonyms { ours, .. }) = by_verb.or(by_name) {
        return Vec::from_iter(faults::find(ours));
    }
    let is_same = |ours: &str| {
        ours.split('-').count() == guessed.len()
            && ours.split('-').all(|word| guessed.contains(&word))
    };
    let is_meant = |kind: &&FaultKind| {
        is_same(kind.name)
            || kind.keys().nested.is_some_and(is_same)
            || (kind.name == "loss" && is_same("drop"))
    };
    faults::REGISTRY.iter().filter(is_meant).collect()
}

/// Returns `arguments` with the keys that `kind` has for them.
fn translated(kind: &FaultKind, arguments: &Node) -> Node {
    let known = kind.arguments();
    let mut node = arguments.clone();
    let has = |key: &str| known.iter().any(|field| field.name == key);
    let Kind::Map(entries) = &mut node.kind else {
        return node;
    };
    let text = |text: &str| Node::of(&text.into());
    let list = |items| Node {
        kind: Kind::List(items),
        ..arguments.clone()
    };
    if let (true, Some(from), Some(to)) = (has("cut"), arguments.get("from"), arguments.get("to")) {
        entries.retain(|(key, _)| !matches!(key.as_text(), Some("from" | "to")));
        entries.push((
            text("cut"),
            list(vec![list(vec![from.clone(), to.clone()])]),
        ));
        entries.push((text("direction"), text("from")));
    }
    for (key, _) in entries {
        let guessed = key.as_text().filter(|name| !has(name)).unwrap_or_default();
        let mut meant = KEYS
            .iter()
            .filter(|synonyms| synonyms.guesses.contains(&guessed))
            .flat_map(|synonyms| synonyms.ours);
        if let Some(ours) = meant.find(|candidate| has(candidate)) {
            *key = text(ours);
        }
    }
    node
}

/// Returns the key and the value with which a scenario writes `fault`.
pub(super) fn entry_of(fault: &dyn Fault) -> (&'static str, Yaml) {
    let keys = faults::keys(fault.kind());
    match keys.nested {
        Some(kind) => (keys.key, single_entry(kind, fault.to_yaml())),
        None => (keys.key, fault.to_yaml()),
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

/// Returns the `arguments` of the guessed fault `name`, and then copies with the required keys that
/// guesses often lack.
fn completions(name: &str, arguments: &Node) -> Vec<Node> {
    let kind = kinds_for(name).first().copied();
    let changes_members = kind.is_some_and(|kind| kind.family == Family::Membership);
    let mut arguments = arguments.clone();
    if changes_members && arguments.as_text().is_some() {
        let target =
            (!arguments.is_null()).then(|| (Node::of(&"target".into()), arguments.clone()));
        arguments.kind = Kind::Map(Vec::from_iter(target));
    }
    if kind.is_some_and(|kind| kind.name == "grow") {
        // Squall names the new node.
        if let Kind::Map(entries) = &mut arguments.kind {
            entries.retain(|(key, _)| {
                !matches!(
                    key.as_text(),
                    Some("target" | "node" | "member" | "name" | "id")
                )
            });
        }
        if separated(name).contains("learner") {
            arguments = with_defaults(&arguments, &[("learner", "true")]);
        }
    }
    let target = ("target", if changes_members { "one" } else { "all" });
    let duration = ("for", "2s");
    let rate = ("rate", "20%");
    let additions = [
        &[][..],
        &[duration],
        &[target],
        &[target, duration],
        &[target, duration, rate],
    ];
    Vec::from_iter(additions.map(|added| with_defaults(&arguments, added)))
}

/// Returns the mapping `node` with those of the `defaults` whose keys it lacks.
fn with_defaults(node: &Node, defaults: &[(&str, &str)]) -> Node {
    let mut completed = node.clone();
    if let Kind::Map(entries) = &mut completed.kind {
        let lacking = defaults.iter().filter(|(key, _)| node.get(key).is_none());
        entries
            .extend(lacking.map(|&(key, value)| (Node::of(&key.into()), Node::of(&value.into()))));
    }
    completed
}

/// Improves the last error, which is that the group of faults `group` has no known kind in `fields`.
pub(super) fn explain_group(d: &mut Decoder, group: &str, fields: &Fields<'_>) -> Option<()> {
    let (name, place) = fields.first_remaining()?;
    let arguments = fields.peek(name)?;
    let line = |d: &mut Decoder, name: &str, arguments: &Node| {
        (completions(name, arguments).iter())
            .find_map(|completed| line_to_write(d, name, completed))
    };
    let help =
        match line(d, &format!("{group}-{name}"), arguments).or_else(|| line(d, name, arguments)) {
            Some(help) => help,
            None => {
                // A fault of that name may exist outside of the group, with fewer keys.
                let known = faults::find(name)?.arguments();
                let mut reduced = arguments.clone();
                let Kind::Map(entries) = &mut reduced.kind else {
                    return None;
                };
                let is_unknown =
                    |key: &Node| known.iter().all(|field| key.as_text() != Some(field.name));
                let (key, _) = entries.iter().find(|(key, _)| is_unknown(key))?;
                let key = excerpt(key.as_text()?);
                entries.retain(|(key, _)| !is_unknown(key));
                format!(
                    "{} in place of `{group}`; it cannot select by `{key}`",
                    line(d, name, &reduced)?
                )
            }
        };
    let message = format!("`{group}` has no fault `{}`", excerpt(name));
    *d.mistakes.last_mut()? = Diagnostic::new(place, message).help(help);
    Some(())
}

/// Returns the error for an event that is written as a mapping where only a name is allowed.
pub(super) fn guessed_event(d: &mut Decoder, node: &Node) -> Option<Diagnostic> {
    let event = node.get("event")?;
    let before = d.mistakes.len();
    let is_valid = Event::read(d, event).is_some();
    d.mistakes.truncate(before);
    let help = if is_valid {
        format!("write only the name, `{}`", event.as_text()?)
    } else {
        "write only the name of an event from `squall list events`".to_string()
    };
    Some(invalid(node, "an event").help(help))
}

/// A share of reads or writes that a workload was given under an unknown key.
#[derive(Clone, Copy)]
struct Share {
    /// The index of the error at that key.
    error: usize,
    percent: u64,
}

/// Adds the `mix` to write to the errors of a workload whose `arguments` give shares of reads or writes.
pub(super) fn explain_shares(d: &mut Decoder, kind: &WorkloadKind, arguments: &Node) -> Option<()> {
    let Kind::Map(entries) = &arguments.kind else {
        return None;
    };
    let share = |verb: &str| {
        let is_share = |key: &str| {
            let suffixes = ["s", "_ratio", "_fraction", "_percent", "_share"];
            key.strip_prefix(verb)
                .is_some_and(|suffix| suffixes.contains(&suffix))
        };
        let (key, value) = entries
            .iter()
            .find(|(key, _)| key.as_text().is_some_and(is_share))?;
        let error = d
            .mistakes
            .iter()
            .position(|mistake| mistake.place == key.place)?;
        let text = value.as_text()?;
        let number: f64 = text.trim_end_matches('%').parse().ok()?;
        let is_fraction = text.contains('.') && !text.ends_with('%');
        Some(Share {
            error,
            percent: (number * if is_fraction { 100.0 } else { 1.0 }).round() as u64,
        })
    };
    let reads = share("read");
    let writes = share("write");
    let weight = |own: Option<Share>, other: Option<Share>| {
        own.map(|share| share.percent)
            .or_else(|| 100u64.checked_sub(other?.percent))
    };
    let weights = [weight(reads, writes)?, weight(writes, reads)?];
    let mut mixes = [
        ["get", "put"],
        ["read", "write"],
        ["read", "add"],
        ["read", "append"],
    ]
    .into_iter()
    .map(|verbs| {
        Yaml::Mapping(
            verbs
                .map(Yaml::from)
                .into_iter()
                .zip(weights.map(Yaml::from))
                .collect(),
        )
    });
    let mix = mixes.find(|mix| {
        let before = d.mistakes.len();
        (kind.read)(d, &Node::of(&single_entry("mix", mix.clone())));
        d.mistakes.drain(before..).next().is_none()
    })?;
    for Share { error, .. } in reads.into_iter().chain(writes) {
        d.mistakes[error].help = Some(format!("write `mix: {}`", flow(&mix)));
    }
    Some(())
}

/// Returns the error for a `when` that guesses how to wait for a message.
pub(super) fn guessed_trigger(d: &mut Decoder, when: &Node) -> Option<Diagnostic> {
    let is_send = |word: &str| matches!(word, "send" | "sends" | "sent" | "message");
    if let Some(event) = when.get("event") {
        let before = d.mistakes.len();
        let is_valid = TriggerEvent::read(d, event).is_some();
        d.mistakes.truncate(before);
        let name = event.as_text()?;
        let is_guess = words(name).into_iter().all(is_send) && !words(name).is_empty();
        if (is_valid && (name != "sent" || when.get("message").is_none())) || !is_guess {
            return None;
        }
    }
    let keys = [
        "response", "request", "sends", "send", "sent", "message", "method", "rpc",
    ];
    let named = keys
        .iter()
        .find_map(|key| Some((*key, when.get(key)?.as_text()?)));
    let (side, method) = match named {
        Some(("response", method)) => ("response", method),
        Some((_, name)) => side_and_method(name),
        None => when.get("event").map(|_| ("request", "any"))?,
    };
    let help = format!(
        "write `when: {{ event: sent, {side}: {} }}`; the sender is `target: subject`",
        excerpt(method)
    );
    let message = "a fault waits for a message with `event: sent`, and `request` or `response`";
    Some(Diagnostic::new(when.place, message).help(help))
}

/// Returns the error for the unknown fault `name`, if its meaning can be guessed.
pub(super) fn unknown_fault(
    d: &mut Decoder,
    name: &str,
    place: SourceLocation,
    arguments: &Node,
) -> Option<Diagnostic> {
    // `start_node` ends a kill, but `start_partition` begins a fault.
    let is_start = name.starts_with("start") && words(name).is_empty();
    let help = if is_start || words(name).iter().any(|word| ENDINGS.contains(word)) {
        "remove this item: a fault ends by its own `for: 2s` or `restart_after: 2s`, at its \
         `until: EVENT`, or at a step's `end: ID`"
            .to_string()
    } else if let Some(line) = completions(name, arguments)
        .iter()
        .find_map(|completed| line_to_write(d, name, completed))
    {
        line
    } else {
        let examples = Vec::from_iter(kinds_for(name).iter().map(|kind| kind.example));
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
            .find(|(key, _)| known.iter().all(|field| key.as_text() != Some(field.name)))
        && let Some(help) = line_to_write(d, kind.name, arguments)
    {
        d.mistakes.truncate(before);
        let faults::KindKeys {
            key: group,
            nested: inner,
        } = kind.keys();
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
        errors_with("at: 1s", fault)
    }

    fn errors_with(schedule: &str, fault: &str) -> String {
        let text = format!(
            "format: 1\nname: x\nduration: 9s\nworkloads: [notes: {{}}]\nfaults:\n  - {{ {schedule}, {fault} }}\n"
        );
        parse("x", &text)
            .err()
            .map_or(String::new(), |error| error.to_string())
    }

    #[test]
    fn a_guessed_trigger_gives_one_error_with_a_line_that_is_valid() {
        for (guess, selector) in [
            ("node: any, sends: VoteResponse", "response: Vote"),
            ("event: message-sent, method: Put", "request: Put"),
            ("event: sent, message: PutRequest", "request: Put"),
            ("event: send", "request: any"),
        ] {
            let line = format!("when: {{ event: sent, {selector} }}");
            let text = errors_with(&format!("when: {{ {guess} }}"), "kill: { target: n1 }");
            assert!(text.contains(&format!("write `{line}`")), "{text}");
            assert_eq!(text.matches("error:").count(), 1, "{text}");
            assert_eq!(errors_with(&line, "kill: { target: n1 }"), "");
        }
        let text = errors_with("when: { event: sent }", "kill: { target: sender }");
        assert!(text.contains("did you mean `subject`?"), "{text}");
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
                "packet_loss: { rate: 30%, for: 1s }",
                "loss: { target: all, rate: 30%, for: 1s }",
            ),
            (
                "hold: { message: Put }",
                "message: { hold: { request: Put, for: 2s } }",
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
            ("add_member: { learner: true }", "grow: { learner: true }"),
            ("add-learner: n4", "grow: { learner: true }"),
            ("addNode: {}", "grow: {}"),
            ("scale_up: { nodes: 2 }", "grow: { nodes: 2 }"),
            ("remove_member: { target: n2 }", "shrink: { target: n2 }"),
            ("decommission: n2", "shrink: { target: n2 }"),
            ("remove_node: {}", "shrink: { target: one }"),
            ("move_leader: { to: n3 }", "transfer-leader: { to: n3 }"),
            (
                "message: { lose: { request: Put, for: 1s } }",
                "message: { drop: { request: Put, for: 1s } }",
            ),
            (
                "message: { repeat: { request: Put, for: 1s } }",
                "message: { duplicate: { request: Put, for: 1s } }",
            ),
        ] {
            let text = errors(guess);
            assert!(text.contains(&format!("write `{line}`")), "{text}");
            assert_eq!(text.matches("error:").count(), 1, "{text}");
            assert_eq!(errors(line), "");
        }
        for ending in ["heal: all", "start_node: n1"] {
            assert!(errors(ending).contains("a fault ends by its own `for"));
        }
        assert!(errors("promote_learner: {}").contains("write `promote: {}`"));
        let until =
            "message: { hold: { request: Put, until: { event: leader-changed }, for: 1s } }";
        assert_eq!(errors(until), "");
        assert!(errors("start_partition: n1").contains("`partition: {"));
        assert!(errors("network_delay: 3").contains("write it like `delay: { target"));
    }
}
