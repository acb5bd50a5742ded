//! Describes the anomalies of transactions by their common names, with every step.

use super::calls::{Access, Call};
use crate::response::{show, show_list};
use squall_history::OpEnd;
use squall_judge::{Witness, common_name};
use squall_linear::Anomaly;
use std::collections::BTreeSet;

/// Adds an example of each kind among `anomalies` to the witness of the first one.
pub(crate) fn describe(witness: &mut Witness, anomalies: &[Anomaly], calls: &[Call<'_>]) {
    let name = |kind: &'static str| common_name(kind).unwrap_or(kind);
    let (mut kinds, mut others) = (BTreeSet::new(), Vec::new());
    witness.details.clear();
    for anomaly in anomalies.iter().filter(|it| kinds.insert(it.kind)) {
        let title = format!("{} ({})", name(anomaly.kind), anomaly.kind);
        let involved = calls
            .iter()
            .filter(|call| anomaly.calls.iter().any(|it| it.0 == call.op.id.0));
        let lines = involved
            .map(transaction)
            .chain(anomaly.steps.iter().cloned());
        witness.details.push(format!("{title}:"));
        witness.details.extend(lines.map(|it| format!("  {it}")));
        others.extend((anomaly.kind != witness.kind).then_some(name(anomaly.kind)));
    }
    others.dedup();
    witness.summary = format!("{}: {}", name(witness.kind), witness.summary);
    if !others.is_empty() {
        witness.summary += &format!(". Also found: {}", others.join(", "));
    }
}

fn transaction(call: &Call<'_>) -> String {
    let step = |it: Access<'_>| match (it.op.observes(), call.response) {
        (true, Some(_)) => format!("{} {} -> {}", it.op.name, it.key, show_list(it.observed)),
        (true, None) => format!("{} {}", it.op.name, it.key),
        (false, _) => format!("{} {} {}", it.op.name, it.key, show(it.value)),
    };
    let outcome = match call.op.end {
        OpEnd::Ok(..) => "committed",
        OpEnd::Fail(_) => "aborted",
        OpEnd::Open => "outcome unknown",
    };
    let (id, steps) = (call.op.id, Vec::from_iter(call.accesses().map(step)));
    format!(
        "call {} ({}'s {id}, {outcome}): {}",
        id.0,
        call.op.client,
        steps.join("; ")
    )
}
