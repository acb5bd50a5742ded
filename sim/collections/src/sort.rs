//! The merge sort of the crate `tiny_sort`, as methods of slices.

use std::cmp::Ordering;

/// Stable sorts that give what `sort`, `sort_by` and `sort_by_key` give, in a tenth of the code.
///
/// They take O(n) comparisons if the slice is sorted already. Otherwise they take O(n log n), and a buffer as large as the slice.
pub trait TinySort<T> {
    /// Sorts with a comparison, which must be a total order.
    fn tiny_sort_by(&mut self, compare: impl FnMut(&T, &T) -> Ordering);

    /// Sorts by a key, which is computed anew for each comparison.
    fn tiny_sort_by_key<K: Ord>(&mut self, mut key: impl FnMut(&T) -> K) {
        self.tiny_sort_by(|a, b| key(a).cmp(&key(b)));
    }

    /// Sorts in ascending order.
    fn tiny_sort(&mut self)
    where
        T: Ord,
    {
        self.tiny_sort_by(T::cmp);
    }
}

impl<T> TinySort<T> for [T] {
    fn tiny_sort_by(&mut self, mut compare: impl FnMut(&T, &T) -> Ordering) {
        // Much of a history comes in order.
        if !self.is_sorted_by(|a, b| compare(a, b).is_le()) {
            tiny_sort::stable::sort_by(self, compare);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_short_list_is_sorted_as_the_standard_library_sorts_it() {
        for len in 0..8 {
            for digits in 0..3_u32.pow(len) {
                // Three keys, so most lists have ties. The place tells them apart.
                let mut list: Vec<(u32, u32)> = (0..len)
                    .map(|place| (digits / 3_u32.pow(place) % 3, place))
                    .collect();
                let mut expected = list.clone();
                expected.sort_by_key(|(key, _)| *key);
                list.tiny_sort_by_key(|(key, _)| *key);
                assert_eq!(list, expected);
                list.reverse();
                list.tiny_sort();
                assert_eq!(list, expected);
            }
        }
    }

    #[test]
    fn a_sorted_list_is_looked_at_once() {
        let (mut list, mut comparisons): (Vec<u32>, _) = ((0..1000).map(|n| n / 2).collect(), 0);
        list.tiny_sort_by(|a, b| {
            comparisons += 1;
            a.cmp(b)
        });
        assert_eq!(comparisons, 999);
    }
}
