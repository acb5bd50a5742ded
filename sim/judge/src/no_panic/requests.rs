//! The `requests` rule: pairs behave like some serial order, and a cut write is done or not done.

use super::rule::{Evidence, Found, NO_PANIC, Rule};
use crate::{Witness, finding::Finding, stored::hosts_in};
use squall_history::{Agreement, Subject};

/// The kinds of violation of this rule.
const REQUEST_KINDS: [&str; 2] = ["request-race", "half-done"];

pub(super) const RULE: Rule = Rule {
    row: "requests",
    kinds: &[
        (
            REQUEST_KINDS[0],
            "Concurrent requests must behave like some serial order of them.",
        ),
        (
            REQUEST_KINDS[1],
            "An interrupted request must be done or not done, if necessary after a retry.",
        ),
    ],
    undecided_after: None,
    applies: |evidence| {
        evidence
            .comparison
            .as_ref()
            .is_some_and(|it| it.2.agreement.is_decided())
    },
    find,
};

fn find(evidence: &Evidence<'_>, found: &mut Vec<Found>) {
    let Some((index, at, comparison)) = &evidence.comparison else {
        return;
    };
    let kind = match comparison.agreement {
        Agreement::Race => REQUEST_KINDS[0],
        Agreement::HalfDone => REQUEST_KINDS[1],
        Agreement::Same | Agreement::SameButError | Agreement::Untested | Agreement::Doubtful => {
            return;
        }
    };
    let mut witness = Witness::new(kind, *at, vec![], comparison.summary.clone());
    witness.details.clone_from(&comparison.details);
    witness.hosts.extend(hosts_in(&comparison.summary));
    let subject = Subject::Endpoint(comparison.endpoints.first().cloned().unwrap_or_default());
    found.push((
        *index,
        Finding::new(NO_PANIC, witness).with_identity(subject.into()),
    ));
}
