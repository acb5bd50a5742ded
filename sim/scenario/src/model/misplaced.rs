//! Finds the keys that are valid at another level, such as `as` among the arguments of a fault.
//!
//! A rejected key is moved to each nearby mapping in turn, and the document is decoded again. So this
//! module needs no list of keys, and suggests only what decodes.

use crate::yaml::{Diagnostic, Kind, Node, SourceLocation, flow};
use squall_collections::DynSort;

/// The most bytes that all attempts for one document may decode.
const BYTES_MAX: usize = 1 << 20;

/// The length above which a help text has only the moved entry, and not its whole item.
const LINE_MAX: usize = 200;

/// The mappings that a key may belong to although the document omits them.
const SECTIONS: &[&[&str]] = &[
    &["cluster"],
    &["clients"],
    &["cluster", "network"],
    &["cluster", "disk"],
];

#[derive(Clone, Copy, PartialEq)]
enum Step<'t> {
    Key(&'t str),
    Item(usize),
}

/// The way from the root of a document to a node.
type Path<'t> = Vec<Step<'t>>;

/// Calls `visit` with `node`, which is at `path`, and with each node within it.
fn walk<'t>(node: &'t Node, path: &mut Path<'t>, visit: &mut dyn FnMut(&Path<'t>, &'t Node)) {
    visit(path, node);
    let mut enter = |step, child| {
        path.push(step);
        walk(child, path, visit);
        path.pop();
    };
    match &node.kind {
        Kind::Scalar(_) => {}
        Kind::List(items) => (0..)
            .zip(items)
            .for_each(|(index, item)| enter(Step::Item(index), item)),
        Kind::Map(entries) => {
            for (key, value) in entries {
                enter(Step::Key(key.as_text().unwrap_or_default()), value);
            }
        }
    }
}

/// Returns the node at `path`, and creates the mappings that are missing on the way.
fn reach<'n>(mut node: &'n mut Node, path: &[Step<'_>]) -> Option<&'n mut Node> {
    for step in path {
        node = match (step, &mut node.kind) {
            (Step::Item(index), Kind::List(items)) => items.get_mut(*index)?,
            (Step::Key(key), Kind::Map(entries)) => {
                let found = entries
                    .iter()
                    .position(|(name, _)| name.as_text() == Some(key));
                let index = found.unwrap_or(entries.len());
                if found.is_none() {
                    let empty = serde_yaml::Mapping::new().into();
                    entries.push((Node::of(&(*key).into()), Node::of(&empty)));
                }
                &mut entries[index].1
            }
            _ => return None,
        };
    }
    Some(node)
}

/// Returns the path of the innermost list item that `path` leads through, or else the empty path.
fn item_of<'p, 't>(path: &'p [Step<'t>]) -> &'p [Step<'t>] {
    let last = path.iter().rposition(|step| matches!(step, Step::Item(_)));
    &path[..last.map_or(0, |index| index + 1)]
}

/// Returns the mappings to which a key of the mapping at `from` may belong, the nearest first.
fn destinations<'t>(mappings: &[(Path<'t>, &Node)], from: &Path<'t>) -> Vec<Path<'t>> {
    let is_nearby = |path: &&Path<'t>| item_of(path) == item_of(from);
    let mut all = Vec::from_iter(
        mappings
            .iter()
            .map(|(path, _)| path)
            .filter(is_nearby)
            .cloned(),
    );
    if item_of(from).is_empty() || from.first() == Some(&Step::Key("workloads")) {
        let sections = SECTIONS
            .iter()
            .map(|keys| Vec::from_iter(keys.iter().copied().map(Step::Key)));
        let is_allowed =
            |path: &Path<'_>| item_of(from).is_empty() || path[0] == Step::Key("clients");
        all.extend(Vec::from_iter(
            sections.filter(|section| is_allowed(section) && !all.contains(section)),
        ));
    }
    all.retain(|path| path != from);
    all.dyn_sort_by_key(|path| {
        let common = path.iter().zip(from).take_while(|(a, b)| a == b).count();
        (path.len() + from.len() - 2 * common, path.len())
    });
    all
}

/// Returns `tree` with the entry of `key` moved from one mapping to another, under the key `name`.
fn moved(tree: &Node, key: &Node, name: &str, from: &Path<'_>, to: &Path<'_>) -> Option<Node> {
    let mut tree = tree.clone();
    let Kind::Map(entries) = &mut reach(&mut tree, from)?.kind else {
        return None;
    };
    let (mut key, value) = entries.remove(entries.iter().position(|(other, _)| *other == *key)?);
    key.kind = Kind::Scalar(name.to_string());
    let Kind::Map(entries) = &mut reach(&mut tree, to)?.kind else {
        return None;
    };
    entries.push((key, value));
    Some(tree)
}

