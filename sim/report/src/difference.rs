//! Finds the first difference between two histories, and describes it in the words of a story.

use crate::{
    impact,
    narrative::seconds,
    node_log::describe,
    plain::{flat, one_line},
};
use squall_collections::{DynSort, Lookup};
use squall_history::{ClientId, Entry, EntryKind, NodeId, Op, OpId, SimTime, to_line};
use std::{collections::BTreeMap, time::Duration};

/// The number of entries that are shown before the difference.
const CONTEXT_ENTRIES: usize = 10;

/// The maximum number of characters in the text of an entry of the context.
const TEXT_MAX: usize = 140;

/// One of the two histories.
struct Side<'h> {
    name: &'h str,
    history: &'h [Entry],
    /// The client and the request of each operation, and its number among those of that client.
    ops: Lookup<OpId, (ClientId, &'h Op, u64)>,
}

impl<'h> Side<'h> {
    fn new((name, history): (&'h str, &'h [Entry])) -> Side<'h> {
        let (mut ops, mut counts) = (Lookup::default(), BTreeMap::<ClientId, u64>::new());
        for entry in history {
            if let EntryKind::Invoke { client, op, ask } = &entry.what {
                let count = counts.entry(*client).or_default();
                *count += 1;
                ops.insert(*op, (*client, ask, *count));
            }
        }
        Side { name, history, ops }
    }

    /// Returns the name of the node, the client or the fault that an entry is about.
    fn actor(&self, what: &EntryKind) -> String {
        use EntryKind as K;
        match what {
            K::Invoke { client, .. } | K::Asks { client, .. } => client.to_string(),
            K::Ok { op, .. } | K::Heard { op, .. } | K::Fail { op, .. } | K::Info { op, .. } => {
                (self.ops.get(op)).map_or_else(|| op.to_string(), |it| it.0.to_string())
            }
            K::Node { node, .. } => node.to_string(),
            K::Notice(notice) => notice
                .host()
                .map_or("run".to_string(), |host| host.to_string()),
            K::Event {
                node: Some(node), ..
            } => node.to_string(),
            K::Event { node: None, .. } => "event".to_string(),
            K::Effect(effect) => effect.fault.id.clone(),
            K::Healed { .. } => "heal".to_string(),
            K::Available { .. } | K::Never(_) | K::Calm { .. } | K::FinalReads | K::End => {
                "run".to_string()
            }
        }
    }

    fn text(&self, what: &EntryKind) -> String {
        use EntryKind as K;
        let outcome = |op: &OpId, result: String| match self.ops.get(op) {
            Some((_, request, _)) => format!("{request} → {result} ({op})"),
            None => result,
        };
        match what {
            K::Invoke { op, ask, .. } => format!("invokes {ask} ({op})"),
            K::Asks {
                node: NodeId::NONE, ..
            } => "sends to any node".to_string(),
            K::Asks { node, .. } => format!("sends to {node}"),
            K::Ok {
                op,
                output,
                position: None,
            } => outcome(op, output.to_string()),
            K::Ok {
                op,
                output,
                position: Some(position),
            } => outcome(op, format!("{output}, at position {position}")),
            K::Heard { op, heard } => outcome(op, format!("receives {heard}")),
            K::Fail { op, why, .. } => outcome(op, format!("failed: {why}")),
            K::Info { op, why } => outcome(op, format!("unknown: {why}")),
            K::Node { saw, .. } => describe(saw),
            K::Notice(notice) => notice.to_string(),
            K::Event { event, .. } => format!("`{}` occurs", event.name()),
            K::Effect(effect) => impact::describe(effect),
            K::Available { max_gap, .. } => {
                format!(
                    "requires a success every {:?}",
                    Duration::from_nanos(*max_gap)
                )
            }
            K::Never(limit) => format!("limits `{}`", limit.event.name()),
            K::Healed { .. } => "the fault phase ends".to_string(),
            K::Calm { .. } => "the service has recovered".to_string(),
            K::FinalReads => "the final reads start".to_string(),
            K::End => "ends".to_string(),
        }
    }

    /// Returns the content of an entry, with its operation numbered among those of its client.
    fn timeless(&self, index: usize) -> EntryKind {
        use EntryKind as K;
        let mut what = self.history[index].what.clone();
        if let K::Invoke { op, .. }
        | K::Ok { op, .. }
        | K::Heard { op, .. }
        | K::Fail { op, .. }
        | K::Info { op, .. } = &mut what
            && let Some((.., number)) = self.ops.get(op)
        {
            *op = OpId(*number);
        }
        what
    }

    /// Returns the sequence that an entry belongs to. Events of clients have no actor, so only their
    /// number can be compared.
    fn sequence(&self, what: &EntryKind) -> String {
        match what {
            EntryKind::Event { event, node: None } => format!("`{}`", event.name()),
            other => self.actor(other),
        }
    }

    fn entry(&self, index: Option<usize>) -> Option<&'h Entry> {
        self.history.get(index?)
    }
}

