//! Advances the replay by one revision, and backtracks.

use super::{
    super::log::{Kind, NONE},
    replay::{Replay, ReplayFailure, RevisionIndex, Undo},
};

/// The maximum number of repair attempts for one revision.
const MAX_REPAIRS: usize = 12;

impl Replay<'_> {
    /// Applies the write that created `revision`, and checks every read of that revision against
    /// the store.
    pub(super) fn replay_revision(
        &mut self,
        order: &RevisionIndex<'_>,
        revision: u64,
        unseen_first: bool,
    ) -> Result<(), ReplayFailure> {
        let (log, at) = (self.log, revision as usize);
        self.changes.clear();
        if revision > 1 {
            match order.claims[at] {
                NONE if order.out_of_model.claims.contains_key(&revision) => {}
                NONE => self
                    .fill(revision, order.external_floor, unseen_first)
                    .ok_or(ReplayFailure::Unsure)?,
                claim => {
                    let row = &log.rows[claim as usize];
                    let mut tries = MAX_REPAIRS;
                    while !self.apply(row, revision, true) {
                        tries -= 1;
                        if tries == 0 || !self.repair(row, revision - 1) {
                            return Err(self.classify_mismatch(
                                claim,
                                revision - 1,
                                &order.claims,
                                order.out_of_model,
                            ));
                        }
                    }
                }
            }
        }
        let readers = &order.readers[order.first[at] as usize..order.first[at + 1] as usize];
        let mut tries = MAX_REPAIRS;
        while let Some(&mismatch) = readers
            .iter()
            .find(|i| !self.agrees(&log.rows[**i as usize], revision))
        {
            tries -= 1;
            if tries == 0 || !self.repair(&log.rows[mismatch as usize], revision) {
                return Err(self.classify_mismatch(
                    mismatch,
                    revision,
                    &order.claims,
                    order.out_of_model,
                ));
            }
        }
        if !order.has_indeterminate {
            return Ok(());
        }
        for change in 0..self.changes.len() {
            self.require(self.changes[change].0, revision + 1);
        }
        let mut everything = revision == 1;
        for &i in readers {
            let row = &log.rows[i as usize];
            match row.kind {
                Kind::Range => everything = true,
                Kind::Txn => log.txns[row.extra as usize]
                    .compare
                    .iter()
                    .for_each(|(key, _)| self.require(*key, revision + 1)),
                _ => self.require(row.key, revision + 1),
            }
        }
        if everything {
            for at in 0..self.changeable.len() {
                self.require(self.changeable[at], revision + 1);
            }
        }
        Ok(())
    }

    /// Rolls the replay back to the most recently applied write of unknown outcome that could be
    /// postponed until `revision`. Returns the revision at which that write had been applied, or
    /// `None` if there is no such write.
    pub(super) fn backtrack(&mut self, revision: u64) -> Option<u64> {
        let checkpoint = loop {
            let checkpoint = self.checkpoints.pop()?;
            if checkpoint.deadline >= revision {
                break checkpoint;
            }
        };
        for undo in self.journal.split_off(checkpoint.journal).into_iter().rev() {
            match undo {
                Undo::Cell(key, cell) => self.put_cell(key, cell),
                Undo::Used(i, used) => self.used[i as usize] = used,
                Undo::Filled(at, fill) => self.fills[at] = fill,
                Undo::Head(at, head) => self.unseen[at as usize].2 = head,
                Undo::OutOfModel => self.external_budget += 1,
            }
        }
        for (all, past) in self.constraints.values_mut() {
            *past = all.partition_point(|(at, _)| *at < checkpoint.revision);
        }
        let filled = self
            .fills
            .partition_point(|fill| fill.revision < checkpoint.revision);
        self.fills.truncate(filled);
        self.required.clear();
        for at in 0..self.changeable.len() {
            self.require(self.changeable[at], checkpoint.revision);
        }
        Some(checkpoint.revision)
    }
}
