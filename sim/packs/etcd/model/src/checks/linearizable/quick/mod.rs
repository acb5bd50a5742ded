//! Finds a linearization in one pass, by replaying the history in revision order.
//!
//! ```text
//!   revision   5    6    7    8    9
//!   key a      c1   ?         ?         a is read as x at 8, so an indeterminate put of x
//!                                       must fill a gap by then
//!   key b             ?         c2      b is not read before 9, so any indeterminate write
//!                                       of b may fill 7
//! ```
//!
//! A *gap* is a revision that no response claims, and an *indeterminate* write is one with an
//! unknown outcome. Such a write may fill any gap above its floor, and only later reads give it a
//! deadline. The replay assigns the writes that reads require by earliest deadline. It fills the
//! other gaps with *unseen* writes, whose values no read returned, to keys that are overwritten
//! before their next read. The unseen writes of one key are interchangeable.
//!
//! This succeeds for most valid histories, in linear time. It reports success only after checking
//! every response against the replayed store. If it is inconclusive, the exact search in
//! [`super::revision`] decides.

mod constraints;
mod fill;
mod repair;
mod replay;
mod step;
mod store;

pub(super) use replay::{Filled, Impossible, ReplayFailure};

use super::log::{Kind, Log, NONE};
use crate::checks::out_of_model::OutOfModel;
use replay::{Replay, RevisionIndex};
use squall_collections::DynSort;
use squall_linear::{Progress, frontier::Watchdog};

/// If a history has at most this many responses, they are all checked for impossible values before
/// a replay is attempted.
const SMALL_HISTORY: usize = 256;

/// The number of revisions between two polls of the watchdog.
const WATCHDOG_INTERVAL: u64 = 1 << 14;

/// Replays the history to find a linearization. Returns the write chosen for each gap (a revision
/// that no successful write created), or the reason that no linearization was found.
pub(super) fn find_linearization(
    log: &Log,
    out_of_model: &OutOfModel,
    external_floor: u64,
    watchdog: Watchdog<'_>,
) -> Result<Filled, ReplayFailure> {
    let last = log.last as usize;
    if log.last > 4 * log.rows.len() as u64 + 1_000_000
        || log.last > u64::from(u32::MAX - 1)
        || log.rows.len() >= NONE as usize
    {
        return Err(ReplayFailure::Unsure);
    }
    let mut ready = || {
        if watchdog(Progress {
            visits: 0,
            bytes: 0,
            events: 0,
        }) {
            Ok(())
        } else {
            Err(ReplayFailure::Stopped(1))
        }
    };
    ready()?;
    // Index the writer that claims each revision, and the readers of each revision.
    let mut claims = vec![NONE; last + 2];
    let mut first = vec![0u32; last + 3];
    let (mut indeterminate, mut past_ranges): (Vec<u32>, Vec<(u64, u32)>) = Default::default();
    for (i, row) in log.rows.iter().enumerate() {
        let at = row.revision as usize;
        if row.revision == 0 {
            indeterminate.push(i as u32);
            continue;
        }
        if row.revision < row.floor.max(1) + u64::from(row.changed) {
            return Err(ReplayFailure::Unsure);
        }
        if row.changed {
            if claims[at] != NONE || out_of_model.claims.contains_key(&row.revision) {
                return Err(ReplayFailure::Unsure);
            }
            claims[at] = i as u32;
        } else if row.kind == Kind::Range
            && let Some(past) = log.ranges[row.extra as usize].at
        {
            if past > log.last {
                return Err(ReplayFailure::Unsure);
            }
            past_ranges.push((past.max(1), i as u32));
        } else {
            first[at + 1] += 1;
        }
    }
    for (revision, _) in &past_ranges {
        first[*revision as usize + 1] += 1;
    }
    for at in 1..first.len() {
        first[at] += first[at - 1];
    }
    let mut readers = vec![0u32; *first.last().unwrap_or(&0) as usize];
    let mut next = first.clone();
    let mut file = |revision: usize, i: u32| {
        readers[next[revision] as usize] = i;
        next[revision] += 1;
    };
    for (i, row) in log.rows.iter().enumerate() {
        let is_past = row.kind == Kind::Range && log.ranges[row.extra as usize].at.is_some();
        if row.revision > 0 && !row.changed && !is_past {
            file(row.revision as usize, i as u32);
        }
    }
    past_ranges
        .iter()
        .for_each(|(revision, i)| file(*revision as usize, *i));
    drop(next);
    ready()?;
    indeterminate.retain(|i| {
        matches!(
            log.rows[*i as usize].kind,
            Kind::Put | Kind::Swap | Kind::Delete | Kind::Txn
        )
    });
    indeterminate.dyn_sort_by_key(|i| log.rows[*i as usize].floor);

    let order = RevisionIndex {
        claims,
        first,
        readers,
        out_of_model,
        external_floor,
        has_indeterminate: !indeterminate.is_empty(),
    };
    // With few responses, finding an impossible value is faster than attempting a replay.
    let completed = log.rows.len() - indeterminate.len();
    if order.has_indeterminate
        && completed <= SMALL_HISTORY
        && let Some(why) = Replay::new(log, &indeterminate, out_of_model.max_unclaimed)
            .first_impossible_read(&order)
    {
        return Err(ReplayFailure::Impossible(Box::new(why)));
    }
    let attempts = if order.has_indeterminate {
        SLACK
    } else {
        &SLACK[..1]
    };
    let mut missed = ReplayFailure::Unsure;
    for slack in attempts {
        match attempt(log, &order, &indeterminate, *slack, watchdog) {
            Err(ReplayFailure::Unsure) => missed = ReplayFailure::Unsure,
            decided => return decided,
        }
    }
    Err(missed)
}

