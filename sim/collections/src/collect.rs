//! Collects into B-trees without compiling a sort.

use std::collections::{BTreeMap, BTreeSet};

/// Like [`Iterator::collect`], but inserts one item at a time.
///
/// `collect` sorts the items first, and compiles a copy of the sort for each type of iterator
/// (ADR 22).
pub trait Collect: Iterator + Sized {
    /// Collects the items into a set.
    fn collect_set(self) -> BTreeSet<Self::Item>
    where
        Self::Item: Ord,
    {
        let mut set = BTreeSet::new();
        for item in self {
            set.insert(item);
        }
        set
    }

    /// Collects pairs into a map. A key that occurs several times gets its last value.
    fn collect_map<K: Ord, V>(self) -> BTreeMap<K, V>
    where
        Self: Iterator<Item = (K, V)>,
    {
        let mut map = BTreeMap::new();
        for (key, value) in self {
            map.insert(key, value);
        }
        map
    }
}

impl<I: Iterator> Collect for I {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repeated_keys_are_collected_as_by_the_standard_library() {
        let pairs = [(2, 'a'), (1, 'b'), (2, 'c'), (1, 'b')];
        assert_eq!(pairs.into_iter().collect_map(), BTreeMap::from(pairs));
        assert_eq!(pairs.into_iter().collect_set(), BTreeSet::from(pairs));
    }
}
