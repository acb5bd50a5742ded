//! Checks the `operations.json` files that etcd's robustness tests save for each client.
//!
//! The store starts empty at revision 1, and leases do not expire, as those tests assume. Requests
//! that cannot affect the store and need not be linearizable are skipped and counted in a remark.

mod record;
mod store;
#[cfg(test)]
mod tests;

use squall_linear::{
    CheckResult, Model, NEVER, Options, RawCall, RawHistory, RawOutcome, Remark, UnsupportedCall,
    Value, check_history,
};
use std::collections::BTreeSet;
use store::{Operation, Request, Response, Store};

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
    let parse = |call: &RawCall| {
        record::parse(call).map_err(|what| UnsupportedCall {
            kind: call.kind.to_string(),
            process: call.process.clone(),
            what,
        })
    };
    let (mut observed, mut skipped) = (Observed::default(), 0);
    for call in &history.calls {
        match parse(call)? {
            Some((request, response)) => observed.add(&request, response.as_ref()),
            None => skipped += 1,
        }
    }
    let store = Store {
        counts_versions: observed.versions,
    };
    let simplified = |call: &RawCall, _| {
        Ok(parse(call)?.map(|(request, response)| observed.simplify(request, response)))
    };
    let mut judged = check_history(|_, _| vec![store], simplified, false, &history, options)?;
    let mut remark = |count: u64, what: &str| {
        judged.remarks.extend((count > 0).then(|| Remark {
            what: what.into(),
            count,
            line: None,
        }))
    };
    remark(
        skipped,
        "of the records went unchecked: reads at a given revision, failed reads, compactions \
         and defragmentations",
    );
    if history.calls.len() > 1
        && history
            .calls
            .windows(2)
            .all(|pair| pair[0].process == pair[1].process)
    {
        remark(
            history.calls.len() as u64,
            "records are all from one client; for a whole report, concatenate \
             client-*/operations.json",
        );
    }
    Ok(judged)
}

/// Returns a copy of the history for display in reports. Each call's input and output are replaced
/// by a description such as `put a=1: revision 2`, which is stored as the call's kind.
pub fn describe_calls(history: &RawHistory) -> RawHistory {
    let describe = |call: RawCall| {
        let Ok(Some((request, response))) = record::parse(&call) else {
            return call;
        };
        let kind = Store {
            counts_versions: true,
        }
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

/// The data that a history depends on: the values that appear in responses, and whether any call
/// uses key versions. The linearizability search ignores other values and unused versions, so that
/// it has fewer states to explore.
#[derive(Default)]
struct Observed {
    values: BTreeSet<Value>,
    versions: bool,
}

impl Observed {
    fn add(&mut self, request: &Request, response: Option<&Response>) {
        self.versions |= matches!(request, Request::Txn { conditions, .. }
            if conditions.iter().any(|condition| condition.version > 0));
        for (_, entry) in response
            .iter()
            .flat_map(|response| &response.results)
            .flat_map(|result| &result.entries)
        {
            self.values.insert(entry.value.clone());
            self.versions |= entry.version != 0;
        }
    }

    /// Simplifies a request whose outcome is unknown: each written value that appears in no
    /// response is replaced with the same placeholder. The linearizability search can then treat
    /// such writes as interchangeable.
    fn simplify(
        &self,
        mut request: Request,
        response: Option<Response>,
    ) -> (Request, Option<Response>) {
        if let (
            Request::Txn {
                success, failure, ..
            },
            None,
        ) = (&mut request, &response)
        {
            for operation in success.iter_mut().chain(failure) {
                if let Operation::Put { value, .. } = operation
                    && !self.values.contains(value)
                {
                    *value = Value::list([Value::text("unread")]);
                }
            }
        }
        (request, response)
    }
}
