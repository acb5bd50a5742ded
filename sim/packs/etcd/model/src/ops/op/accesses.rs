//! Describes operations in the service-independent terms from which symptoms are proved.

use super::{Op, TxnStep};
use crate::ops::{KeyValue, LeaseOp, Output, work_key};
use squall_history::Access;

type Accesses<'o> = Vec<Access<&'o str>>;

/// Returns what `op` did to `key`. Reads that may return an old state are left out.
pub(super) fn accesses<'o>(op: &'o Op, key: &str, output: Option<&'o Output>) -> Accesses<'o> {
    let found = |kvs: &'o [KeyValue]| {
        let own = kvs.iter().find(|kv| kv.key == key);
        Access::Read(own.map(|kv| kv.value.as_str()))
    };
    let opaque_if = |is_used: bool| Vec::from_iter(is_used.then_some(Access::Opaque));
    match (op.sent(), output) {
        (Op::Once { op, .. }, Some(Output::Once { output, .. })) => accesses(op, key, Some(output)),
        (Op::Once { op, .. }, _) => accesses(op, key, output),
        (op, _) if op.key().is_some_and(|own| own != key) => vec![],
        (Op::Get { .. }, _) => step(None, output),
        (Op::Put { value, .. }, _) => step(Some(Some(value)), output),
        (Op::Delete { .. }, _) => step(Some(None), output),
        (Op::Cas { expect, value, .. }, _) => {
            let (expect, value) = (expect.as_deref(), Some(value.as_str()));
            match output {
                Some(Output::Swapped { yes: true }) => {
                    vec![Access::Read(expect), Access::Write(value)]
                }
                Some(Output::Swapped { yes: false }) => {
                    vec![Access::Differs(expect), Access::Rejected(value)]
                }
                _ => vec![Access::Write(value)],
            }
        }
        (Op::Range { prefix, at: None }, Some(Output::Ranged { kvs })) => {
            Vec::from_iter(key.starts_with(prefix).then(|| found(kvs)))
        }
        (op @ Op::Txn { .. }, _) => transaction(op, key, output),
        (Op::DeleteRange { from, to }, _) if (from.as_str()..to.as_str()).contains(&key) => {
            match output {
                Some(Output::Removed { kvs, .. }) => deletion(found(kvs)),
                _ => vec![Access::Write(None)],
            }
        }
        (
            Op::Reads {
                reads,
                put,
                serializable: false,
            },
            _,
        ) => {
            let ranges = match output {
                Some(Output::ReadAll { ranges }) => &ranges[..],
                _ => &[],
            };
            let all = reads.iter().zip(ranges);
            let own = all.filter(|(read, _)| read.at.is_none() && key.starts_with(&read.prefix));
            let put = put.iter().filter(|put| put.key == key);
            let write = put.map(|put| Access::Write(Some(put.value.as_str())));
            own.map(|(_, kvs)| found(kvs)).chain(write).collect()
        }
        (Op::Lease(LeaseOp::Attach { key: own, .. }), _) => opaque_if(own == key),
        (Op::Line(request), _) => {
            let rest = key.strip_prefix(request.name());
            opaque_if(rest.is_some_and(|it| it.starts_with('/')) || key == work_key(request.name()))
        }
        (Op::Kv(request), _) => opaque_if(request.puts().any(|put| put.key == key)),
        _ => vec![],
    }
}

/// Describes a delete that reports what it found.
fn deletion(found: Access<&str>) -> Accesses<'_> {
    match found {
        Access::Read(None) => vec![found],
        _ => vec![found, Access::Write(None)],
    }
}

/// Describes a get, or a put or a delete that stores `written`.
fn step<'o>(written: Option<Option<&'o str>>, output: Option<&'o Output>) -> Accesses<'o> {
    match (written, output) {
        (None, Some(Output::Got { value })) => vec![Access::Read(value.as_deref())],
        (Some(None), Some(Output::Deleted { count: 0 })) => deletion(Access::Read(None)),
        (Some(None), Some(Output::Deleted { .. })) => deletion(Access::Differs(None)),
        _ => Vec::from_iter(written.map(Access::Write)),
    }
}

fn transaction<'o>(op: &'o Op, key: &str, output: Option<&'o Output>) -> Accesses<'o> {
    let Op::Txn {
        compare,
        then,
        otherwise,
    } = op
    else {
        return vec![];
    };
    let writes = |steps: &'o [TxnStep]| {
        let own = steps.iter().filter(|step| step.key() == key);
        own.filter_map(TxnStep::written_value)
    };
    let Some(Output::Txn { succeeded, results }) = output else {
        let possible = writes(then).chain(writes(otherwise));
        return possible.map(Access::Write).collect();
    };
    let compared = compare.iter().filter(|it| it.key == key);
    let compared = compared.map(|it| it.equals.as_deref());
    let (mut all, taken, skipped): (Accesses<'o>, _, _) = match (succeeded, compare.len()) {
        (true, _) => (compared.map(Access::Read).collect(), then, otherwise),
        (false, 1) => (compared.map(Access::Differs).collect(), otherwise, then),
        (false, _) => (vec![], otherwise, then),
    };
    for (index, own) in taken.iter().enumerate().filter(|(_, it)| it.key() == key) {
        all.extend(step(own.written_value(), results.get(index)));
    }
    all.extend(writes(skipped).map(Access::Rejected));
    all
}
