//! Checks each response against the revisions and compactions that were known when its call began.

use super::stop::Stop;
use crate::robustness::store::{Operation, Record, Rejection, Request};
use squall_collections::DynSort;
use std::collections::BTreeMap;

/// Returns the store's revision after the call, if the response reports it.
pub(super) fn reported(record: &Record) -> Option<i64> {
    Some(record.output.as_ref()?.revision).filter(|revision| *revision > 0)
}

/// Returns the revision that a transaction created, according to its response.
pub(super) fn created(record: &Record) -> Option<i64> {
    let response = record.output.as_ref()?;
    let mut operations = record.input.branch(response.failed).iter();
    let has_written = operations.any(|operation| matches!(operation, Operation::Put { .. }))
        || response.results.iter().any(|result| result.deleted > 0);
    reported(record).filter(|_| has_written)
}

/// Returns [`Request::named_revision`] if the call returned with this rejection, or with none.
pub(super) fn named_if(record: &Record, rejection: Option<Rejection>) -> Option<(i64, i64)> {
    let matches = record.output.as_ref()?.rejection == rejection;
    record.input.named_revision().filter(|_| matches)
}

/// Returns a revision that the store had reached when the call returned.
pub(super) fn reached(record: &Record) -> Option<i64> {
    reported(record).or(named_if(record, None).map(|(revision, _)| revision))
}

/// Returns a revision up to which the store was compacted when the call returned.
fn compacted(record: &Record) -> Option<i64> {
    let own = named_if(record, None).filter(|_| matches!(record.input, Request::Compact(_)));
    let (_, exceeded) = own.or(named_if(record, Some(Rejection::Compacted)))?;
    Some(exceeded.saturating_add(1))
}

/// For each call, returns the highest `value` among the calls that returned before it began, and the
/// call with that value. If none exceeds `initial`, it returns that and the call itself.
fn floors(
    records: &[Record],
    initial: i64,
    value: fn(&Record) -> Option<i64>,
) -> Vec<(i64, usize)> {
    let mut returns: Vec<usize> = (0..records.len()).collect();
    returns.dyn_sort_by_key(|call| records[*call].returned);
    let (mut returns, mut highest, mut source) = (returns.into_iter().peekable(), initial, None);
    let floor = |(call, record): (usize, &Record)| {
        while let Some(earlier) = returns.next_if(|it| records[*it].returned < record.invoked) {
            if let Some(value) = value(&records[earlier]).filter(|value| *value > highest) {
                (highest, source) = (value, Some(earlier));
            }
        }
        (highest, source.unwrap_or(call))
    };
    records.iter().enumerate().map(floor).collect()
}

/// Returns, for each call, the revision that the store had reached before the call began.
pub(super) fn check(records: &[Record]) -> Result<Vec<i64>, Stop> {
    let floors = floors(records, 1, reached);
    for (call, (record, &(floor, source))) in records.iter().zip(&floors).enumerate() {
        if reported(record).is_some_and(|revision| revision < floor)
            || created(record) == Some(floor)
            || named_if(record, Some(Rejection::Future)).is_some_and(|(named, _)| named <= floor)
        {
            let why = format!("the store had reached revision {floor} before this call began");
            return Err(Stop::contradiction(call, source, why));
        }
        if let (Some((named, _)), Some(current)) = (named_if(record, None), reported(record))
            && named > current
        {
            let why =
                format!("revision {named} was read while the store was at revision {current}");
            return Err(Stop::contradiction(call, call, why));
        }
    }
    check_compacted_is_rejected(records)?;
    check_rejected_is_compacted(records)?;
    Ok(floors.into_iter().map(|(floor, _)| floor).collect())
}

fn check_compacted_is_rejected(records: &[Record]) -> Result<(), Stop> {
    let mut compactions = BTreeMap::new();
    for (call, (floor, source)) in floors(records, -1, compacted).into_iter().enumerate() {
        let Some((revision, max_compacted)) = named_if(&records[call], None) else {
            continue;
        };
        if floor > max_compacted {
            let why = format!("the store was compacted to revision {floor} before this call began");
            return Err(Stop::contradiction(call, source, why));
        }
        if matches!(records[call].input, Request::Compact(_))
            && let Some(other) = compactions.insert(revision, call)
        {
            let why = format!("two compactions to revision {revision} succeeded");
            return Err(Stop::contradiction(call, other, why));
        }
    }
    Ok(())
}

fn check_rejected_is_compacted(records: &[Record]) -> Result<(), Stop> {
    // The highest revision that the first `n` calls may have compacted, for each `n`.
    let mut ceilings = vec![-1];
    for (call, record) in records.iter().enumerate() {
        let mut ceiling = ceilings[call];
        if let Request::Compact(revision) = record.input
            && record
                .output
                .as_ref()
                .is_none_or(|it| it.rejection.is_none())
        {
            ceiling = revision.max(ceiling);
        }
        ceilings.push(ceiling);
    }
    for (call, record) in records.iter().enumerate() {
        if let Some((revision, max_compacted)) = named_if(record, Some(Rejection::Compacted))
            && ceilings[records.partition_point(|it| it.invoked < record.returned)] <= max_compacted
        {
            let why = format!("no request can have compacted revision {revision} by then");
            return Err(Stop::impossible(call, why));
        }
    }
    Ok(())
}