/// The indexes of the entries that differ. A history that lacks such an entry has `None`.
type Difference = [Option<usize>; 2];

fn first_unequal([a, b]: &[Side<'_>; 2]) -> Option<Difference> {
    let pairs = a.history.iter().zip(b.history);
    let index = pairs.take_while(|(a, b)| a == b).count();
    let found = [a, b].map(|side| (index < side.history.len()).then_some(index));
    (found != [None, None]).then_some(found)
}

/// Compares the entries of each actor separately, since their order among actors depends on times.
fn first_unequal_of_an_actor(sides: &[Side<'_>; 2]) -> Option<Difference> {
    let mut sequences = BTreeMap::<String, [Vec<usize>; 2]>::new();
    for (number, side) in sides.iter().enumerate() {
        for (index, entry) in side.history.iter().enumerate() {
            sequences.entry(side.sequence(&entry.what)).or_default()[number].push(index);
        }
    }
    let mut found = Vec::new();
    for [a, b] in sequences.values() {
        let is_equal = |(a, b): &(&usize, &usize)| sides[0].timeless(**a) == sides[1].timeless(**b);
        let equal = a.iter().zip(b).take_while(is_equal).count();
        found.push([a, b].map(|indexes| indexes.get(equal).copied()));
    }
    found.retain(|it| *it != [None, None]);
    found.dyn_sort_by_key(|it| earliest(sides, *it));
    found.first().copied()
}

/// Returns the time, the index and the side of the earlier entry of a difference.
fn earliest(sides: &[Side<'_>; 2], found: Difference) -> (SimTime, usize, usize) {
    let key = |side: usize| Some((sides[side].entry(found[side])?.t, found[side]?, side));
    (0..2)
        .filter_map(key)
        .min()
        .expect("a difference has an entry")
}

/// Describes the first difference between two histories, each with its name, or returns `None` if there
/// is none. If `ignores_times` is true, only what each node, client and fault does is compared.
pub fn history_difference(histories: [(&str, &[Entry]); 2], ignores_times: bool) -> Option<String> {
    let sides = histories.map(Side::new);
    let found = if ignores_times {
        first_unequal_of_an_actor(&sides)?
    } else {
        first_unequal(&sides)?
    };
    let (_, index, first) = earliest(&sides, found);
    let (leading, signs) = (&sides[first], ['-', '+']);
    let mut rows = Vec::new();
    for entry in &leading.history[index.saturating_sub(CONTEXT_ENTRIES)..index] {
        let text = one_line(&leading.text(&entry.what), TEXT_MAX);
        rows.push((' ', seconds(entry.t), leading.actor(&entry.what), text));
    }
    let entries = [0, 1].map(|side| sides[side].entry(found[side]));
    for (side, (sign, entry)) in sides.iter().zip(signs.into_iter().zip(entries)) {
        rows.push(match entry {
            Some(it) => (
                sign,
                seconds(it.t),
                side.actor(&it.what),
                side.text(&it.what),
            ),
            None if ignores_times => {
                let actor = leading.actor(&leading.history[index].what);
                (sign, String::new(), actor, "(no such entry)".to_string())
            }
            None => (
                sign,
                String::new(),
                String::new(),
                "(end of history)".to_string(),
            ),
        });
    }

    let mut out = format!("- {}\n+ {}\n", flat(sides[0].name), flat(sides[1].name));
    out += &if ignores_times {
        format!(
            "apart from times, they first differ at entry {} of `{}`:",
            index + 1,
            signs[first]
        )
    } else {
        format!("they first differ at entry {}:", index + 1)
    };
    rows.iter_mut().for_each(|row| row.2 = one_line(&row.2, 40));
    let width = rows
        .iter()
        .map(|row| row.2.chars().count())
        .max()
        .unwrap_or(0);
    for (sign, time, actor, text) in rows {
        out += &format!("\n{sign} {time:>9}  {actor:<width$}  {}", flat(&text));
    }
    if let [Some(a), Some(b)] = entries {
        if a.what == b.what {
            let gap = Duration::from_nanos(a.t.0.abs_diff(b.t.0));
            let direction = if a.t < b.t { "later" } else { "earlier" };
            out += &format!(
                "\nonly the time differs: `+` is {gap:?} {direction}. `--ignore-times` compares the rest"
            );
        } else if sides[0].actor(&a.what) == sides[1].actor(&b.what)
            && sides[0].text(&a.what) == sides[1].text(&b.what)
        {
            let [a, b] = [a, b].map(|it| flat(&to_line(it)));
            out += &format!("\nthe difference is in a detail:\n- {a}\n+ {b}");
        }
    }
    Some(out)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{leads, observed, operation};
    use squall_history::Observation;

    fn difference(a: &[Entry], b: &[Entry], ignores_times: bool) -> String {
        history_difference([("old", a), ("new", b)], ignores_times).unwrap_or_default()
    }

    #[test]
    fn a_difference_names_its_sides_and_uses_the_words_of_a_story() {
        let [request, ok] = operation(20, 1, "get", "1");
        let [_, other] = operation(20, 1, "get", "2");
        let a = [leads(10, 1, 2), request.clone(), ok];
        let b = [leads(10, 1, 2), request, other];
        let text = difference(&a, &b, false);
        assert!(text.starts_with("- old\n+ new\nthey first differ at entry 3:\n     0.010s  n1  is leader of term 2\n"), "{text}");
        let last = Vec::from_iter(text.lines().skip(5));
        assert!(
            last[0].starts_with('-') && last[0].ends_with(r#""get" → "1" (op1)"#),
            "{text}"
        );
        assert!(
            last[1].starts_with('+') && last[1].ends_with(r#""get" → "2" (op1)"#),
            "{text}"
        );
        assert!(difference(&a, &a[..2], false).ends_with("(end of history)"));
        assert!(difference(&a[..2], &a, true).contains("c1  (no such entry)"));
        assert_eq!(difference(&a, &a, false), "");
    }

    #[test]
    fn times_and_the_order_among_hosts_can_be_ignored() {
        let a = [leads(10, 1, 2), leads(20, 2, 3), leads(30, 3, 4)];
        let mut b = a.clone();
        b[0].t.0 += 88;
        assert!(difference(&a, &b, false).contains("`+` is 88ns later"));
        assert_eq!(difference(&a, &b, true), "");

        let [mut c, mut d] = [1, 2].map(|id| Vec::from(operation(40, id, "get", "1")));
        c.splice(..0, a.clone());
        d.splice(..0, [leads(9, 2, 3), leads(11, 1, 2), leads(31, 3, 4)]);
        assert_eq!(difference(&c, &d, true), "");
        d[2] = leads(31, 3, 5);
        let text = difference(&c, &d, true);
        assert!(
            text.ends_with(
                "-    0.030s  n3  is leader of term 4\n+    0.031s  n3  is leader of term 5"
            ),
            "{text}"
        );
    }

    #[test]
    fn a_difference_that_the_words_omit_is_shown_in_full() {
        let applies = |hash| {
            [observed(
                10,
                1,
                Observation::Apply {
                    first: 1,
                    state: vec![hash],
                },
            )]
        };
        let text = difference(&applies(1), &applies(2), false);
        assert!(text.contains("in a detail:\n- {"), "{text}");
    }
}
