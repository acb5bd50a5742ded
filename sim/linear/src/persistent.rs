//! Persistent collections for model states. They share structure and maintain their hashes
//! incrementally, so a step is cheap even if the state is large.

use crate::raw::Value;
use rpds::{List, Queue, RedBlackTreeSet};
use rustc_hash::FxBuildHasher;
use std::{
    fmt,
    hash::{BuildHasher, Hash, Hasher},
    sync::Arc,
};

fn hash(value: &Value) -> u64 {
    FxBuildHasher.hash_one(value) | 1
}

/// The base of the polynomial hashes. It is odd, so it has an inverse modulo 2^64.
const BASE: u64 = 0x9E37_79B9_7F4A_7C15;

/// The inverse of `BASE` modulo 2^64, computed by Newton's method.
const BASE_INVERSE: u64 = {
    let (mut x, mut i) = (BASE, 0);
    while i < 6 {
        x = x.wrapping_mul(2_u64.wrapping_sub(BASE.wrapping_mul(x)));
        i += 1;
    }
    x
};

/// A persistent FIFO queue.
#[derive(Clone, Debug)]
pub struct Fifo {
    values: Queue<Value>,
    last: Option<Value>,
    /// The sum, over all values, of `hash(value) * BASE^index`.
    hash: u64,
    /// `BASE` raised to the length of the queue.
    power: u64,
}

impl Default for Fifo {
    fn default() -> Self {
        Fifo {
            values: Queue::new(),
            last: None,
            hash: 0,
            power: 1,
        }
    }
}

impl Fifo {
    /// Returns a copy with `value` added at the back.
    #[must_use]
    pub fn with(&self, value: &Value) -> Fifo {
        let added = self.hash.wrapping_add(hash(value).wrapping_mul(self.power));
        let (values, power) = (
            self.values.enqueue(value.clone()),
            self.power.wrapping_mul(BASE),
        );
        Fifo {
            values,
            last: Some(value.clone()),
            hash: added,
            power,
        }
    }

    /// Returns the oldest value.
    pub fn first(&self) -> Option<&Value> {
        self.values.peek()
    }

    /// Returns the newest value.
    pub fn last(&self) -> Option<&Value> {
        self.last.as_ref()
    }

    /// Returns a copy without the oldest value.
    #[must_use]
    pub fn rest(&self) -> Fifo {
        let Some(first) = self.values.peek() else {
            return self.clone();
        };
        let remaining = self
            .hash
            .wrapping_sub(hash(first))
            .wrapping_mul(BASE_INVERSE);
        let values = self.values.dequeue().unwrap_or_default();
        let last = if values.is_empty() {
            None
        } else {
            self.last.clone()
        };
        Fifo {
            values,
            last,
            hash: remaining,
            power: self.power.wrapping_mul(BASE_INVERSE),
        }
    }

    /// Returns whether the queue is empty.
    pub fn is_empty(&self) -> bool {
        self.values.is_empty()
    }

    /// Returns the values as a list, oldest first.
    pub fn list(&self) -> Value {
        Value::List(self.values.iter().cloned().collect())
    }
}

impl PartialEq for Fifo {
    fn eq(&self, other: &Fifo) -> bool {
        self.hash == other.hash
            && self.values.len() == other.values.len()
            && self.values == other.values
    }
}

impl Eq for Fifo {}

impl Hash for Fifo {
    fn hash<H: Hasher>(&self, state: &mut H) {
        state.write_u64(self.hash);
    }
}

/// A persistent stack.
#[derive(Clone, Debug, Default)]
pub struct Lifo {
    values: List<Value>,
    hash: u64,
}

impl Lifo {
    /// Returns a copy with `value` on top.
    #[must_use]
    pub fn with(&self, value: &Value) -> Lifo {
        let added = self.hash.wrapping_mul(BASE).wrapping_add(hash(value));
        Lifo {
            values: self.values.push_front(value.clone()),
            hash: added,
        }
    }

    /// Returns the top value.
    pub fn top(&self) -> Option<&Value> {
        self.values.first()
    }

    /// Returns a copy without the top value.
    #[must_use]
    pub fn rest(&self) -> Lifo {
        let Some(top) = self.values.first() else {
            return self.clone();
        };
        let remaining = self.hash.wrapping_sub(hash(top)).wrapping_mul(BASE_INVERSE);
        Lifo {
            values: self.values.drop_first().unwrap_or_default(),
            hash: remaining,
        }
    }

    /// Returns whether the stack is empty.
    pub fn is_empty(&self) -> bool {
        self.values.is_empty()
    }

    /// Returns the values as a list, from bottom to top.
    pub fn list(&self) -> Value {
        let mut all: Vec<Value> = self.values.iter().cloned().collect();
        all.reverse();
        Value::list(all)
    }
}

impl PartialEq for Lifo {
    fn eq(&self, other: &Lifo) -> bool {
        self.hash == other.hash
            && self.values.len() == other.values.len()
            && self.values == other.values
    }
}

impl Eq for Lifo {}

impl Hash for Lifo {
    fn hash<H: Hasher>(&self, state: &mut H) {
        state.write_u64(self.hash);
    }
}

/// A persistent set.
#[derive(Clone, Debug, Default)]
pub struct Members {
    values: RedBlackTreeSet<Value>,
    hash: u64,
}

impl Members {
    /// Returns a copy that contains `value`.
    #[must_use]
    pub fn with(&self, value: &Value) -> Members {
        if self.has(value) {
            return self.clone();
        }
        Members {
            values: self.values.insert(value.clone()),
            hash: self.hash.wrapping_add(hash(value)),
        }
    }