/// Returns the locations of `node`, and of all keys and values within it.
fn places(node: &Node) -> Vec<SourceLocation> {
    let mut all = Vec::new();
    walk(node, &mut vec![], &mut |_, node| {
        all.push(node.place);
        if let Kind::Map(entries) = &node.kind {
            all.extend(entries.iter().map(|(key, _)| key.place));
        }
    });
    all
}

/// Formats a node in YAML's flow style.
fn written(node: &Node) -> String {
    let is_safe = |c: char| c.is_ascii_alphanumeric() || "-_./%".contains(c);
    match &node.kind {
        Kind::Scalar(text) if node.place.length == text.len() && text.chars().all(is_safe) => {
            text.clone()
        }
        Kind::Scalar(_) if node.is_null() => "~".to_string(),
        Kind::Scalar(text) => flow(&text.as_str().into()),
        Kind::List(items) => format!("[{}]", Vec::from_iter(items.iter().map(written)).join(", ")),
        Kind::Map(entries) if entries.is_empty() => "{}".to_string(),
        Kind::Map(entries) => {
            let entry =
                |(key, value): &(Node, Node)| format!("{}: {}", written(key), written(value));
            format!(
                "{{ {} }}",
                Vec::from_iter(entries.iter().map(entry)).join(", ")
            )
        }
    }
}

/// A key that is valid in another mapping.
struct Move<'t> {
    entry: &'t (Node, Node),
    from: Path<'t>,
    to: Path<'t>,
}

impl Move<'_> {
    /// Returns the help text. `repaired` is the document after all moves.
    fn help(&self, repaired: &mut Node) -> Option<String> {
        let item = item_of(&self.to);
        let (key, value) = self.entry;
        let name = |step: &Step<'_>| match step {
            Step::Key(key) => Some(key.to_string()),
            Step::Item(_) => None,
        };
        let place = match self.to.last().and_then(name) {
            Some(section) => format!("inside `{section}`"),
            None => format!("outside of `{}`", name(self.from.get(self.to.len())?)?),
        };
        let line = (!item.is_empty())
            .then(|| reach(repaired, item).map(|node| format!("- {}", written(node))));
        let line = line
            .flatten()
            .filter(|line| line.len() <= LINE_MAX)
            .unwrap_or_else(|| {
                let sections = self.to[item.len()..].iter().rev().filter_map(name);
                let entry = format!("{}: {}", written(key), written(value));
                sections.fold(entry, |inner, section| format!("{section}: {{ {inner} }}"))
            });
        let line = (line.len() <= LINE_MAX).then(|| format!(": write `{line}`"));
        Some(format!(
            "`{}` belongs {place}{}",
            written(key),
            line.unwrap_or_default()
        ))
    }
}

/// Gives each of the `errors` that is at a misplaced key the line to write, and removes those that only
/// follow from it. `tree` is the document, whose source has `size` bytes, and `errors_of` decodes one.
pub(super) fn explain(
    errors: &mut Vec<Diagnostic>,
    tree: &Node,
    size: usize,
    errors_of: &dyn Fn(&Node) -> Vec<Diagnostic>,
) {
    // Squall writes plans itself, and tries many that are invalid.
    let mut attempts = BYTES_MAX / size.max(1000);
    if attempts == 0 || tree.get("world_seed").is_some() {
        return;
    }
    let mut mappings = Vec::new();
    walk(tree, &mut vec![], &mut |path, node| {
        mappings.extend(matches!(node.kind, Kind::Map(_)).then(|| (path.clone(), node)));
    });
    let is_at = |errors: &[Diagnostic], place| errors.iter().any(|error| error.place == place);
    let mut repaired = tree.clone();
    let mut moves = Vec::new();
    let mut solved = Vec::new();
    for (from, mapping) in &mappings {
        let Kind::Map(entries) = &mapping.kind else {
            continue;
        };
        for entry @ (key, value) in entries.iter().filter(|(key, _)| is_at(errors, key.place)) {
            let Some(name) = key.as_text().filter(|_| attempts > 0) else {
                continue;
            };
            let found = destinations(&mappings, from).into_iter().find_map(|to| {
                attempts = attempts.checked_sub(1)?;
                let mut changed = moved(&repaired, key, name, from, &to)?;
                let remaining = errors_of(&changed);
                let scope = Some(item_of(&to))
                    .filter(|item| !item.is_empty())
                    .unwrap_or(&to);
                let in_scope = places(reach(&mut changed, scope)?);
                let own = places(value);
                let is_caused = |error: &Diagnostic| {
                    error.place == key.place
                        || own.contains(&error.place)
                        || (in_scope.contains(&error.place) && !is_at(errors, error.place))
                };
                // A mapping that accepts any key, or that is not decoded at all, shows nothing.
                let is_checked = || {
                    let control = moved(&repaired, key, "no such key", from, &to);
                    control.is_some_and(|control| is_at(&errors_of(&control), key.place))
                };
                (!remaining.iter().any(is_caused) && is_checked())
                    .then_some((to, changed, in_scope, remaining))
            });
            if let Some((to, changed, in_scope, remaining)) = found {
                solved.extend(
                    in_scope
                        .into_iter()
                        .filter(|place| !is_at(&remaining, *place)),
                );
                moves.push(Move {
                    entry,
                    from: from.clone(),
                    to,
                });
                repaired = changed;
            }
        }
    }
    let mut explained = Vec::new();
    for found in moves {
        let (key, _) = found.entry;
        if let Some(error) = errors.iter().rfind(|error| error.place == key.place) {
            explained.push(error.clone().maybe_help(found.help(&mut repaired)));
        }
    }
    errors.retain(|error| !solved.contains(&error.place));
    errors.extend(explained);
}

