//! A grow-only set whose reads may lag, as in Jepsen's `set-full`.
//!
//! An element is tracked from the invocation of its first add that did not fail, and it is *known*
//! once an add or a read that contains it completes. Of the reads that complete while it is tracked,
//! the last one to be invoked decides. If that read contains the element, it is *stable*. If not,
//! and the element was known before that read was invoked, it is *lost*.
//!
//! A lost or duplicated element makes the history invalid. Unlike in Jepsen, so does a read of an
//! element that is not tracked. Without a stable element, the verdict is unknown.

use crate::{
    call::{Call, NEVER},
    check::{CheckResult, HistoryVerdict, Options},
    conversion::{UnsupportedCall, bad_input, bad_output},
    explain::Counterexample,
    model::Refutation,
    raw::{RawCall, RawHistory, RawOutcome, Value},
};
use rustc_hash::FxHashMap;
use squall_collections::LookupSet;
use std::collections::BTreeMap;

struct Element<'h> {
    /// The element's first add that did not fail.
    add: &'h RawCall,
    /// The first call to complete that shows the element to be in the set: either its add, or a
    /// read that contains it.
    known: Option<&'h RawCall>,
    /// The invocation position of the latest read that contains the element.
    present: Option<usize>,
}

impl<'h> Element<'h> {
    fn confirm(&mut self, call: &'h RawCall) {
        if self
            .known
            .is_none_or(|known| call.returned < known.returned)
        {
            self.known = Some(call);
        }
    }
}

/// The result for one set.
#[derive(Default)]
struct Summary {
    stable: usize,
    violation: Option<Counterexample>,
}

pub(super) fn check_raw(
    history: &RawHistory,
    _: &mut Options<'_>,
) -> Result<CheckResult, UnsupportedCall> {
    let mut keys: BTreeMap<Option<&Value>, Vec<&RawCall>> = BTreeMap::new();
    history
        .calls
        .iter()
        .for_each(|call| keys.entry(call.key.as_ref()).or_default().push(call));
    let calls = history
        .calls
        .iter()
        .filter(|call| !matches!(call.end, RawOutcome::Failed(_)))
        .count();
    let mut judged = CheckResult {
        calls,
        keys: keys.len().max(1),
        verdict: HistoryVerdict::Linearizable(vec![]),
        remarks: vec![],
    };
    for (key, calls) in &keys {
        let summary = summarize(*key, calls)?;
        if let Some(violation) = summary.violation {
            judged.verdict = HistoryVerdict::Not(Box::new(violation));
            break;
        }
        if summary.stable == 0 {
            let of = key.map_or(String::new(), |key| format!(" of key {key}"));
            judged.verdict = HistoryVerdict::Unknown(format!(
                "cannot tell whether the set keeps its elements: no final read confirmed that any \
                 element{of} is present. Record a successful read after the adds"
            ));
        }
    }
    Ok(crate::check::require_success(history, judged))
}

fn summarize(key: Option<&Value>, calls: &[&RawCall]) -> Result<Summary, UnsupportedCall> {
    let mut elements: FxHashMap<&Value, Element<'_>> = FxHashMap::default();
    let mut reads: Vec<(&RawCall, &[Value])> = vec![];
    for &call in calls {
        match (&*call.kind, &call.end) {
            ("add", RawOutcome::Failed(_)) => {}
            ("add", end) => {
                let element = elements.entry(&call.input).or_insert(Element {
                    add: call,
                    known: None,
                    present: None,
                });
                if matches!(end, RawOutcome::Ok(_)) {
                    element.confirm(call);
                }
            }
            ("read", RawOutcome::Ok(Some(Value::List(members)))) => reads.push((call, members)),
            ("read", RawOutcome::Ok(Some(Value::Nil))) => reads.push((call, &[])),
            ("read", RawOutcome::Ok(Some(_))) => return bad_output(call, "a list"),
            ("read", _) => {}
            _ => return bad_input(call, "add or read"),
        }
    }
    reads.retain(|(read, _)| read.returned != NEVER);
    reads.sort_by_key(|(read, _)| read.returned);
    let mut summary = Summary::default();
    for &(read, members) in &reads {
        let mut listed = LookupSet::default();
        for member in members {
            if !listed.insert(member) {
                summary.violation = Some(violation(
                    key,
                    &[read],
                    format!("the read contains {member} more than once"),
                ));
                return Ok(summary);
            }
            let element = elements.get_mut(member);
            let Some(element) = element.filter(|element| element.add.invoked < read.returned)
            else {
                let why =
                    format!("the read contains {member}, but no add can have inserted it by then");
                summary.violation = Some(violation(key, &[read], why));
                return Ok(summary);
            };
            element.confirm(read);
            element.present = element.present.max(Some(read.invoked));
        }
    }
    // For each read, the last to be invoked among it and the reads that complete after it.
    let mut finals: Vec<&RawCall> = reads.iter().map(|(read, _)| *read).collect();
    for at in (1..finals.len()).rev() {
        if finals[at].invoked > finals[at - 1].invoked {
            finals[at - 1] = finals[at];
        }
    }
    let mut lost = vec![];
    for (value, element) in &elements {
        let Some(&last) =
            finals.get(reads.partition_point(|(read, _)| read.returned <= element.add.invoked))
        else {
            continue;
        };
        if element.present == Some(last.invoked) {
            summary.stable += 1;
        } else if let Some(known) = element.known.filter(|known| known.returned < last.invoked) {
            lost.push((known, *value, last));
        }
    }
    if let Some(&(known, value, last)) = lost
        .iter()
        .min_by_key(|(known, value, _)| (known.returned, *value))
    {
        let more = if lost.len() > 1 {
            format!("; {} elements are lost in total", lost.len())
        } else {
            String::new()
        };
        let how = if &*known.kind == "add" {
            "acknowledged"
        } else {
            "read"
        };
        let why = format!(
            "{value} was {how} before the final read was invoked, but that read does not contain \
             it{more}"
        );
        summary.violation = Some(violation(key, &[known, last], why));
    }
    Ok(summary)
}

/// Builds a counterexample from these calls, of which the last is the offending read.
fn violation(key: Option<&Value>, calls: &[&RawCall], why: String) -> Counterexample {
    let span = |call: &&RawCall| Call {
        id: call.id,
        input: (),
        output: Some(()),
        invoked: call.invoked,
        returned: call.returned,
    };
    let ids: Vec<_> = calls.iter().map(|call| call.id).collect();
    let found = Refutation {
        call: ids[ids.len() - 1],
        calls: ids,
        possible: String::new(),
        why,
        minimal: true,
    };
    Counterexample::from_refutation(
        key.cloned(),
        &calls.iter().map(span).collect::<Vec<_>>(),
        &found,
    )
}
