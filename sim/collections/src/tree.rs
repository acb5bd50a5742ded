//! Collecting into B-trees without a sort.

/// Collects into a `BTreeMap` or `BTreeSet` by inserting one item after the other.
pub trait CollectTree: Iterator + Sized {
    /// Gives what `collect` gives: of several values of one key, the last counts.
    ///
    /// ```
    /// use squall_collections::CollectTree;
    /// use std::collections::BTreeMap;
    ///
    /// let terms: BTreeMap<_, _> = [("n2", 1), ("n1", 4), ("n2", 3)].into_iter().collect_tree();
    /// assert_eq!(Vec::from_iter(terms), [("n1", 4), ("n2", 3)]);
    /// ```
    fn collect_tree<T: Default + Extend<Self::Item> + IntoIterator<Item = Self::Item>>(self) -> T {
        let mut tree = T::default();
        tree.extend(self);
        tree
    }
}

impl<I: Iterator> CollectTree for I {}