    /// Returns a copy that does not contain `value`.
    #[must_use]
    pub fn without(&self, value: &Value) -> Members {
        if !self.has(value) {
            return self.clone();
        }
        Members {
            values: self.values.remove(value),
            hash: self.hash.wrapping_sub(hash(value)),
        }
    }

    /// Returns whether the set contains `value`.
    pub fn has(&self, value: &Value) -> bool {
        self.values.contains(value)
    }

    /// Returns the number of members.
    pub fn len(&self) -> usize {
        self.values.size()
    }

    /// Returns whether the set is empty.
    pub fn is_empty(&self) -> bool {
        self.values.is_empty()
    }

    /// Returns the members in ascending order.
    pub fn sorted(&self) -> Vec<&Value> {
        self.values.iter().collect()
    }
}

impl<'v> FromIterator<&'v Value> for Members {
    fn from_iter<I: IntoIterator<Item = &'v Value>>(values: I) -> Members {
        values
            .into_iter()
            .fold(Members::default(), |all, value| all.with(value))
    }
}

impl PartialEq for Members {
    fn eq(&self, other: &Members) -> bool {
        self.hash == other.hash
            && self.values.size() == other.values.size()
            && self.values.iter().all(|value| other.has(value))
    }
}

impl Eq for Members {}

impl Hash for Members {
    fn hash<H: Hasher>(&self, state: &mut H) {
        state.write_u64(self.hash);
    }
}

/// A persistent string that supports appending.
#[derive(Clone, Debug, Default)]
pub struct Text {
    /// The appended pieces, newest first.
    pieces: List<Arc<str>>,
    len: usize,
    hash: u64,
}

impl Text {
    /// Creates a string that consists of `piece`.
    pub fn of(piece: &Arc<str>) -> Text {
        Text::default().with(piece)
    }

    /// Returns a copy with `piece` appended.
    #[must_use]
    pub fn with(&self, piece: &Arc<str>) -> Text {
        if piece.is_empty() {
            return self.clone();
        }
        let hash = piece.bytes().fold(self.hash, |hash, byte| {
            hash.wrapping_mul(BASE).wrapping_add(u64::from(byte) + 1)
        });
        Text {
            pieces: self.pieces.push_front(piece.clone()),
            len: self.len + piece.len(),
            hash,
        }
    }

    /// Returns whether this string is a prefix of `text`.
    pub fn begins(&self, text: &str) -> bool {
        let Some(mut remaining) = text.as_bytes().get(..self.len) else {
            return false;
        };
        self.pieces
            .iter()
            .all(|piece| match remaining.strip_suffix(piece.as_bytes()) {
                Some(rest) => {
                    remaining = rest;
                    true
                }
                None => false,
            })
    }

    /// Returns whether this string equals `text`.
    pub fn is(&self, text: &str) -> bool {
        self.len == text.len() && self.begins(text)
    }
}

impl fmt::Display for Text {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let pieces: Vec<&Arc<str>> = self.pieces.iter().collect();
        pieces.iter().rev().try_for_each(|piece| f.write_str(piece))
    }
}

impl PartialEq for Text {
    fn eq(&self, other: &Text) -> bool {
        self.hash == other.hash
            && self.len == other.len
            && (self.pieces == other.pieces || self.is(&other.to_string()))
    }
}

impl Eq for Text {}

impl Hash for Text {
    fn hash<H: Hasher>(&self, state: &mut H) {
        state.write_u64(self.hash);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equality_depends_only_on_contents() {
        let n = |n: i64| Value::Int(n);
        let queue = |all: &[i64]| all.iter().fold(Fifo::default(), |q, v| q.with(&n(*v)));
        assert_eq!(queue(&[1, 2, 3]).rest(), queue(&[2, 3]));
        assert_eq!(queue(&[1, 2, 3]).rest().hash, queue(&[2, 3]).hash);
        assert_ne!(queue(&[3, 2]), queue(&[2, 3]));
        assert_eq!(queue(&[1]).rest(), Fifo::default());
        assert_eq!(
            queue(&[1, 2]).rest().with(&n(7)).list().to_string(),
            "[2 7]"
        );
        let stack = |all: &[i64]| all.iter().fold(Lifo::default(), |q, v| q.with(&n(*v)));
        assert_eq!(stack(&[1, 2, 3]).rest(), stack(&[1, 2]));
        assert_ne!(stack(&[3, 2]), stack(&[2, 3]));
        assert_eq!(stack(&[1, 2]).list().to_string(), "[1 2]");
        let set = |all: &[i64]| {
            all.iter()
                .map(|v| n(*v))
                .collect::<Vec<_>>()
                .iter()
                .collect::<Members>()
        };
        assert_eq!(set(&[1, 2, 2]), set(&[2, 1]));
        assert_eq!(set(&[1, 2]).without(&n(1)), set(&[2]));
        assert_ne!(set(&[1]), set(&[2]));
        let text = |all: &[&str]| {
            all.iter()
                .fold(Text::default(), |text, piece| text.with(&Arc::from(*piece)))
        };
        assert_eq!(text(&["a", "", "bc"]), text(&["ab", "c"]));
        assert_ne!(text(&["a", "bc"]), text(&["ac", "b"]));
        assert!(text(&["a", "bc"]).is("abc") && text(&["a", "bc"]).begins("abcd"));
        assert!(
            !text(&["a", "bc"]).is("abcd")
                && !text(&["a", "bc"]).begins("ab")
                && !text(&["a", "bc"]).begins("xbcd")
        );
        assert_eq!(text(&["a", "bc"]).to_string(), "abc");
    }
}
