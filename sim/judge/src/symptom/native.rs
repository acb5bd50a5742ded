//! Finds symptoms in Squall's own histories, whose requests describe their accesses.

use super::{
    Symptom, SymptomKind, diagnose, explains,
    object::{FinalReads, Initial, Object, Operation, Outcome, Step},
};
use crate::Witness;
use squall_collections::{Collect, DynSort};
use squall_history::{CompletedOp, Entry, EntryKind, Observation, OpEnd, OpId, View, abbreviate};

/// The number of a witness's operations whose results are examined.
const SUSPECTS_MAX: usize = 8;

/// The approximate number of operations that are examined, over all keys, for one result.
const WORK_MAX: usize = 20_000_000;

/// The longest description of a request or an error, in characters.
const REQUEST_MAX: usize = 60;

/// Returns the symptom of a violation that `checker` reported for `history`, if one can be proved.
pub fn symptom_of(checker: &str, witness: &Witness, history: &[Entry]) -> Option<Symptom> {
    let stated = Symptom::stated(checker, witness);
    let is_wrong_result = matches!(checker, "linearizable" | "isolation" | "known-values")
        || matches!(witness.kind, "no-order" | "invented-value");
    if stated.is_some() || !is_wrong_result {
        return stated;
    }
    let view = View::new(history);
    let ends_at = |op: &CompletedOp| matches!(op.end, OpEnd::Ok(at, _) if at == witness.at);
    let mut suspects = Vec::from_iter(view.ops().iter().filter(|op| op.output().is_some()));
    // A witness that was not minimized has only the time of the offending response.
    suspects.retain(|op| witness.ops.contains(&op.id) || (witness.ops.is_empty() && ends_at(op)));
    suspects.dyn_sort_by_key(|op| (!ends_at(op), std::cmp::Reverse(op.ended_at)));
    let preferred = Vec::from_iter(witness.ops.iter().map(|op| op.0));
    let fits = |kind| match checker {
        "isolation" => explains(witness.kind, kind),
        "known-values" => matches!(
            kind,
            SymptomKind::AppliedTwice | SymptomKind::UnwrittenValue
        ),
        _ => true,
    };
    let mut suspects = suspects.into_iter().take(SUSPECTS_MAX);
    let proved = suspects.find_map(|op| examine(&view, op, &preferred, &fits));
    // A read that reports an old position is outdated even if its keys have not changed since.
    let is_outdated = (checker, witness.kind) == ("linearizable", "stale-read");
    let outdated = || Symptom::in_words_of(SymptomKind::StaleOrLost, witness);
    proved.or_else(|| is_outdated.then(outdated))
}

/// Returns the symptom of the result of the operation `id`, and cites `preferred` operations if
/// there is a choice.
pub fn symptom_of_operation(view: &View<'_>, id: OpId, preferred: &[u64]) -> Option<Symptom> {
    let op = view.ops().iter().find(|op| op.id == id)?;
    examine(view, op, preferred, &|_| true)
}

fn examine(
    view: &View<'_>,
    suspect: &CompletedOp,
    preferred: &[u64],
    fits: &dyn Fn(SymptomKind) -> bool,
) -> Option<Symptom> {
    let ops = view.ops();
    let mut entries = view.entries();
    let marker = entries.find(|(_, entry)| matches!(entry.what, EntryKind::FinalReads));
    let final_reads = FinalReads::After(marker.map_or(usize::MAX, |(position, _)| position));
    let contacted = view.entries().filter_map(|(_, entry)| match entry.what {
        EntryKind::Asks { node, .. } => Some(node),
        _ => None,
    });
    let is_replicated = contacted.collect_set().len() > 1;
    let keys = ops.iter().flat_map(|op| op.ask.named_keys()).collect_set();
    // Only the keys of a range read can be too many, and a counterexample names the likeliest.
    let cited = ops.iter().filter(|op| preferred.contains(&op.id.0));
    let cited = cited.flat_map(|op| op.ask.named_keys()).collect_set();
    let keys = cited.iter().chain(keys.difference(&cited));
    let keys = keys.filter(|key| !suspect.ask.accesses_to(key, suspect.output()).is_empty());
    let describe = |id: u64| {
        let op = ops.iter().find(|op| op.id.0 == id);
        op.map_or(String::new(), describe)
    };
    let is_evident = |key: &str| {
        let named = suspect.ask.named_keys();
        !named.is_empty() && named.iter().all(|it| *it == key)
    };
    keys.take(1 + WORK_MAX / ops.len()).find_map(|key| {
        let steps = ops
            .iter()
            .flat_map(|op| Step::all(operation(op), op.ask.accesses_to(key, op.output())));
        let object = Object {
            steps: steps.collect(),
            initial: Initial::Empty,
            final_reads,
            is_replicated,
            preferred,
            key: (!is_evident(key)).then(|| show(key)),
            describe: &describe,
            show,
        };
        let mut proof = diagnose(&object, suspect.id.0).filter(|it| fits(it.kind))?;
        if proof.kind == SymptomKind::UndoneWrite {
            proof.text += &fate_of_write(view, &proof.ops, suspect);
        }
        Some(Symptom::proved(proof))
    })
}

/// Continues the summary of an undone write with its error, and with the last restart between the
/// read that returned it and the one that `missed` it. `cited` are the operations of the proof.
fn fate_of_write(view: &View<'_>, cited: &[u64], missed: &CompletedOp) -> String {
    let error = view.entries().filter_map(|(_, entry)| match &entry.what {
        EntryKind::Info { op, why } if cited.contains(&op.0) => Some(why),
        _ => None,
    });
    let error = error
        .last()
        .map(|why| format!(": it ended with {:?}", shortened(why.clone())));
    let earlier = view.ops().iter().filter(|op| cited.contains(&op.id.0));
    let seen_at = earlier
        .map(|op| op.ended_at)
        .filter(|it| *it < missed.invoked_at)
        .max();
    let restarts = view
        .entries()
        .filter_map(|(position, entry)| match entry.what {
            EntryKind::Node {
                node,
                saw:
                    Observation::Booted {
                        incarnation: 2.., ..
                    },
            } if seen_at < Some(position) && position < missed.ended_at => {
                Some(format!(", and {node} restarted between the reads"))
            }
            _ => None,
        });
    String::from_iter(error.into_iter().chain(restarts.last()))
}

fn operation(op: &CompletedOp) -> Operation {
    Operation {
        id: op.id.0,
        invoked: op.invoked_at,
        returned: op.ended_at,
        outcome: match op.end {
            OpEnd::Ok(..) => Outcome::Ok,
            OpEnd::Fail(_) => Outcome::Failed,
            OpEnd::Open => Outcome::Unknown,
        },
    }
}

fn shortened(mut text: String) -> String {
    if let Some((end, _)) = text.char_indices().nth(REQUEST_MAX) {
        text.replace_range(end.., "…");
    }
    text
}

fn describe(op: &CompletedOp) -> String {
    format!(
        "{}'s {} ({})",
        op.client,
        op.id,
        shortened(op.ask.to_string())
    )
}

/// Quotes a key or a value unless it is one plain word.
fn show(text: &&str) -> String {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "-_/".contains(c);
    if !text.is_empty() && text.chars().all(is_plain) {
        abbreviate(text)
    } else {
        format!("{:?}", abbreviate(text))
    }
}
