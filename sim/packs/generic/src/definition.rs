//! The definition of a workload, from which the checkers and the final reads take all that is
//! specific to it.

use crate::{
    balance_ranges::BalanceRanges,
    checks::calls::{Access, Call, Object},
    response::Response,
    spec::WorkloadSpec,
};
use squall_collections::Collect;
use squall_history::View;
use squall_judge::{Checker, Sink, Verdict};
use squall_linear::RawCall;
use squall_scenario::workloads::{Kind, WorkloadKind};
use std::collections::{BTreeMap, BTreeSet};

/// A workload. A shared checker skips it if the field of that name is `None`.
pub(crate) struct Definition {
    pub(crate) spec: &'static WorkloadSpec,
    pub(crate) kind: WorkloadKind,
    /// Adjusts a call for the workload's model. It starts with the request's name and `value`.
    pub(crate) to_model: fn(Call<'_>, &mut RawCall),
    /// Describes a sign in the workload's calls that the client is misconfigured.
    pub(crate) client_setup: fn(&[Call<'_>]) -> Option<String>,
    pub(crate) known_values: Option<fn(&Object<'_>, &Sink) -> Verdict>,
    /// Checks a final read of an object with acknowledged writes. Without it, no such read is made.
    pub(crate) durable: Option<fn(&View<'_>, &Object<'_>, &Access<'_>) -> Verdict>,
    /// Checks an object whose guarantee allows no stale reads.
    pub(crate) linearizable: Option<fn(&View<'_>, &Object<'_>) -> Verdict>,
    /// Checks an object whose guarantee is read-after-write.
    pub(crate) missed_write: Option<fn(&Object<'_>) -> Option<Verdict>>,
    /// Returns whether a read's response, which has these values, reflects every acknowledged
    /// write. If reads may be stale, the final read is repeated until it does.
    pub(crate) is_complete: fn(&Writes, &Response, &[String]) -> bool,
    /// Returns whether reads that are not complete show a violation, unless the service catches up.
    pub(crate) is_overdue: fn(&Writes) -> bool,
    /// The workload's own checker, and the rule that each kind of its violations breaks.
    pub(crate) checker: Option<(Checker, RuleOf)>,
}

type RuleOf = fn(&str) -> Option<&'static str>;

impl Definition {
    /// Defines a workload with the arguments `K` and no checks.
    pub(crate) const fn new<K: Kind>(spec: &'static WorkloadSpec) -> Definition {
        Definition {
            spec,
            kind: WorkloadKind::of::<K>(),
            to_model: |_, _| {},
            client_setup: |_| None,
            known_values: None,
            durable: None,
            linearizable: None,
            missed_write: None,
            is_complete: |writes, _, values| {
                let present: BTreeSet<&String> = values.iter().collect_set();
                writes
                    .acknowledged()
                    .all(|(value, _)| present.contains(value))
            },
            is_overdue: |writes| writes.acknowledgements > 0,
            checker: None,
        }
    }
}

/// The writes to one key so far.
#[derive(Default)]
pub(crate) struct Writes {
    /// The logical times at which the write of each value was invoked and acknowledged.
    pub(crate) times: BTreeMap<String, (u64, Option<u64>)>,
    /// The values that operations have removed and returned.
    pub(crate) taken: BTreeSet<String>,
    /// The number of operations that may have removed a value without returning it.
    pub(crate) unknown_takes: usize,
    pub(crate) attempts: u64,
    pub(crate) acknowledgements: u64,
    /// The balances that the transfers of a bank can have left.
    pub(crate) balances: BalanceRanges,
    /// True if the last successful read of a bank has returned another balance.
    pub(crate) has_unexplained_balance: bool,
}

impl Writes {
    /// Returns the value of each acknowledged write, with the time of its invocation.
    pub(crate) fn acknowledged(&self) -> impl Iterator<Item = (&String, u64)> {
        let writes = self.times.iter();
        writes.filter_map(|(value, (invoked, done))| done.map(|_| (value, *invoked)))
    }
}