#[cfg(test)]
mod tests {
    use crate::testing::parse;

    fn errors(rest: &str) -> String {
        let text =
            format!("format: 1\nname: x\nduration: 9s\nworkloads:\n  - notes: {{}}\n{rest}\n");
        parse("x", &text)
            .err()
            .map_or(String::new(), |error| error.to_string())
    }

    #[test]
    fn a_key_at_the_wrong_level_of_a_fault_gives_a_line_that_is_valid() {
        for (guess, count, line) in [
            (
                "- { at: 1s, kill: { target: n1, as: victim } }",
                1,
                "- { at: 1s, kill: { target: n1 }, as: victim }",
            ),
            (
                "- kill: { at: 1s, target: n1, id: a }",
                2,
                "- { kill: { target: n1 }, at: 1s, id: a }",
            ),
            (
                "- at: 1s\n  pause: { target: n1 }\n  for: 1s",
                1,
                "- { at: 1s, pause: { target: n1, for: 1s } }",
            ),
            (
                "- { when: { event: leader-changed, repeat: 2 }, after: 1s, kill: { target: n1 } }",
                2,
                "- { when: { event: leader-changed, after: 1s }, kill: { target: n1 }, repeat: 2 }",
            ),
            (
                "- { at: 1s, disk: { full: { target: n1 }, for: 1s } }",
                1,
                "- { at: 1s, disk: { full: { target: n1, for: 1s } } }",
            ),
        ] {
            let text = errors(&format!("faults:\n{guess}"));
            assert_eq!(
                text.matches(&format!("write `{line}`")).count(),
                count,
                "{text}"
            );
            assert_eq!(text.matches("error:").count(), count, "{text}");
            assert_eq!(errors(&format!("faults:\n{line}")), "");
        }
    }

    #[test]
    fn a_key_of_another_section_gives_that_section() {
        for (guess, line) in [
            ("timeout: 1s", "clients: { timeout: 1s }"),
            (
                "cluster: { latency: 1ms }",
                "cluster: { network: { latency: 1ms } }",
            ),
            (
                "cluster: { sometimes: [leader-changed] }",
                "sometimes: [leader-changed]",
            ),
            ("  - notes: { timeout: 1s }", "clients: { timeout: 1s }"),
            (
                "  - notes: {}\n    clients: 2",
                "- { notes: { clients: 2 } }",
            ),
        ] {
            let text = errors(guess);
            assert!(text.contains(&format!("write `{line}`")), "{text}");
        }
    }

    #[test]
    fn a_key_that_is_valid_nowhere_nearby_is_not_moved() {
        for guess in [
            "faults: [{ at: 1s, kill: { target: n1, timeout: 1s } }]",
            "faults: [{ at: 1s, kill: { target: n1, at: 2s } }]",
            "faults: [{ at: 1s, unknown: {}, for: 1s }]",
            "timeout: soon",
        ] {
            let text = errors(guess);
            assert!(
                text.contains("error:") && !text.contains("belongs"),
                "{text}"
            );
        }
    }
}
