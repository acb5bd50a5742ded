//! Checks the `operations.json` files that etcd's robustness tests save for each client.
//!
//! The store starts empty at revision 1, and leases do not expire, as those tests assume. The
//! revisions in the responses decide nearly every history, and the general search decides the rest.
//! Records that cannot be checked are counted in a remark.

mod generate;
#[cfg(test)]
mod oracle_tests;
mod record;
mod revisions;
mod store;
#[cfg(test)]
mod tests;

pub use generate::{ReportSpec, generate};

use revisions::{Stop, Violation};
use squall_collections::{DynSort, Lookup, LookupSet};
use squall_linear::{
    CheckResult, Effort, HistoryVerdict, Model, NEVER, Options, RawCall, RawHistory, RawOutcome,
    Remark, UnsupportedCall, Value, check_history,
};
use store::{Operation, Record, Request, Store};

/// The number of unknown outcomes up to which the general search is fast enough to be used just for
/// its counterexample.
const FEW_UNKNOWN: usize = 4;

/// Checks that a history from etcd's robustness tests is linearizable. Use
/// [`squall_linear::formats::load`] to read the history from those tests' operation records, which
/// are in the format of the Porcupine checker.
///
/// # Errors
/// Returns an error if a record is not in the format of etcd's robustness tests.
pub fn check(
    history: &RawHistory,
    options: &mut Options<'_>,
) -> Result<CheckResult, UnsupportedCall> {
    let history = RawHistory {
        calls: history.calls.iter().map(reopen_if_unknown).collect(),
        remarks: vec![],
    };
    let mut records = parse(&history)?;
    merge_unread_values(&mut records);
    let result = |verdict| CheckResult {
        calls: records.len(),
        keys: 1,
        verdict,
        remarks: remarks(&history, records.len()),
    };
    if records.iter().all(|record| record.output.is_none()) {
        return Ok(result(HistoryVerdict::nothing_succeeded()));
    }
    Ok(result(
        match revisions::linearize(&records, &mut *options.watchdog) {
            Ok(Some(order)) => {
                let order = if options.order { order } else { vec![] };
                HistoryVerdict::Linearizable(vec![(None, order)])
            }
            Ok(None) => search(&history, &records, options),
            Err(Stop::Watchdog) => HistoryVerdict::Unknown(
                "the search was stopped before it had found the write behind every revision".into(),
            ),
            Err(Stop::Violation(violation)) => {
                let verdict = HistoryVerdict::Not(Box::new(violation.counterexample(&records)));
                (options.found)(&result(verdict.clone()));
                minimized(&violation, &history, &records, options).unwrap_or(verdict)
            }
        },
    ))
}

fn parse(history: &RawHistory) -> Result<Vec<Record>, UnsupportedCall> {
    let mut records = vec![];
    for call in &history.calls {
        let parsed = record::parse(call).map_err(|what| UnsupportedCall {
            kind: call.kind.to_string(),
            process: call.process.clone(),
            what,
        })?;
        records.extend(parsed.map(|(input, output)| Record {
            id: call.id,
            input,
            output,
            invoked: call.invoked,
            returned: call.returned,
        }));
    }
    records.dyn_sort_by_key(|record| record.invoked);
    Ok(records)
}

/// Runs the general search, whose time is exponential in the number of unknown outcomes.
fn search(history: &RawHistory, records: &[Record], options: &mut Options<'_>) -> HistoryVerdict {
    let mut by_id = Lookup::default();
    for record in records {
        by_id.insert(record.id, record);
    }
    let parsed = |call: &RawCall| {
        Ok(by_id
            .get(&call.id)
            .map(|record| (record.input.clone(), record.output.clone())))
    };
    let result = check_history(
        |_, _| vec![Store::new(records)],
        parsed,
        false,
        history,
        options,
    );
    result.expect("the records are already parsed").verdict
}

/// Returns the general search's counterexample if `violation` has no witness and the search is cheap.
fn minimized(
    violation: &Violation,
    history: &RawHistory,
    records: &[Record],
    options: &mut Options<'_>,
) -> Option<HistoryVerdict> {
    let unknown = records.iter().filter(|record| record.output.is_none());
    if violation.has_witness()
        || options.explain == Effort::Nothing
        || unknown.count() > FEW_UNKNOWN
    {
        return None;
    }
    let may_explain = std::cell::RefCell::new(&mut options.may_explain);
    let poll = |progress| may_explain.borrow_mut()(progress);
    let mut limited = Options::with_callbacks(poll, poll, |_| {});
    limited.explain = options.explain;
    let verdict = search(history, records, &mut limited);
    matches!(verdict, HistoryVerdict::Not(_)).then_some(verdict)
}

fn remarks(RawHistory { calls, .. }: &RawHistory, checked: usize) -> Vec<Remark> {
    let has_one_client = calls.len() > 1 && calls.iter().all(|it| it.process == calls[0].process);
    let counts = [
        (
            calls.len() - checked,
            "of the records went unchecked: failed reads, rejected requests and defragmentations",
        ),
        (
            if has_one_client { calls.len() } else { 0 },
            "records are all from one client; for a whole report, concatenate \
             client-*/operations.json",
        ),
    ];
    let remark = |(count, what): (usize, &str)| {
        (count > 0).then(|| Remark {
            what: what.into(),
            count: count as u64,
            line: None,
        })
    };
    counts.into_iter().filter_map(remark).collect()
}

/// Returns a copy of the history for display in reports. Each call's input and output are replaced
/// by a description such as `put a=1: revision 2`, which is stored as the call's kind.
pub fn describe_calls(history: &RawHistory) -> RawHistory {
    let describe = |call: RawCall| {
        let Ok(Some((request, response))) = record::parse(&call) else {
            return call;
        };
        let kind = Store::default()
            .show_call(&request, response.as_ref())
            .into();
        RawCall {
            kind,
            input: Value::Nil,
            end: if response.is_some() {
                RawOutcome::Ok(None)
            } else {
                RawOutcome::Unknown
            },
            ..call
        }
    };
    RawHistory {
        calls: history
            .calls
            .iter()
            .map(reopen_if_unknown)
            .map(describe)
            .collect(),
        remarks: history.remarks.clone(),
    }
}

/// Marks a call that ended with an error as having an unknown outcome, because it may take effect
/// at any later time.
fn reopen_if_unknown(call: &RawCall) -> RawCall {
    match &call.end {
        RawOutcome::Ok(Some(output)) if record::is_unknown(output) => RawCall {
            end: RawOutcome::Unknown,
            returned: NEVER,
            ..call.clone()
        },
        RawOutcome::Ok(_) | RawOutcome::Failed(_) | RawOutcome::Unknown => call.clone(),
    }
}

/// In the requests whose outcome is unknown, replaces each value that appears in no response with
/// the same placeholder. The searches can then treat such writes as interchangeable.
fn merge_unread_values(records: &mut [Record]) {
    let mut read = LookupSet::default();
    let responses = records.iter().filter_map(|record| record.output.as_ref());
    for result in responses.flat_map(|response| &response.results) {
        for (_, entry) in &result.entries {
            read.insert(entry.value.clone());
        }
    }
    for record in records.iter_mut().filter(|record| record.output.is_none()) {
        let Request::Txn {
            success, failure, ..
        } = &mut record.input
        else {
            continue;
        };
        for operation in success.iter_mut().chain(failure) {
            if let Operation::Put { value, .. } = operation
                && !read.contains(value)
            {
                *value = Value::list([Value::text("unread")]);
            }
        }
    }
}