/// The value of `slack` for each successive replay attempt. A write that a read depends on is
/// applied before other writes once its deadline is at most `slack` revisions away. The first
/// attempt applies such writes as early as possible.
const SLACK: &[u64] = &[u64::MAX, 16, 4, 64, 8, 1, 32, 256];

/// Replays the history once, with limited backtracking. A write that a read depends on may be
/// postponed until its deadline is `slack` revisions away.
fn attempt(
    log: &Log,
    order: &RevisionIndex<'_>,
    indeterminate: &[u32],
    slack: u64,
    watchdog: Watchdog<'_>,
) -> Result<Filled, ReplayFailure> {
    let out_of_model = order.out_of_model;
    let mut replay = Replay::new(log, indeterminate, out_of_model.max_unclaimed);
    replay.slack = slack;
    if order.has_indeterminate {
        let gap =
            |r: &u64| order.claims[*r as usize] == NONE && !out_of_model.claims.contains_key(r);
        replay.gaps = (2..=log.last).filter(gap).collect();
    }
    // Backtracking costs the number of revisions undone. Short histories get a small budget,
    // because the exact search is faster for them.
    let mut steps_left = 4 * log.last + (50 * log.last).min(100_000);
    let mut revision = 1;
    let (mut unseen_first, mut until_poll) = (false, WATCHDOG_INTERVAL);
    while revision <= log.last {
        until_poll -= 1;
        if until_poll == 0 {
            until_poll = WATCHDOG_INTERVAL;
            if !watchdog(Progress {
                visits: 0,
                bytes: 0,
                events: revision as usize,
            }) {
                return Err(ReplayFailure::Stopped(revision));
            }
        }
        match replay.replay_revision(order, revision, std::mem::take(&mut unseen_first)) {
            Ok(()) => revision += 1,
            Err(ReplayFailure::Impossible(mut why)) => {
                // After a repair, the fills are unverified and cannot be shown as evidence.
                let filled = || {
                    replay
                        .fills
                        .iter()
                        .map(|fill| (fill.revision, fill.op))
                        .collect()
                };
                why.filled = (!replay.repaired).then(filled);
                return Err(ReplayFailure::Impossible(why));
            }
            Err(stopped @ ReplayFailure::Stopped(_)) => return Err(stopped),
            Err(ReplayFailure::Unsure) => {
                let back = replay.backtrack(revision).ok_or(ReplayFailure::Unsure)?;
                steps_left = steps_left
                    .checked_sub(revision - back)
                    .ok_or(ReplayFailure::Unsure)?;
                (revision, unseen_first) = (back, true);
            }
        }
    }
    let fills = std::mem::take(&mut replay.fills);
    let filled = fills.iter().map(|fill| (fill.revision, fill.op)).collect();
    if replay.repaired {
        // Repairs changed earlier gaps, so verify the result with a second replay.
        let mut again = Replay::new(log, indeterminate, out_of_model.max_unclaimed);
        again.given = Some(fills);
        for revision in 1..=log.last {
            if revision % WATCHDOG_INTERVAL == 0
                && !watchdog(Progress {
                    visits: 0,
                    bytes: 0,
                    events: revision as usize,
                })
            {
                return Err(ReplayFailure::Stopped(revision));
            }
            again
                .replay_revision(order, revision, false)
                .map_err(|_| ReplayFailure::Unsure)?;
        }
    }
    Ok(filled)
}
