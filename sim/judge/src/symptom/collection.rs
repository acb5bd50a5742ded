//! The symptoms of a set or a list. Each value is a register that is either present or absent.

use super::{
    SymptomKind,
    object::{Initial, Object, Proof, Step},
    register,
};
use squall_collections::DynSort;
use squall_history::Access;
use std::collections::{BTreeMap, BTreeSet};

/// The number of suspicious values that are examined.
const SUSPECTS_MAX: usize = 16;

/// Returns what is wrong with `read`.
pub(super) fn diagnose<V: Clone + Ord>(object: &Object<'_, V>, read: &Step<V>) -> Option<Proof> {
    let members = match &read.access {
        Access::Members(members) => members,
        Access::Contains(value, _) => return diagnose_member(object, read, value),
        _ => return None,
    };
    let mut adds = BTreeMap::<&V, Vec<&Step<V>>>::new();
    let (mut expected, mut removed) = (BTreeMap::new(), BTreeSet::new());
    for step in object.steps.iter().filter(|it| it.may_precede(read)) {
        let known = match &step.access {
            Access::Add(value) if !step.op.has_failed() => {
                adds.entry(value).or_default().push(step);
                std::slice::from_ref(value)
            }
            Access::Contains(value, true) => std::slice::from_ref(value),
            Access::Members(values) => values,
            Access::Remove(value) => {
                removed.insert(value);
                continue;
            }
            _ => continue,
        };
        if step.op.precedes(&read.op) {
            for value in known {
                let is_add = matches!(step.access, Access::Add(_));
                *expected.entry(value).or_default() |= is_add && object.is_preferred(step);
            }
        }
    }
    let mut counts = BTreeMap::<&V, usize>::new();
    for value in members {
        *counts.entry(value).or_default() += 1;
    }
    for (value, count) in &counts {
        if let Some(writes) = adds.get(value).filter(|it| it.len() < *count) {
            let text = format!(
                "{} found {count} copies of {}{}, although only {} added it",
                object.name(read),
                (object.show)(value),
                object.for_key(),
                Vec::from_iter(writes.iter().map(|it| object.name(it))).join(" and ")
            );
            let steps = writes.iter().copied().chain([read]);
            return Some(Proof::new(SymptomKind::AppliedTwice, text, steps));
        }
    }
    let mut missing: Vec<(&V, bool)> = expected.into_iter().collect();
    missing.retain(|(value, _)| !counts.contains_key(value));
    let is_acknowledged = |value: &V| {
        adds.get(value)
            .into_iter()
            .flatten()
            .any(|it| it.op.is_ok())
    };
    missing.dyn_sort_by_key(|(value, is_preferred)| {
        (
            !is_preferred,
            removed.contains(value),
            !is_acknowledged(value),
        )
    });
    let present = counts.keys().copied();
    let unexpected = present.clone().filter(|it| !adds.contains_key(it));
    let suspects = unexpected.chain(missing.iter().map(|it| it.0));
    let revived = present.filter(|it| removed.contains(it));
    let mut suspects = suspects
        .take(SUSPECTS_MAX)
        .chain(revived.take(SUSPECTS_MAX));
    suspects.find_map(|value| diagnose_member(object, read, value))
}

fn diagnose_member<V: Clone + Ord>(
    object: &Object<'_, V>,
    read: &Step<V>,
    member: &V,
) -> Option<Proof> {
    let held = |is_present: bool| is_present.then(|| member.clone());
    let project = |step: &Step<V>| {
        let access = match &step.access {
            Access::Add(value) if value == member => Access::Write(held(true)),
            Access::Remove(value) if value == member => Access::Write(None),
            Access::Contains(value, found) if value == member => Access::Read(held(*found)),
            Access::Members(values) => Access::Read(held(values.contains(member))),
            _ => return None,
        };
        let (op, index) = (step.op, step.index);
        Some(Step { op, index, access })
    };
    let register = Object {
        steps: object.steps.iter().filter_map(project).collect(),
        initial: Initial::Empty,
        key: object.key.clone(),
        ..*object
    };
    register::diagnose(&register, &project(read)?, Some(member))
}
