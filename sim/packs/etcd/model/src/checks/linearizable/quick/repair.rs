//! Repairs a replay that cannot continue, by changing which writes of unknown outcome were assigned
//! to earlier revisions.

use super::{
    super::log::{Kind, NONE, Row},
    replay::{Constraint, Fill, Replay, Undo},
};

/// The maximum number of recently filled gaps that a repair may reassign.
const LOOK_BACK: usize = 512;

/// The maximum number of recently filled gaps that `move_later` searches for a write to move.
const LOOK_FAR_BACK: usize = 1 << 15;

impl Replay<'_> {
    /// Fills the gap at `revision`, which no unused write can fill, by moving writes from earlier
    /// gaps to later ones.
    pub(super) fn exchange(&mut self, revision: u64) -> Option<()> {
        let fill = self.augment(revision, None)?;
        self.fills.push(fill);
        self.repaired = true;
        Some(())
    }

    /// Finds a write for the revision `gap` by reassigning the writes of earlier gaps, along a
    /// shortest augmenting path as in bipartite matching. Each write on the path moves to a later
    /// gap. That leaves the earliest gap empty, so it gets a write whose value no read returned.
    pub(super) fn augment(&mut self, gap: u64, without: Option<usize>) -> Option<Fill> {
        let from = self.fills.len().saturating_sub(LOOK_BACK);
        let mut visited = vec![false; self.fills.len() - from];
        // Each node has a gap to fill, the index of its current fill, and the index of its parent
        // node.
        let mut nodes: Vec<(u64, Option<usize>, usize)> = vec![(gap, without, 0)];
        if let Some(at) = without.filter(|at| *at >= from) {
            visited[at - from] = true;
        }
        let mut turn = 0;
        while let Some(&(gap, ..)) = nodes.get(turn) {
            if let Some(op) = self.unseen_for(gap, NONE) {
                self.set_used(op, true);
                return Some(self.shift(&nodes, turn, op));
            }
            for at in (from..self.fills.len()).rev() {
                let Fill {
                    revision,
                    op,
                    deadline: by,
                } = self.fills[at];
                if visited[at - from] || revision >= gap || op == NONE || by == u64::MAX {
                    continue;
                }
                if by >= gap
                    || (by == 0
                        && self.may_hold(
                            self.log.rows[op as usize].key,
                            self.log.rows[op as usize].value,
                            gap,
                        ))
                {
                    visited[at - from] = true;
                    nodes.push((revision, Some(at), turn));
                }
            }
            turn += 1;
        }
        None
    }

    /// Moves writes between gaps along the path that `augment` found. The gap at `nodes[last]` gets
    /// the write `op`, and each displaced write moves to the gap of its parent node. Returns the
    /// new assignment for the gap at `nodes[0]`.
    pub(super) fn shift(
        &mut self,
        nodes: &[(u64, Option<usize>, usize)],
        last: usize,
        op: u32,
    ) -> Fill {
        let (mut incoming, mut at) = ((op, 0), last);
        loop {
            let (gap, filled, parent) = nodes[at];
            let fill = Fill {
                revision: gap,
                op: incoming.0,
                deadline: incoming.1,
            };
            let row = self.log.rows[fill.op as usize];
            if self.cells[row.key as usize].written <= gap {
                self.set(row.key, row.value, gap);
            }
            if at == 0 {
                return fill;
            }
            let filled = filled.expect("a write must already be assigned to this revision");
            let outgoing = std::mem::replace(&mut self.fills[filled], fill);
            self.journal.push(Undo::Filled(filled, outgoing));
            incoming = (outgoing.op, outgoing.deadline);
            at = parent;
        }
    }

    /// Returns the row of an unused put that can fill the earlier `gap` and whose value no read
    /// returned. Puts to the key `not` are excluded.
    pub(super) fn unseen_for(&mut self, gap: u64, not: u32) -> Option<u32> {
        for at in 0..self.unseen.len() {
            let (key, waiting, head) = &self.unseen[at];
            let fits =
                |i: &&u32| !self.used[**i as usize] && self.log.rows[**i as usize].floor < gap;
            let (key, Some(&i)) = (*key, waiting[*head..].iter().take(4).find(fits)) else {
                continue;
            };
            if key != not && self.may_hold(key, self.log.rows[i as usize].value, gap) {
                return Some(i);
            }
        }
        let fits = |i: &&u32| {
            let row = &self.log.rows[**i as usize];
            !self.used[**i as usize]
                && row.floor < gap
                && row.key != not
                && self.may_hold(row.key, row.value, gap)
        };
        self.released.iter().find(fits).copied()
    }

    pub(super) fn set_used(&mut self, i: u32, used: bool) {
        let before = std::mem::replace(&mut self.used[i as usize], used);
        self.journal.push(Undo::Used(i, before));
    }

    /// Reassigns the gap `self.fills[at]` to the write in row `instead`, with the deadline `by`.
    pub(super) fn replace(&mut self, at: usize, instead: u32, by: u64) {
        let fill = self.fills[at];
        self.journal.push(Undo::Filled(at, fill));
        self.set_used(fill.op, false);
        if fill.deadline == 0 {
            self.released.push(fill.op);
        }
        self.set_used(instead, true);
        self.fills[at] = Fill {
            op: instead,
            deadline: by,
            ..fill
        };
        self.repaired = true;
        let row = self.log.rows[instead as usize];
        if self.cells[row.key as usize].written <= fill.revision {
            self.set(row.key, row.value, fill.revision);
        }
    }

    /// Tries to make the replayed store match the response in `row`, by applying a write that the
    /// response depends on at an earlier revision. That write replaces a write whose value no read
    /// returned. Returns whether anything changed.
    pub(super) fn repair(&mut self, row: &Row, revision: u64) -> bool {
        if self.given.is_some() || self.used.is_empty() {
            return false;
        }
        let keys: Vec<u32> = match row.kind {
            Kind::Range => self.changeable.clone(),
            Kind::Txn => self.log.txns[row.extra as usize]
                .compare
                .iter()
                .map(|(key, _)| *key)
                .collect(),
            _ => vec![row.key],
        };
        keys.into_iter().any(|key| {
            // Consider the key's next unmet constraint, starting at this revision.
            let Some((known, _)) = self.next_unmet(key, revision) else {
                return false;
            };
            let cell = self.cells[key as usize];
            let writers: Vec<u32> = match known {
                Constraint::Holds(value, 0) => {
                    self.writers.get(&(key, value)).cloned().unwrap_or_default()
                }
                Constraint::Present | Constraint::HoldsNot(_) => self
                    .unobserved_by_key
                    .get(&key)
                    .cloned()
                    .unwrap_or_default(),
                _ => vec![],
            };
            let removes = matches!(known, Constraint::HoldsNot(not) if not != NONE);
            let fits = |i: &u32| {
                let kind = self.log.rows[*i as usize].kind;
                !self.used[*i as usize] && (kind == Kind::Put || (removes && kind == Kind::Delete))
            };
            let writers: Vec<u32> = writers.into_iter().filter(fits).collect();
            let since = self.last_observed_before(key, revision);
            let first = writers
                .iter()
                .map(|i| self.log.rows[*i as usize].floor)
                .min();
            let Some(first) = first else {
                return !matches!(known, Constraint::Holds(..))
                    && self.move_later(key, revision, since, removes);
            };
            for at in (self.fills.len().saturating_sub(LOOK_BACK)..self.fills.len()).rev() {
                let fill = self.fills[at];
                if fill.revision <= first.max(since) || fill.revision < cell.written {
                    return false;
                }
                if fill.deadline != 0 || fill.revision > revision {
                    continue;
                }
                // The gap in which the key was last written qualifies only if its fill is a write
                // of this key.
                if fill.revision == cell.written && self.log.rows[fill.op as usize].key != key {
                    continue;
                }
                let instead = writers
                    .iter()
                    .copied()
                    .find(|i| self.log.rows[*i as usize].floor < fill.revision);
                let Some(instead) = instead else { continue };
                self.replace(at, instead, u64::MAX);
                return true;
            }
            false
        })
    }

    /// Moves a write of `key` whose value no read returned to a later gap, after the key's last
    /// write or read, and refills the vacated gap. Returns whether that succeeded.
    pub(super) fn move_later(
        &mut self,
        key: u32,
        revision: u64,
        since: u64,
        removes: bool,
    ) -> bool {
        let from = self.fills.len().saturating_sub(LOOK_FAR_BACK);
        let since = since.max(self.cells[key as usize].written);
        let unseen = |fill: &Fill| fill.deadline == 0 && fill.op != NONE;
        let outgoing =
            |fill: &Fill| unseen(fill) && fill.revision > since && fill.revision <= revision;
        let Some(outgoing) = (from..self.fills.len())
            .rev()
            .find(|at| outgoing(&self.fills[*at]))
        else {
            return false;
        };
        for at in (from..outgoing).rev() {
            let fill = self.fills[at];
            if !unseen(&fill) || fill.revision > since {
                continue;
            }
            let row = &self.log.rows[fill.op as usize];
            if row.key != key || !(row.kind == Kind::Put || (removes && row.kind == Kind::Delete)) {
                continue;
            }
            let Some(instead) = self.augment(fill.revision, Some(at)) else {
                continue;
            };
            self.journal.push(Undo::Filled(at, fill));
            self.fills[at] = instead;
            self.replace(outgoing, fill.op, u64::MAX);
            return true;
        }
        false
    }
}
