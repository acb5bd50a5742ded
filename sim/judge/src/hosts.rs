//! Recovers the hosts of a violation, for which the released [`Witness`](crate::Witness) has no
//! field. They only order guesses, such as which stacks to show first, and never decide a verdict.

use squall_history::{ClientId, NodeId, Party};

/// Returns the hosts that a checker's summary or reason names, such as `n2` and `c1`.
pub fn named_hosts(summary: &str) -> impl Iterator<Item = Party> {
    let words = summary.split(|c: char| !c.is_ascii_alphanumeric());
    words.filter_map(|word| match word.split_at_checked(1)? {
        ("n", id) => Some(Party::Node(NodeId(id.parse().ok()?))),
        ("c", id) => Some(Party::Client(ClientId(id.parse().ok()?))),
        _ => None,
    })
}
