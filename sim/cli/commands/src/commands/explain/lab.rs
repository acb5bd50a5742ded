//! Runs of a plan that differ in one thing, and how many of them fail.

use crate::{
    commands::shrink::{Wanted, fresh, in_parallel},
    terminal::Progress,
};
use squall_engine::{Systems, trials::Violation};
use squall_history::SimTime;
use squall_run::Otherwise;
use squall_scenario::Plan;
use std::{
    sync::atomic::{AtomicBool, Ordering},
    time::Duration,
};

/// In how many worlds each difference is tried: those in which the plan fails as it is.
const WORLDS: usize = 8;

/// A conclusion from fewer runs is reported as uncertain.
pub(super) const TRIALS_FOR_CLAIM: usize = 4;

/// How many are looked through for them.
const LOOKED_AT: u64 = 24;

/// The moment from which on a failure is certain is looked for down to this.
const FINE: Duration = Duration::from_millis(20);

/// In how many of how many runs it failed.
#[derive(Clone, Copy, Default)]
pub(super) struct Tally {
    pub(super) failed: usize,
    pub(super) of: usize,
}

impl Tally {
    pub(super) fn always(self) -> bool {
        self.of > 0 && self.failed == self.of
    }

    pub(super) fn never(self) -> bool {
        self.of > 0 && self.failed == 0
    }
}

impl std::fmt::Display for Tally {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        if self.of == 0 {
            f.pad("not tried")
        } else {
            f.pad(&format!("{} of {}", self.failed, self.of))
        }
    }
}

/// Where experiments are made, and what they have cost.
pub(super) struct Lab<'s> {
    pub(super) systems: &'s Systems,
    pub(super) wanted: Wanted,
    pub(super) jobs: usize,
    pub(super) runs: usize,
    pub(super) spent: f64,
    pub(super) budget: f64,
    /// How much of that may be spent now.
    pub(super) share: f64,
    pub(super) interrupted: &'s AtomicBool,
    pub(super) progress: Progress,
}

impl Lab<'_> {
    pub(super) fn is_closed(&self) -> bool {
        self.spent >= self.budget * self.share || self.interrupted.load(Ordering::Relaxed)
    }

    /// Which of these fail as the plan does, as far as there is time.
    fn fail(&mut self, trials: &[(Plan, Otherwise)]) -> Vec<bool> {
        let mut failed = vec![];
        for some in trials.chunks(self.jobs) {
            if self.is_closed() {
                break;
            }
            let (systems, violation) = (
                self.systems,
                Violation::new(self.wanted.checker, self.wanted.kind),
            );
            let run = |(plan, otherwise): &(Plan, Otherwise)| {
                violation
                    .is_in_variant(plan, *otherwise, systems)
                    .unwrap_or_default()
            };
            for (yes, cost) in in_parallel(some, self.jobs, run) {
                failed.push(yes);
                self.spent += cost;
                self.runs += 1;
            }
            self.progress.update(|| {
                format!(
                    "{} runs, {:.0} of {:.0} CPU-seconds",
                    self.runs, self.spent, self.budget
                )
            });
        }
        self.progress.clear();
        failed
    }

    /// The same, until one of them does not fail: that is all there is to know where only all of them would tell something else.
    fn until_one_does_not(&mut self, trials: &[(Plan, Otherwise)]) -> Tally {
        let mut tally = Tally::default();
        for some in trials.chunks(self.jobs) {
            let more = self.tally(some);
            tally = Tally {
                failed: tally.failed + more.failed,
                of: tally.of + more.of,
            };
            if !tally.always() {
                break;
            }
        }
        tally
    }

    pub(super) fn tally(&mut self, trials: &[(Plan, Otherwise)]) -> Tally {
        let failed = self.fail(trials);
        Tally {
            failed: failed.iter().filter(|failed| **failed).count(),
            of: failed.len(),
        }
    }

    /// The worlds in which the plan fails as it is, its own first; and in how many of those that were tried.
    pub(super) fn worlds(&mut self, plan: &Plan) -> (Vec<u64>, Tally) {
        let (mut found, mut tally) = (vec![plan.world_seed()], Tally::default());
        let candidates: Vec<u64> = (1..=LOOKED_AT).map(fresh).collect();
        for some in candidates.chunks(self.jobs) {
            let trials: Vec<_> = some
                .iter()
                .map(|world| (plan.with_world_seed(*world), Otherwise::default()))
                .collect();
            for (failed, world) in self.fail(&trials).into_iter().zip(some) {
                tally = Tally {
                    failed: tally.failed + usize::from(failed),
                    of: tally.of + 1,
                };
                found.extend(failed.then_some(*world));
            }
            if found.len() >= WORLDS {
                break;
            }
        }
        found.truncate(WORLDS);
        (found, tally)
    }
}

/// What is known of the moment from which on all trials fail.
#[derive(Clone, Copy)]
pub(super) enum Narrowed {
    /// They do not even at the last moment, or there was no time to see.
    Never,
    /// They do from the first moment on.
    Always,
    /// Between these two, which are close.
    Between(SimTime, SimTime),
    /// Between these two: time was up.
    Open(SimTime, SimTime),
}

/// Halves the time between a moment at which not all trials fail and one at which all do.
pub(super) fn narrowed(
    lab: &mut Lab<'_>,
    (mut open, mut certain): (SimTime, SimTime),
    is_last_tried: bool,
    trials: &dyn Fn(SimTime) -> Vec<(Plan, Otherwise)>,
) -> Narrowed {
    let tried = |lab: &mut Lab<'_>, from: SimTime| {
        let trials = trials(from);
        let tally = if from == SimTime(0) {
            lab.tally(&trials)
        } else {
            lab.until_one_does_not(&trials)
        };
        match (trials.len(), tally.of) {
            (1, 1) => println!(
                "  {from}  {}",
                if tally.always() {
                    "fails"
                } else {
                    "does not fail"
                }
            ),
            _ => println!("  {from}  {tally}"),
        }
        (
            tally,
            tally.of > 0 && (!tally.always() || tally.of == trials.len()),
        )
    };
    if is_last_tried && !matches!(tried(lab, certain), (tally, true) if tally.always()) {
        return Narrowed::Never;
    }
    match tried(lab, open) {
        (_, false) => return Narrowed::Open(open, certain),
        (tally, true) if tally.always() => return Narrowed::Always,
        _ => {}
    }
    while certain.since(open) > FINE && !lab.is_closed() {
        let between = open + certain.since(open) / 2;
        match tried(lab, between) {
            (_, false) => break,
            (tally, true) if tally.always() => certain = between,
            _ => open = between,
        }
    }
    if certain.since(open) > FINE {
        Narrowed::Open(open, certain)
    } else {
        Narrowed::Between(open, certain)
    }
}
