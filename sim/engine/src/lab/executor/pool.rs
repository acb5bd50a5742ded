//! Keeps a fixed number of runs in progress.

use crate::lab::budget::Budget;
use std::{
    collections::BTreeMap,
    ops::ControlFlow,
    panic::{AssertUnwindSafe, catch_unwind, resume_unwind},
    sync::mpsc,
};

/// A number of slots for parallel work. A slot is refilled as soon as it is free.
#[derive(Clone, Copy)]
pub(crate) struct Pool {
    jobs: usize,
}

/// The reason why [`Pool::stream`] returned.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ended {
    /// Every item's result was delivered.
    Complete,
    /// The receiver stopped the stream.
    Stopped,
    /// The budget was spent, or the work was cancelled.
    Spent,
}

impl Pool {
    pub(crate) fn new(jobs: usize) -> Pool {
        Pool { jobs: jobs.max(1) }
    }

    pub(crate) fn jobs(self) -> usize {
        self.jobs
    }

    /// Calls `next` whenever a slot is free, applies `work` to its item on another thread, and passes
    /// the result to `done`. Returns when no work is in progress and `next` has no item.
    pub(crate) fn drive<S, T: Send, R: Send>(
        self,
        state: &mut S,
        mut next: impl FnMut(&mut S) -> Option<T>,
        work: impl Fn(T) -> R + Sync,
        mut done: impl FnMut(&mut S, R),
    ) {
        let (sender, results) = mpsc::channel();
        let work = &work;
        std::thread::scope(|scope| {
            let mut running = 0;
            loop {
                while running < self.jobs
                    && let Some(item) = next(state)
                {
                    let sender = sender.clone();
                    let run = AssertUnwindSafe(move || work(item));
                    scope.spawn(move || _ = sender.send(catch_unwind(run)));
                    running += 1;
                }
                if running == 0 {
                    return;
                }
                let result = results.recv().expect("this function holds a sender");
                done(state, result.unwrap_or_else(|panic| resume_unwind(panic)));
                running -= 1;
            }
        })
    }

    /// Applies `work` to the items, and passes the results to `each` in the order of the items. Once
    /// `each` breaks, later results are dropped, so the number of jobs does not affect what it
    /// receives. No item starts after `budget` is spent, and no result follows its cancellation.
    pub(crate) fn stream<T: Send, R: Send>(
        self,
        budget: Budget<'_>,
        items: impl IntoIterator<Item = T>,
        work: impl Fn(T) -> R + Sync,
        mut each: impl FnMut(R) -> ControlFlow<()>,
    ) -> Ended {
        let mut items = items.into_iter().enumerate().fuse();
        let mut early = BTreeMap::new();
        let mut delivered = 0;
        let next = |ended: &mut Ended| {
            let item = (*ended == Ended::Complete).then(|| items.next())??;
            if budget.is_spent() {
                *ended = Ended::Spent;
            }
            (*ended == Ended::Complete).then_some(item)
        };
        let done = |ended: &mut Ended, (index, result): (usize, R)| {
            early.insert(index, result);
            while *ended != Ended::Stopped
                && let Some(result) = early.remove(&delivered)
            {
                if budget.is_cancelled() {
                    *ended = Ended::Spent;
                    return;
                }
                delivered += 1;
                if each(result).is_break() {
                    *ended = Ended::Stopped;
                }
            }
        };
        let mut ended = Ended::Complete;
        self.drive(&mut ended, next, |(index, item)| (index, work(item)), done);
        assert!(
            ended != Ended::Complete || early.is_empty(),
            "a complete stream has delivered every result"
        );
        ended
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::{
        sync::{
            Barrier,
            atomic::{AtomicBool, Ordering},
        },
        time::Duration,
    };

    /// Streams `0..count`, stops after the result `last`, and returns what was delivered.
    fn stream(
        jobs: usize,
        budget: Budget<'_>,
        (count, last): (u64, u64),
        work: impl Fn(u64) + Sync,
    ) -> (Vec<u64>, Ended) {
        let mut delivered = Vec::new();
        let work = |item| {
            work(item);
            item
        };
        let ended = Pool::new(jobs).stream(budget, 0..count, work, |item| {
            delivered.push(item);
            if item == last {
                ControlFlow::Break(())
            } else {
                ControlFlow::Continue(())
            }
        });
        (delivered, ended)
    }

    #[test]
    fn a_slow_item_delays_no_other_and_results_keep_their_order() {
        let cancel = AtomicBool::new(false);
        let barrier = Barrier::new(2);
        let budget = Budget::start(Duration::MAX, &cancel);
        // The first item cannot end until the last one has started.
        let result = stream(2, budget, (6, 9), |item| {
            if item == 0 || item == 5 {
                barrier.wait();
            }
        });
        assert_eq!(result, (vec![0, 1, 2, 3, 4, 5], Ended::Complete));
    }

    #[test]
    fn the_results_up_to_a_stop_do_not_depend_on_the_number_of_jobs() {
        let cancel = AtomicBool::new(false);
        for jobs in [1, 2, 7] {
            let budget = Budget::start(Duration::MAX, &cancel);
            let result = stream(jobs, budget, (u64::MAX, 3), |_| {});
            assert_eq!(result, (vec![0, 1, 2, 3], Ended::Stopped));
        }
    }

    #[test]
    fn a_spent_budget_starts_nothing_and_a_cancelled_item_is_not_delivered() {
        let cancel = AtomicBool::new(false);
        let spent = Budget::start(Duration::ZERO, &cancel);
        assert_eq!(stream(2, spent, (5, 9), |_| {}), (vec![], Ended::Spent));
        let budget = Budget::start(Duration::MAX, &cancel);
        let result = stream(1, budget, (5, 9), |item| {
            cancel.store(item == 2, Ordering::Relaxed)
        });
        assert_eq!(result, (vec![0, 1], Ended::Spent));
    }
}
