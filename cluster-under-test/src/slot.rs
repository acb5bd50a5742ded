//! Which keys stay together: the unit in which data is spread over Raft groups, and moves between them.
//!
//! A key's *routing key* is its leading `{tag}`, if it begins with one; else what it has up to its first `/`, with it; else all of it. The
//! *slot* is a hash of the routing key. So `{alice}/mail` and `{alice}/todo` are always in one slot, and so are `a/1` and `a/2`.

use crate::{
    pb::etcdserverpb::{Compare, TxnRequest, request_op::Request},
    refusals::ONE_SHARD,
};
use tonic::Status;

/// How many slots there are.
pub const SLOTS: u16 = 64;

/// A slot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Slot(pub u16);

/// The group that has a slot before it ever moved, of groups 1 to `last`: each has as many slots next to each other as any other.
pub(crate) fn first_owner(Slot(slot): Slot, last: u64) -> u64 {
    1 + u64::from(slot) * last / u64::from(SLOTS)
}

/// The part of a key that decides, and whether every key that begins with it has the same.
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

/// The slot of a key.
pub fn slot_of(key: &[u8]) -> Slot {
    Slot((crc32c::crc32c(routing_key(key).0) % u32::from(SLOTS)) as u16)
}

/// The slot of an etcd range (no end: one key; an end of one zero byte: all from the key on); `None` if it may have keys of several.
pub fn slot_of_range(key: &[u8], range_end: &[u8]) -> Option<Slot> {
    let (routing, is_whole) = routing_key(key);
    let only_itself = range_end.is_empty()
        || range_end <= key && range_end != [0]
        || range_end.strip_prefix(key) == Some(&[0]);
    // What begins with a whole routing key, which ends with `/` or `}`, ends before the same with the next byte.
    let within = |routing: &[u8]| match routing.split_last() {
        Some((last, rest)) => range_end != [0] && range_end <= &[rest, &[last + 1]].concat()[..],
        None => false,
    };
    (only_itself || is_whole && within(routing)).then(|| slot_of(key))
}

/// Collects the slot of everything that a request is about.
#[derive(Default)]
pub(crate) struct OneSlot<'r> {
    first: Option<(Slot, &'r [u8])>,
}

/// A key or a range, for people.
fn show(key: &[u8], range_end: &[u8]) -> String {
    let text = |bytes: &[u8]| bytes.escape_ascii().to_string();
    match range_end {
        [] => format!("{:?}", text(key)),
        [0] => format!("all from {:?} on", text(key)),
        end => format!("{:?} to {:?}", text(key), text(end)),
    }
}

const TOGETHER: &str =
    "keys stay together that have one leading {tag}, or the same beginning up to their first /";

fn refusal(keys: String) -> Status {
    Status::failed_precondition(format!("{ONE_SHARD} {keys}: {TOGETHER}"))
}

impl<'r> OneSlot<'r> {
    /// Adds a range.
    ///
    /// # Errors
    /// Where it reaches several slots, or another one than what was added before.
    pub(crate) fn add(&mut self, key: &'r [u8], range_end: &'r [u8]) -> Result<(), Status> {
        let Some(slot) = slot_of_range(key, range_end) else {
            let range = show(key, range_end);
            return Err(refusal(format!("{range} may have keys of several")));
        };
        let (known, other) = *self.first.get_or_insert((slot, key));
        if known == slot {
            return Ok(());
        }
        let (one, another) = (show(other, &[]), show(key, range_end));
        Err(refusal(format!(
            "{one} and {another} are of different ones"
        )))
    }

    /// Adds all that a transaction may look at or change.
    ///
    /// # Errors
    /// As [`OneSlot::add`].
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

    /// The slot; `None` where nothing was added.
    pub(crate) fn slot(&self) -> Option<Slot> {
        self.first.map(|(slot, _)| slot)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_stay_together_by_their_tag_or_their_first_part() {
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
        // A tag that does not end is none, and a slash in one ends nothing.
        assert!(together("{a/b}1", "{a/b}2") && !together("{a/1", "{a/2"));
    }

    #[test]
    fn a_range_is_of_one_slot_if_no_key_of_another_can_ever_be_in_it() {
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
            "a single key, or nothing"
        );
        assert!(
            !one("a", "b")
                && !one("a/", "a1")
                && !one("a/", "\0")
                && !one("{t", "{u")
                && !one("a", "a0")
        );
        // By trying: whatever lies in such a range has its slot.
        const PARTS: [&str; 9] = ["", "a", "b", "/", "{", "}", "0", "\0", "~"];
        let keys: Vec<String> = PARTS
            .iter()
            .flat_map(|a| {
                PARTS
                    .iter()
                    .flat_map(move |b| PARTS.iter().map(move |c| format!("{a}{b}{c}")))
            })
            .collect();
        let mut of_several = 0;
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
                    of_several += u32::from(inside != key);
                }
            }
        }
        assert!(of_several > 1_000, "{of_several}");
    }

    #[test]
    fn what_is_refused_names_the_keys() {
        let mut all = OneSlot::default();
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
                .contains("all from \"x\" on")
        );
    }
}
