//! Hash slots, the unit in which keys are assigned to Raft groups and moved between them. Clients
//! and scenarios call a slot a *shard*.
//!
//! A key's slot is a hash of its *routing key*. That is its leading `{tag}` if it has one, or else
//! its prefix up to and including the first `/`, or else the whole key. So `{alice}/mail` and
//! `{alice}/todo` always share a slot, and so do `a/1` and `a/2`.

use crate::{
    pb::etcdserverpb::{Compare, TxnRequest, request_op::Request},
    refusals::CROSS_SHARD_PREFIX,
};
use tonic::Status;

/// The number of slots.
pub const SLOTS: u16 = 64;

/// The number of a hash slot, from 0 to 63.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Slot(pub u16);

/// Returns the Raft group that initially owns a hash slot. The slots are divided into equal,
/// contiguous ranges among groups 1 to `last`.
pub(crate) fn initial_owner(Slot(slot): Slot, last: u64) -> u64 {
    1 + u64::from(slot) * last / u64::from(SLOTS)
}

/// Returns the routing key (the part of `key` that is hashed to choose a slot), and whether that
/// part ends in `}` or `/`. If so, all keys that start with it share a slot.
fn routing_key(key: &[u8]) -> (&[u8], bool) {
    let upto = |byte: u8| key.iter().position(|b| *b == byte);
    let end = if key.first() == Some(&b'{') {
        upto(b'}')
    } else {
        upto(b'/')
    };
    match end {
        Some(last) => (&key[..=last], true),
        None => (key, false),
    }
}

/// Returns the slot of a key.
pub fn slot_of(key: &[u8]) -> Slot {
    Slot((crc32c::crc32c(routing_key(key).0) % u32::from(SLOTS)) as u16)
}

/// Returns the slot of an etcd key range, or `None` if the range may span several slots.
///
/// An empty `range_end` means only `key`, and `"\0"` means all keys from `key` on.
pub fn slot_of_range(key: &[u8], range_end: &[u8]) -> Option<Slot> {
    let (routing, is_terminated) = routing_key(key);
    let at_most_one_key = range_end.is_empty()
        || range_end <= key && range_end != [0]
        || range_end.strip_prefix(key) == Some(&[0]);
    // Keys with this routing key sort before the same prefix with its last byte incremented.
    let within = |routing: &[u8]| match routing.split_last() {
        Some((last, rest)) => range_end != [0] && range_end <= &[rest, &[last + 1]].concat()[..],
        None => false,
    };
    (at_most_one_key || is_terminated && within(routing)).then(|| slot_of(key))
}

/// A check that all keys of a request are in the same slot.
#[derive(Default)]
pub(crate) struct SingleSlot<'r> {
    first: Option<(Slot, &'r [u8])>,
}

/// Formats a key or range for an error message.
fn describe_range(key: &[u8], range_end: &[u8]) -> String {
    let text = |bytes: &[u8]| bytes.escape_ascii().to_string();
    match range_end {
        [] => format!("{:?}", text(key)),
        [0] => format!("the range from {:?}", text(key)),
        end => format!("{:?} to {:?}", text(key), text(end)),
    }
}

const ROUTING_HINT: &str =
    "keys share a shard if they have the same leading {tag}, or the same prefix up to the first /";

fn cross_shard_error(keys: String) -> Status {
    Status::failed_precondition(format!("{CROSS_SHARD_PREFIX} {keys}: {ROUTING_HINT}"))
}

impl<'r> SingleSlot<'r> {
    /// Adds a key range to the set of keys that must share one hash slot.
    ///
    /// # Errors
    /// Fails if the range may span several slots, or is in a different slot than the ranges added
    /// earlier.
    pub(crate) fn add(&mut self, key: &'r [u8], range_end: &'r [u8]) -> Result<(), Status> {
        let Some(slot) = slot_of_range(key, range_end) else {
            let range = describe_range(key, range_end);
            return Err(cross_shard_error(format!(
                "{range} may span several shards"
            )));
        };
        let (first_slot, first_key) = *self.first.get_or_insert((slot, key));
        if first_slot == slot {
            return Ok(());
        }
        let (one, another) = (
            describe_range(first_key, &[]),
            describe_range(key, range_end),
        );
        Err(cross_shard_error(format!(
            "{one} and {another} are in different shards"
        )))
    }

