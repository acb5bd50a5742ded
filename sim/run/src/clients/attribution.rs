//! Infers from a client's traffic which node served an attempt.

use squall_history::NodeId;
use squall_machine::Contact;
use std::collections::BTreeMap;

pub(crate) type Contacts = BTreeMap<NodeId, Contact>;

/// If several nodes responded, keeps only those that received the most keys and values of `op`, which
/// are its words with a digit. The order alone cannot separate a lookup before it from a ping after it.
pub(crate) fn retain_recipients(contacts: &mut Contacts, op: &impl ToString) {
    contacts.retain(|_, contact| contact.exchange.is_some());
    if contacts.len() < 2 {
        return;
    }
    let text = op.to_string();
    let words = text
        .split(|c: char| !c.is_alphanumeric())
        .map(str::as_bytes);
    let words = words.filter(|word| word.len() > 1 && word.iter().any(u8::is_ascii_digit));
    let received = |data: &[u8]| {
        let is_sent = |word: &&[u8]| data.windows(word.len()).any(|part| part == *word);
        words.clone().filter(is_sent).count()
    };
    let most = contacts
        .values()
        .map(|it| received(&it.data))
        .fold(1, usize::max);
    contacts.retain(|_, contact| received(&contact.data) == most);
    // A later exchange with one of them hides which received the operation last.
    let has_continued = |it: &Contact| received(&it.data[it.last_request..]) < most;
    if contacts.len() > 1 && contacts.values().any(has_continued) {
        contacts.clear();
    }
}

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
    fn the_data_separates_a_request_from_a_lookup_or_a_ping() {
        for (sent, expected) in [
            (&["SET k1 17", "PING"][..], Some(1)),
            (&["WHERE k1", "SET k1 17", "GET k1"], Some(2)),
            (&["SET k1 17", "SET k1 17"], Some(2)),
            (&["SET k1 17", "SET k1 17;PING"], None),
            (&["encrypted", "encrypted"], None),
            (&["encrypted"], Some(1)),
        ] {
            let mut contacts = Contacts::new();
            for (id, data) in (1..).zip(sent) {
                let (contact, at) = (contacts.entry(NodeId(id)).or_default(), 2 * u64::from(id));
                (contact.exchange, contact.data) = (Some((at, at + 1)), data.as_bytes().to_vec());
                contact.last_request = data.find(';').unwrap_or(0);
            }
            retain_recipients(&mut contacts, &"write k1=17");
            assert_eq!(server(&contacts), expected.map(NodeId), "{sent:?}");
        }
    }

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
