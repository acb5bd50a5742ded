//! Chooses the write of unknown outcome that fills a gap (a revision that no successful write
//! reports as its own).

use super::{
    super::log::{Kind, NONE},
    replay::{Cell, Checkpoint, Constraint, Fill, Replay, Undo},
};
use std::cmp::Reverse;

/// The maximum number of candidate writes to try for one gap, in each category (such as required or
/// conditional writes).
const MAX_TRIES: usize = 256;

impl Replay<'_> {
    /// Tries to apply the write of unknown outcome in row `i` at `revision`, and returns whether it
    /// was applied.
    ///
    /// The write must be unused, have been invoked before any client observed `revision`, change
    /// the store, and contradict no constraint.
    pub(super) fn take(&mut self, i: u32, revision: u64) -> bool {
        let row = self.log.rows[i as usize];
        if self.used[i as usize] || row.floor >= revision {
            return false;
        }
        // Single-key writes can be checked before they are applied.
        let permitted = match row.kind {
            Kind::Put | Kind::Swap => self.permits(row.key, row.value, revision),
            Kind::Delete => self.permits(row.key, NONE, revision),
            _ => true,
        };
        if !permitted {
            return false;
        }
        let before: Vec<(u32, Cell)> = match row.kind {
            Kind::Txn => {
                let mut keys = Vec::new();
                self.for_each_write(&row, |key, _| keys.push(key));
                keys.into_iter()
                    .map(|key| (key, self.cells[key as usize]))
                    .collect()
            }
            _ => vec![],
        };
        if !self.apply(&row, revision, false) {
            return false;
        }
        if row.kind == Kind::Txn {
            let after: Vec<(u32, Cell)> = before
                .iter()
                .map(|(key, _)| (*key, self.cells[*key as usize]))
                .collect();
            before
                .iter()
                .rev()
                .for_each(|(key, cell)| self.set(*key, cell.value, cell.written));
            self.changes.clear();
            let changed: Vec<(u32, Cell)> = after
                .into_iter()
                .filter(|(_, cell)| cell.written == revision)
                .collect();
            if !changed
                .iter()
                .all(|(key, cell)| self.permits(*key, cell.value, revision))
            {
                return false;
            }
            changed
                .iter()
                .for_each(|(key, cell)| self.set(*key, cell.value, revision));
        }
        self.used[i as usize] = true;
        self.journal.push(Undo::Used(i, false));
        true
    }

    /// Applies a write of unknown outcome that sets `key` to `value`, and returns its row.
    ///
    /// If every such write has a condition that does not hold yet, this function instead applies a
    /// write that helps to satisfy one of those conditions. That write may have a condition too,
    /// and `depth` limits the recursion.
    pub(super) fn take_for(
        &mut self,
        key: u32,
        value: u32,
        revision: u64,
        depth: usize,
    ) -> Option<u32> {
        let writers = self.writers.get(&(key, value))?;
        // Used writes are mostly at the front of the list.
        let candidates: Vec<u32> = writers
            .iter()
            .copied()
            .filter(|i| !self.used[*i as usize])
            .take(8)
            .collect();
        for &i in &candidates {
            if self.take(i, revision) {
                return Some(i);
            }
        }
        candidates.into_iter().find_map(|i| {
            let row = self.log.rows[i as usize];
            let expects: Vec<(u32, u32)> = match row.kind {
                _ if depth == 0 => vec![],
                Kind::Swap => vec![(key, row.extra)],
                Kind::Txn => self.log.txns[row.extra as usize].compare.clone(),
                _ => vec![],
            };
            self.chained = true;
            let done = expects.into_iter().find_map(|(key, holds)| {
                if self.cells[key as usize].value == holds {
                    None
                } else {
                    self.take_for(key, holds, revision, depth - 1)
                }
            });
            self.chained = false;
            done
        })
    }

    /// If the only unused write of `value` to `key` is a compare-and-swap whose condition does not
    /// hold, returns the value that the compare-and-swap expects.
    pub(super) fn unmet_precondition(&self, key: u32, value: u32) -> Option<u32> {
        let writers = self.writers.get(&(key, value))?;
        let mut left = writers
            .iter()
            .filter(|i| !self.used[**i as usize])
            .map(|i| &self.log.rows[*i as usize]);
        let only = left
            .next()
            .filter(|row| row.kind == Kind::Swap && row.extra != self.cells[key as usize].value)?;
        left.next().is_none().then_some(only.extra)
    }

    /// Applies any write of `key` whose outcome is unknown and whose value no read returned.
    /// Returns the write's row.
    pub(super) fn take_any_of(&mut self, key: u32, revision: u64) -> Option<u32> {
        let writers = self.unobserved_by_key.get(&key)?;
        let candidates: Vec<u32> = writers
            .iter()
            .copied()
            .filter(|i| !self.used[*i as usize])
            .take(MAX_TRIES)
            .collect();
        candidates.into_iter().find(|i| self.take(*i, revision))
    }

    /// Chooses a write of unknown outcome to explain `revision`, which no successful write created,
    /// and applies it. Returns `None` if no write fits.
    pub(super) fn fill(
        &mut self,
        revision: u64,
        external_floor: u64,
        unseen_first: bool,
    ) -> Option<()> {
        if let Some(given) = &self.given {
            let at = given
                .binary_search_by_key(&revision, |fill| fill.revision)
                .ok()?;
            let op = given[at].op;
            if op == NONE {
                self.external_budget = self
                    .external_budget
                    .checked_sub(1)
                    .filter(|_| external_floor < revision)?;
                return Some(());
            }
            let row = self.log.rows[op as usize];
            let may = !std::mem::replace(&mut self.used[op as usize], true) && row.floor < revision;
            return (may && self.apply(&row, revision, false)).then_some(());
        }
        let fill = |op, by| Fill {
            revision,
            op,
            deadline: by,
        };
        if let Some(&(key, value)) = self.pinned.get(&revision) {
            let op = self.take_for(key, value, revision, 0)?;
            self.fills.push(fill(op, u64::MAX));
            return Some(());
        }
        let urgent = self
            .required
            .peek()
            .is_some_and(|Reverse((by, _))| *by <= revision.saturating_add(self.slack));
        // If external revisions can account for all remaining gaps, only the required writes need
        // to be applied.
        let gaps_left = self.gaps.len() - self.gaps.partition_point(|gap| *gap < revision);
        let out_of_model = external_floor < revision && self.external_budget >= gaps_left;
        if (unseen_first || !urgent)
            && let Some(op) = if out_of_model {
                self.take_external()
            } else {
                self.take_unseen(revision)
            }
        {
            self.fills
                .push(fill(op, if out_of_model { u64::MAX } else { 0 }));
            return Some(());
        }
        let journal = self.journal.len();
        // Try the required writes, earliest deadline first.
        let mut later = Vec::new();
        let mut taken = None;
        while let Some(Reverse((by, key))) = self.required.pop() {
            let done = match self.next_unmet(key, revision) {
                Some((_, still)) if still != by => continue,
                // A read reported a later revision for this write, so it cannot fill this gap.
                Some((Constraint::Holds(value, written), _)) if written > revision => {
                    match self.unmet_precondition(key, value) {
                        // The value that it expects must be written before then, though.
                        Some(holds) => {
                            self.chained = true;
                            let done = self.take_for(key, holds, revision, 3);
                            self.chained = false;
                            done
                        }
                        None => None,
                    }
                }
                Some((Constraint::Holds(value, _), _)) => self.take_for(key, value, revision, 4),
                Some(_) => self.take_any_of(key, revision),
                // The key no longer needs a write.
                None => continue,
            };
            if let Some(op) = done {
                taken = Some(op);
                if by > revision && !unseen_first {
                    self.checkpoints.push(Checkpoint {
                        revision,
                        deadline: by,
                        journal,
                    });
                }
                // A write that another write depends on must not be moved.
                let simple = matches!(self.log.rows[op as usize].kind, Kind::Put | Kind::Delete);
                let movable = simple && self.next_unmet(key, revision).is_none();
                self.fills
                    .push(fill(op, if movable { by } else { u64::MAX }));
                break;
            }
            later.push(Reverse((by, key)));
            if later.len() > MAX_TRIES {
                break;
            }
        }
        self.required.extend(later);
        if taken.is_some() {
            return Some(());
        }
        if out_of_model && let Some(op) = self.take_external() {
            self.fills.push(fill(op, u64::MAX));
            return Some(());
        }
        if let Some(op) = self.take_unseen(revision) {
            self.fills.push(fill(op, 0));
            return Some(());
        }
        let candidates: Vec<u32> = self
            .conditional
            .iter()
            .copied()
            .filter(|i| !self.used[*i as usize])
            .take(MAX_TRIES)
            .collect();
        if let Some(op) = candidates.into_iter().find(|i| self.take(*i, revision)) {
            let row = &self.log.rows[op as usize];
            let unseen = row.kind == Kind::Delete && self.may_hold(row.key, NONE, revision);
            self.fills.push(fill(op, if unseen { 0 } else { u64::MAX }));
            return Some(());
        }
        if external_floor < revision
            && let Some(op) = self.take_external()
        {
            self.fills.push(fill(op, u64::MAX));
            return Some(());
        }
        self.exchange(revision)
    }

    /// Assumes that a lease, a wait queue or another shard consumed the current revision, and
    /// returns [`NONE`] in place of a write's row. Returns `None` if those sources cannot have
    /// consumed any more revisions.
    fn take_external(&mut self) -> Option<u32> {
        self.external_budget = self.external_budget.checked_sub(1)?;
        self.journal.push(Undo::OutOfModel);
        Some(NONE)
    }

    /// Fills the gap at `revision` with a put whose value no read returned and that violates no
    /// constraint. Returns the put's row.
    pub(super) fn take_unseen(&mut self, revision: u64) -> Option<u32> {
        let keys = self.unseen.len();
        for turn in 0..keys {
            let at = (self.unseen_at + turn) % keys;
            let (key, waiting, head) = &self.unseen[at];
            let (key, head, Some(&i)) = (*key, *head, waiting.get(*head)) else {
                continue;
            };
            let row = self.log.rows[i as usize];
            // The list is sorted by floor, so if the first put is too recent, all of them are.
            if row.floor < revision && self.permits(key, row.value, revision) {
                self.journal.push(Undo::Head(at as u32, head));
                self.unseen[at].2 = head + 1;
                if !self.used[i as usize] && self.take(i, revision) {
                    self.unseen_at = at + 1;
                    return Some(i);
                }
            }
        }
        let candidates: Vec<u32> = self
            .released
            .iter()
            .rev()
            .copied()
            .filter(|i| !self.used[*i as usize])
            .take(MAX_TRIES)
            .collect();
        candidates.into_iter().find(|i| self.take(*i, revision))
    }
}
