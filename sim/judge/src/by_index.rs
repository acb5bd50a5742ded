//! A map for what checkers know of each index of a log.

use std::collections::VecDeque;

/// A sorted map whose keys mostly follow each other: behind the last gap a key is found without a search. It grows cheaply near its ends only.
#[derive(Clone, Debug)]
pub struct ByIndex<V>(VecDeque<(u64, V)>);

impl<V> Default for ByIndex<V> {
    fn default() -> Self {
        ByIndex(VecDeque::new())
    }
}

impl<V> ByIndex<V> {
    /// Where an index stands, or would stand.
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

    /// The value at an index.
    pub fn get(&self, index: u64) -> Option<&V> {
        self.find(index).ok().map(|at| &self.0[at].1)
    }

    /// The value at an index; `value` if there was none.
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

    /// The highest index, and its value.
    pub fn last(&self) -> Option<&(u64, V)> {
        self.0.back()
    }

    /// The values from an index on, in order.
    pub fn values_from(&self, index: u64) -> impl Iterator<Item = &V> {
        self.0
            .range(self.find(index).unwrap_or_else(|at| at)..)
            .map(|(_, value)| value)
    }

    /// Removes this index and all higher ones.
    pub fn truncate(&mut self, from: u64) {
        self.0.truncate(self.find(from).unwrap_or_else(|at| at));
    }

    /// Removes this index and all lower ones.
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
    fn it_holds_what_a_tree_holds() {
        let mut draws = squall_history::stream(0, "by index");
        let (mut ours, mut tree) = (ByIndex::default(), BTreeMap::new());
        for value in 0..20_000 {
            // Both ends of the numbers.
            let index = draws.in_range(0..=24).wrapping_sub(2);
            match draws.in_range(0..=40) {
                0 => {
                    ours.truncate(index);
                    tree.retain(|kept, _| *kept < index);
                }
                1 => {
                    ours.purge(index);
                    tree.retain(|kept, _| *kept > index);
                }
                2..20 => assert_eq!(ours.get(index), tree.get(&index)),
                _ => assert_eq!(
                    ours.get_or_insert(index, value),
                    tree.entry(index).or_insert(value)
                ),
            }
            assert_eq!(
                ours.last().map(|(index, value)| (index, value)),
                tree.last_key_value()
            );
            assert!(
                ours.values_from(index)
                    .eq(tree.range(index..).map(|(_, value)| value))
            );
        }
    }
}
