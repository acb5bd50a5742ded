//! Infers from a client's traffic which node served an attempt.

use squall_history::NodeId;
use squall_machine::Contact;
use std::collections::BTreeMap;

pub(crate) type Contacts = BTreeMap<NodeId, Contact>;

/// Returns the node that served a successful attempt: the last one that responded. Earlier exchanges
/// are lookups or redirects. If another exchange overlaps the last one, either may have been the
/// operation, so there is no result.
pub(crate) fn server(contacts: &Contacts) -> Option<NodeId> {
    let exchanges = || {
        contacts
            .iter()
            .filter_map(|(node, contact)| Some((contact.exchange?, *node)))
    };
    let ((sent, _), last) = exchanges().max()?;
    exchanges()
        .all(|((_, read), node)| node == last || read < sent)
        .then_some(last)
}

/// Returns whether an unsuccessful attempt got no further than the node that it was directed to.
pub(crate) fn ended_at(contacts: &Contacts, node: NodeId) -> bool {
    let Some(own) = contacts.get(&node) else {
        return contacts.is_empty();
    };
    let is_last = |(_, read)| {
        contacts
            .iter()
            .all(|(id, other)| *id == node || other.sent < read)
    };
    own.exchange.is_none_or(is_last)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_a_node_only_if_the_traffic_is_unambiguous() {
        // The positions of the send and the read for n1, n2 and so on. A read at 0 did not happen.
        for (traffic, expected, ends_at_first) in [
            (&[][..], None, true),
            (&[(1, 2)], Some(1), true),
            (&[(1, 2), (3, 4)], Some(2), false),
            (&[(1, 0), (2, 3)], Some(2), true),
            (&[(1, 3), (2, 0)], Some(1), true),
            (&[(1, 4), (2, 3)], None, true),
            (&[(1, 4), (2, 5), (3, 0)], None, true),
        ] {
            let mut contacts = Contacts::new();
            for (id, &(sent, read)) in (1..).zip(traffic) {
                let contact = contacts.entry(NodeId(id)).or_default();
                (contact.sent, contact.exchange) = (sent, (read > 0).then_some((sent, read)));
            }
            assert_eq!(server(&contacts), expected.map(NodeId), "{traffic:?}");
            assert_eq!(ended_at(&contacts, NodeId(1)), ends_at_first, "{traffic:?}");
        }
    }
}
