//! Finds the clients that play no part in a run's violations, which timelines fold into one lane.

use crate::impact::{ImpactKind, impacts};
use squall_history::{ClientId, Entry, Party, View};
use squall_judge::{Witness, symptom_of};
use std::collections::BTreeSet;

/// Returns the clients that no witness names, that invoked none of the cited operations, and that no
/// fault has paused or killed. Returns none if the run has no violation, or only one such client.
pub(crate) fn bystanders(
    history: &[Entry],
    violations: &[(&'static str, &Witness)],
) -> BTreeSet<ClientId> {
    if violations.is_empty() {
        return BTreeSet::new();
    }
    let (mut hosts, mut cited) = (BTreeSet::new(), BTreeSet::new());
    for (checker, witness) in violations {
        hosts.extend(witness.hosts.iter().copied());
        cited.extend(witness.ops.iter().map(|op| op.0));
        let symptom = symptom_of(checker, witness, history);
        cited.extend(symptom.into_iter().flat_map(|symptom| symptom.ops));
    }
    for impact in impacts(history) {
        if matches!(impact.kind, ImpactKind::Down | ImpactKind::Paused) {
            hosts.extend(impact.targets.iter().copied());
        }
    }
    let view = View::new(history);
    let citing = view.ops().iter().filter(|op| cited.contains(&op.id.0));
    hosts.extend(citing.map(|op| Party::Client(op.client)));
    let mut clients = BTreeSet::from_iter(view.ops().iter().map(|op| op.client));
    clients.retain(|client| !hosts.contains(&Party::Client(*client)));
    if clients.len() == 1 {
        clients.clear();
    }
    clients
}
