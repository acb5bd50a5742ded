//! The symptom of a lock.

use super::{
    SymptomKind,
    object::{Object, Proof, Step},
};
use squall_history::Access;

/// The number of earlier acquires that are examined.
const ACQUIRES_MAX: usize = 64;

/// Finds an acquire by another owner that no release can separate from `acquire`.
pub(super) fn diagnose<V: Eq>(object: &Object<'_, V>, acquire: &Step<V>) -> Option<Proof> {
    let Access::Acquire(owner) = &acquire.access else {
        return None;
    };
    let others = object
        .steps
        .iter()
        .rev()
        .filter_map(|step| match &step.access {
            Access::Acquire(other) if owner.is_none() || other != owner => Some((step, other)),
            _ => None,
        });
    let others = others.filter(|(it, _)| it.op.is_ok() && it.may_precede(acquire));
    let (holder, _) = others.take(ACQUIRES_MAX).find(|(other, other_owner)| {
        !object.steps.iter().any(|step| {
            let separates = |first: &Step<V>, owner: &Option<V>, second: &Step<V>| {
                matches!(&step.access, Access::Release(by) if by == owner)
                    && first.may_precede(step)
                    && step.may_precede(second)
            };
            !step.op.has_failed()
                && (separates(other, other_owner, acquire) || separates(acquire, owner, other))
        })
    })?;
    let (first, second) = (object.name(holder), object.name(acquire));
    let text = format!("{first} and {second} both succeeded, with no release in between");
    Some(Proof::new(SymptomKind::TwoHolders, text, [holder, acquire]))
}
