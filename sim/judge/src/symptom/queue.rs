//! The symptoms of a queue or a stack that hold in any order of delivery.

use super::{
    SymptomKind,
    object::{Object, Outcome, Proof, Step, UNDECIDED},
};
use squall_collections::DynSort;
use squall_history::Access;
use std::collections::BTreeMap;

/// The operations on one value.
struct Item<'s, V> {
    enqueues: Vec<&'s Step<V>>,
    dequeues: Vec<&'s Step<V>>,
}

type Items<'s, V> = BTreeMap<&'s V, Item<'s, V>>;

/// Returns what is wrong with `dequeue`.
pub(super) fn diagnose<V: Ord>(object: &Object<'_, V>, dequeue: &Step<V>) -> Option<Proof> {
    let mut items = Items::new();
    for step in &object.steps {
        if let Access::Enqueue(value) | Access::Dequeue(Some(value)) = &step.access {
            let (enqueues, dequeues) = (Vec::new(), Vec::new());
            let item = items.entry(value).or_insert(Item { enqueues, dequeues });
            match step.access {
                Access::Enqueue(_) => item.enqueues.push(step),
                _ => item.dequeues.push(step),
            }
        }
    }
    match &dequeue.access {
        Access::Dequeue(Some(value)) => wrong_value(object, dequeue, value, &items[value])
            .or_else(|| lost(object, dequeue, &items)),
        _ => wrongly_empty(object, dequeue, &items),
    }
}

fn wrong_value<V>(
    object: &Object<'_, V>,
    dequeue: &Step<V>,
    value: &V,
    item: &Item<'_, V>,
) -> Option<Proof> {
    let result = format!("{} returned {}", object.name(dequeue), (object.show)(value));
    let sent = item.enqueues.iter().filter(|it| it.may_precede(dequeue));
    let (failed, possible): (Vec<&Step<V>>, Vec<_>) = sent.partition(|it| it.op.has_failed());
    let mut delivered = item.dequeues.clone();
    delivered.retain(|it| it.op.returned <= dequeue.op.returned);
    let names =
        |steps: &[&Step<V>]| Vec::from_iter(steps.iter().map(|it| object.name(it))).join(" and ");
    Some(match (&possible[..], failed.last()) {
        ([], None) => {
            let text = format!("{result}, which no operation had written there");
            Proof::new(SymptomKind::UnwrittenValue, text, [dequeue])
        }
        ([], Some(failed)) => {
            let text = format!(
                "{result}, although {} had reported no effect",
                names(&[failed])
            );
            Proof::new(SymptomKind::FailedWrite, text, [*failed, dequeue])
        }
        _ if delivered.len() > possible.len() => {
            let (all, sources) = (names(&delivered), names(&possible));
            let value = (object.show)(value);
            let text = format!("{all} each returned {value}, although only {sources} added it");
            let steps = possible.iter().chain(&delivered).copied();
            Proof::new(SymptomKind::DeliveredTwice, text, steps)
        }
        _ => return None,
    })
}

/// Returns the acknowledged enqueues before `dequeue` whose values were never delivered, if they
/// outnumber the dequeues with an unknown outcome that may have removed one.
fn undelivered<'s, V>(
    object: &Object<'_, V>,
    dequeue: &Step<V>,
    items: &Items<'s, V>,
) -> Option<(Vec<&'s Step<V>>, usize)> {
    let missing = items.values().filter(|it| it.dequeues.is_empty());
    let missing = missing.flat_map(|it| it.enqueues.iter().copied());
    let mut missing =
        Vec::from_iter(missing.filter(|it| it.op.is_ok() && it.op.precedes(&dequeue.op)));
    missing.dyn_sort_by_key(|it| (!object.is_preferred(it), it.op.invoked));
    let unknown = object.steps.iter().filter(|it| {
        matches!(it.access, Access::Dequeue(_))
            && it.op.outcome == Outcome::Unknown
            && it.may_precede(dequeue)
    });
    let unknown = unknown.count();
    (missing.len() > unknown).then_some((missing, unknown))
}

/// States that `dequeue` found the queue empty while values were missing.
fn emptiness<'s, V>(
    object: &Object<'_, V>,
    dequeue: &'s Step<V>,
    (missing, unknown): (Vec<&'s Step<V>>, usize),
) -> (String, Vec<&'s Step<V>>) {
    let (empty, first) = (object.name(dequeue), object.name(missing[0]));
    let text = match unknown {
        0 => {
            format!("{empty} found no value, although {first} was acknowledged and never delivered")
        }
        _ => format!(
            "{empty} found no value, although {} acknowledged values, such as that of {first}, were \
             never delivered, and dequeues with an unknown outcome explain only {unknown}",
            missing.len()
        ),
    };
    let cited = missing.into_iter().take(unknown + 1).chain([dequeue]);
    (text, cited.collect())
}

/// The queue is empty at the end, and a value that `dequeue` should have found was never delivered.
fn lost<V>(object: &Object<'_, V>, dequeue: &Step<V>, items: &Items<'_, V>) -> Option<Proof> {
    let is_dequeue = |it: &&Step<V>| matches!(it.access, Access::Dequeue(_)) && it.op.is_ok();
    let last = object.steps.iter().rfind(is_dequeue)?;
    let is_empty = |it: &Step<V>| matches!(it.access, Access::Dequeue(None));
    if !is_empty(last) || !object.is_final(last, dequeue) {
        return None;
    }
    let missing = undelivered(object, last, items)?;
    // A dequeue that returned a value is wrong only if its counterexample has a missing one.
    (is_empty(dequeue) || object.is_preferred(missing.0[0])).then(|| {
        let (text, steps) = emptiness(object, last, missing);
        let text = text + "; this was the final dequeue";
        Proof::new(SymptomKind::LostWrite, text, steps)
    })
}

fn wrongly_empty<V>(
    object: &Object<'_, V>,
    dequeue: &Step<V>,
    items: &Items<'_, V>,
) -> Option<Proof> {
    let held = items
        .values()
        .filter_map(|item| match (&item.enqueues[..], &item.dequeues[..]) {
            ([enqueue], [later]) if enqueue.op.is_ok() => Some((*enqueue, *later)),
            _ => None,
        });
    let held =
        held.filter(|(it, later)| it.op.precedes(&dequeue.op) && dequeue.op.precedes(&later.op));
    if let Some((enqueue, later)) = held.max_by_key(|it| object.is_preferred(it.0)) {
        let [empty, write, delivery] = [dequeue, enqueue, later].map(|it| object.name(it));
        let text = format!(
            "{empty} found no value, although {write} had been acknowledged, and {delivery} \
             returned that value afterwards"
        );
        return Some(Proof::new(
            SymptomKind::StaleRead,
            text,
            [enqueue, dequeue, later],
        ));
    }
    let (text, steps) = emptiness(object, dequeue, undelivered(object, dequeue, items)?);
    let undecided = || {
        Proof::new(
            SymptomKind::StaleOrLost,
            format!("{text}; {UNDECIDED}"),
            steps,
        )
    };
    Some(lost(object, dequeue, items).unwrap_or_else(undecided))
}
