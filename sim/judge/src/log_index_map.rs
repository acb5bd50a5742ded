//! A map keyed by log index.

use std::collections::VecDeque;

/// A sorted map for mostly consecutive keys, such as log indexes.
///
/// Keys after the last gap are found in constant time, and others by binary search. Insertion is
/// cheap only near either end.
#[derive(Clone, Debug)]
pub struct LogIndexMap<V>(VecDeque<(u64, V)>);

impl<V> Default for LogIndexMap<V> {
    fn default() -> Self {
        LogIndexMap(VecDeque::new())
    }
}

impl<V> LogIndexMap<V> {
    /// Returns the position of `index`, or else the position at which to insert it.
    #[inline]
    fn find(&self, index: u64) -> Result<usize, usize> {
        let Some(behind) = self.0.back().and_then(|(last, _)| last.checked_sub(index)) else {
            return Err(self.0.len());
        };
        match usize::try_from(behind)
            .ok()
            .and_then(|behind| (self.0.len() - 1).checked_sub(behind))
        {
            Some(at) if self.0[at].0 == index => Ok(at),
            _ => self.0.binary_search_by_key(&index, |(index, _)| *index),
        }
    }

    /// Returns the value at `index`.
    pub fn get(&self, index: u64) -> Option<&V> {
        self.find(index).ok().map(|at| &self.0[at].1)
    }

    /// Returns the value at `index`, inserting `value` if there is none.
    pub fn get_or_insert(&mut self, index: u64, value: V) -> &mut V {
        let at = self.find(index).unwrap_or_else(|at| {
            if at == self.0.len() {
                self.0.push_back((index, value))
            } else {
                self.0.insert(at, (index, value))
            }
            at
        });
        &mut self.0[at].1
    }

    /// Returns the highest index and its value.
    pub fn last(&self) -> Option<&(u64, V)> {
        self.0.back()
    }

    /// Returns the values at `index` and above, in order.
    pub fn values_from(&self, index: u64) -> impl Iterator<Item = &V> {
        self.0
            .range(self.find(index).unwrap_or_else(|at| at)..)
            .map(|(_, value)| value)
    }

    /// Removes the index `from` and all higher ones.
    pub fn truncate(&mut self, from: u64) {
        self.0.truncate(self.find(from).unwrap_or_else(|at| at));
    }

    /// Removes the index `upto` and all lower ones.
    pub fn purge(&mut self, upto: u64) {
        self.0
            .drain(..self.find(upto).map_or_else(|at| at, |at| at + 1));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;

    #[test]
    fn behaves_like_btree_map() {
        let mut rng = squall_history::stream(0, "by index");
        let (mut map, mut tree) = (LogIndexMap::default(), BTreeMap::new());
        for value in 0..20_000 {
            // Wrapping covers indexes near both 0 and `u64::MAX`.
            let index = rng.in_range(0..=24).wrapping_sub(2);
            match rng.in_range(0..=40) {
                0 => {
                    map.truncate(index);
                    tree.retain(|kept, _| *kept < index);
                }
                1 => {
                    map.purge(index);
                    tree.retain(|kept, _| *kept > index);
                }
                2..20 => assert_eq!(map.get(index), tree.get(&index)),
                _ => assert_eq!(
                    map.get_or_insert(index, value),
                    tree.entry(index).or_insert(value)
                ),
            }
            assert_eq!(
                map.last().map(|(index, value)| (index, value)),
                tree.last_key_value()
            );
            assert!(
                map.values_from(index)
                    .eq(tree.range(index..).map(|(_, value)| value))
            );
        }
    }
}
