//! Deprecated items from earlier releases.

#![allow(deprecated, missing_docs)]

use std::cmp::Ordering;

#[deprecated(note = "use `sort`, `sort_by` and `sort_by_key`")]
#[doc(hidden)]
pub trait TinySort<T> {
    fn tiny_sort_by(&mut self, compare: impl FnMut(&T, &T) -> Ordering);

    fn tiny_sort_by_key<K: Ord>(&mut self, mut key: impl FnMut(&T) -> K) {
        self.tiny_sort_by(|a, b| key(a).cmp(&key(b)));
    }

    fn tiny_sort(&mut self)
    where
        T: Ord,
    {
        self.tiny_sort_by(T::cmp);
    }
}

impl<T> TinySort<T> for [T] {
    fn tiny_sort_by(&mut self, compare: impl FnMut(&T, &T) -> Ordering) {
        self.sort_by(compare);
    }
}

#[deprecated(note = "use `Iterator::collect`")]
#[doc(hidden)]
pub trait CollectTree: Iterator + Sized {
    fn collect_tree<T: Default + Extend<Self::Item> + IntoIterator<Item = Self::Item>>(self) -> T {
        let mut tree = T::default();
        tree.extend(self);
        tree
    }
}

impl<I: Iterator> CollectTree for I {}
