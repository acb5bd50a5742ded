//! Support for the tests of checkers.

use squall_history::Party;
use squall_judge::{Verdict, stored::hosts_in};

/// Returns `verdict`, after asserting that its witness lists each node that its summary names.
#[track_caller]
pub(crate) fn with_listed_nodes(verdict: Verdict) -> Verdict {
    if let Verdict::Invalid(witness) = &verdict {
        for node in hosts_in(&witness.summary).filter(|host| matches!(host, Party::Node(_))) {
            assert!(
                witness.hosts.contains(&node),
                "{node} is missing from {witness:#?}"
            );
        }
    }
    verdict
}
