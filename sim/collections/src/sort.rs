//! A stable sort that is compiled only once.

use std::cmp::Ordering;

/// Sorts like the standard library's stable sorts, but compares through a trait object.
///
/// Each call of a standard sort compiles its own copy of the algorithm (ADR 22). These methods share
/// one copy and are slower, so use the standard ones where a profile shows the sort.
pub trait DynSort<T> {
    /// Like [`slice::sort_by`].
    fn dyn_sort_by(&mut self, compare: impl FnMut(&T, &T) -> Ordering);

    /// Like [`slice::sort_by_key`].
    fn dyn_sort_by_key<K: Ord>(&mut self, mut key: impl FnMut(&T) -> K) {
        self.dyn_sort_by(|a, b| key(a).cmp(&key(b)));
    }

    /// Like [`slice::sort`].
    fn dyn_sort(&mut self)
    where
        T: Ord,
    {
        self.dyn_sort_by(T::cmp);
    }
}

impl<T> DynSort<T> for [T] {
    fn dyn_sort_by(&mut self, mut compare: impl FnMut(&T, &T) -> Ordering) {
        let order = sorted_indexes(self.len(), &mut |a, b| compare(&self[a], &self[b]));
        permute(order, &mut |a, b| self.swap(a, b));
    }
}

/// Returns the indexes below `len` in sorted order, or none if they already are.
fn sorted_indexes(len: usize, compare: &mut dyn FnMut(usize, usize) -> Ordering) -> Vec<usize> {
    if (1..len).all(|index| compare(index - 1, index).is_le()) {
        return Vec::new();
    }
    let mut order = Vec::from_iter(0..len);
    order.sort_by(|a, b| compare(*a, *b));
    order
}

/// Moves the item at `order[index]` to `index`, one cycle of the permutation at a time.
fn permute(mut order: Vec<usize>, swap: &mut dyn FnMut(usize, usize)) {
    for start in 0..order.len() {
        let mut index = start;
        loop {
            let source = std::mem::replace(&mut order[index], index);
            if source == start {
                break;
            }
            swap(index, source);
            index = source;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_short_sequence_is_sorted_as_by_the_standard_stable_sort() {
        for len in 0..=6 {
            for digits in 0..5_u32.pow(len) {
                let item = |index| (digits / 5_u32.pow(index) % 5, index);
                let mut expected = Vec::from_iter((0..len).map(item));
                let (mut by_key, mut whole) = (expected.clone(), expected.clone());
                expected.sort_by_key(|it| it.0);
                by_key.dyn_sort_by_key(|it| it.0);
                whole.dyn_sort();
                assert_eq!((&by_key, &whole), (&expected, &expected));
            }
        }
    }
}