    /// Adds every key range that a transaction may read or write.
    ///
    /// # Errors
    /// Fails if a range may span several slots, or is in a different slot than the ranges added
    /// earlier.
    pub(crate) fn add_txn(&mut self, txn: &'r TxnRequest) -> Result<(), Status> {
        txn.compare
            .iter()
            .try_for_each(|Compare { key, range_end, .. }| self.add(key, range_end))?;
        txn.success
            .iter()
            .chain(&txn.failure)
            .try_for_each(|op| match &op.request {
                Some(Request::RequestRange(range)) => self.add(&range.key, &range.range_end),
                Some(Request::RequestPut(put)) => self.add(&put.key, &[]),
                Some(Request::RequestDeleteRange(delete)) => {
                    self.add(&delete.key, &delete.range_end)
                }
                Some(Request::RequestTxn(inner)) => self.add_txn(inner),
                None => Ok(()),
            })
    }

    /// Returns the hash slot that all added keys share, or `None` if no key was added.
    pub(crate) fn slot(&self) -> Option<Slot> {
        self.first.map(|(slot, _)| slot)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn routes_keys_by_tag_or_first_segment() {
        let together =
            |a: &str, b: &str| routing_key(a.as_bytes()).0 == routing_key(b.as_bytes()).0;
        assert!(
            together("{alice}/mail", "{alice}todo")
                && together("a/1", "a/2/3")
                && together("a", "a")
        );
        assert!(
            !together("{alice}", "{bob}")
                && !together("a/1", "b/1")
                && !together("ab", "a")
                && !together("a", "a/1")
        );
        // A slash does not end a tag, and an unclosed tag makes the whole key the routing key.
        assert!(together("{a/b}1", "{a/b}2") && !together("{a/1", "{a/2"));
    }

    #[test]
    fn range_has_a_slot_only_if_all_its_keys_share_it() {
        let one = |key: &str, end: &str| slot_of_range(key.as_bytes(), end.as_bytes()).is_some();
        assert!(
            one("a/", "a0")
                && one("a/1", "a/2")
                && one("a/1", "a0")
                && one("{t}", "{t~")
                && one("{t}x", "{t}y")
        );
        assert!(
            one("a", "") && one("a", "a\0") && one("b", "a"),
            "a single key or an empty range has a slot"
        );
        assert!(
            !one("a", "b")
                && !one("a/", "a1")
                && !one("a/", "\0")
                && !one("{t", "{u")
                && !one("a", "a0")
        );
        // Check exhaustively that every key inside such a range has the range's slot.
        const PARTS: [&str; 9] = ["", "a", "b", "/", "{", "}", "0", "\0", "~"];
        let keys: Vec<String> = PARTS
            .iter()
            .flat_map(|a| {
                PARTS
                    .iter()
                    .flat_map(move |b| PARTS.iter().map(move |c| format!("{a}{b}{c}")))
            })
            .collect();
        let mut checked = 0;
        for key in keys.iter().filter(|key| !key.is_empty()) {
            for end in keys.iter().filter(|end| *end > key) {
                let Some(slot) = slot_of_range(key.as_bytes(), end.as_bytes()) else {
                    continue;
                };
                for inside in keys.iter().filter(|k| *k >= key && *k < end) {
                    assert_eq!(
                        slot_of(inside.as_bytes()),
                        slot,
                        "{inside:?} in {key:?}..{end:?}"
                    );
                    checked += u32::from(inside != key);
                }
            }
        }
        assert!(checked > 1_000, "{checked}");
    }

    #[test]
    fn cross_shard_error_names_the_keys() {
        let mut all = SingleSlot::default();
        all.add(b"a/1", b"").unwrap();
        all.add(b"a/", b"a0").unwrap();
        assert_eq!(all.slot(), Some(slot_of(b"a/9")));
        assert!(
            all.add(b"b/1", b"")
                .unwrap_err()
                .message()
                .contains("\"a/1\" and \"b/1\"")
        );
        assert!(
            all.add(b"x", b"\0")
                .unwrap_err()
                .message()
                .contains("the range from \"x\"")
        );
    }
}
