//! The progress of the search in one test, and the result that follows from it.

use crate::{plural::plural, scenario::LoadedScenario};
use squall_history::{REPLY_PLACE, TIMER_PLACE, is_event_place};
use squall_report::{TestRow, TestVerdict};
use squall_scenario::Places;
use std::{
    collections::{BTreeSet, VecDeque},
    iter::StepBy,
    ops::Range,
    sync::Arc,
};

/// The fewest schedules that justify a pass, unless the user requested fewer.
const SCHEDULES_MIN: usize = 10;

/// The factor by which a test gets more time while it lacks those, if it needs at most one such part
/// of the remaining budget.
const CATCH_UP: u64 = 4;

const NO_STALLS: &str = "no thread was stalled, probably because the command has only \
    one. To test power losses, add --check";

const NO_PLACES: &str = "the test has no place at which a thread can be held. Check that its \
    threads run your code at the same time";

/// The part of a program that a unit runs.
#[derive(Clone, PartialEq, Eq)]
pub(crate) enum Scope {
    Test(String),
    /// A program whose tests cannot be listed.
    Program,
    /// All tests in one process, in which they can affect one another.
    Together,
}

impl Scope {
    pub(crate) fn test(&self) -> Option<&str> {
        match self {
            Scope::Test(name) => Some(name),
            Scope::Program | Scope::Together => None,
        }
    }
}

#[derive(Clone, PartialEq, Eq)]
pub(crate) enum Stage {
    /// The undisturbed run with this number is next.
    Profile(u64),
    Schedules,
    /// The test gets no more runs, for this reason.
    Ended(TestVerdict, String),
}

/// The first failed run of a test.
pub(crate) struct Failure {
    pub(crate) scenario: String,
    pub(crate) seed: String,
    /// The number of the schedule, counted from 1, or 0 for an undisturbed run.
    pub(crate) schedule: usize,
    pub(crate) summary: String,
}

/// The first run of a test that failed only because a thread was late.
pub(crate) struct LateRun {
    /// The place and the time, as in "cache.py:41 is 8 ms late".
    pub(crate) condition: String,
    pub(crate) seconds: f64,
    pub(crate) reason: String,
    pub(crate) replay: Option<String>,
}

/// A schedule of a test.
#[derive(Clone, Copy)]
pub(crate) struct Schedule {
    pub(crate) seed: u64,
    /// The position among the test's schedules, counted from 1.
    pub(crate) number: usize,
    /// The number of times that it was cut off.
    pub(crate) cuts: u32,
}

/// One test, which gets its own profile and schedules.
pub(crate) struct Unit {
    pub(crate) scope: Scope,
    pub(crate) stage: Stage,
    pub(crate) places: Places,
    /// The scenario with its places, once the profile is complete.
    pub(crate) scenario: Option<Arc<LoadedScenario>>,
    /// The seeds that have not started.
    pub(crate) seeds: StepBy<Range<u64>>,
    /// True if the test has no place, and so gets only some of the seeds.
    pub(crate) has_few_seeds: bool,
    started: usize,
    /// The schedules that were cut off, and have yet to finish.
    pub(crate) unfinished: VecDeque<Schedule>,
    pub(crate) running: u64,
    pub(crate) spent_ms: u64,
    pub(crate) longest_ms: u64,
    /// The time of the shortest run that was not cut off.
    pub(crate) shortest_ms: u64,
    pub(crate) schedules: usize,
    pub(crate) known_failures: usize,
    pub(crate) held: BTreeSet<String>,
    pub(crate) failure: Option<Failure>,
    pub(crate) late_run: Option<LateRun>,
    /// True if the test has failed, but perhaps only because of the way in which Squall runs it.
    pub(crate) has_excused_failure: bool,
    /// The places at which threads panicked in the undisturbed runs, and so on purpose.
    pub(crate) usual_panics: BTreeSet<String>,
    /// The other panics of detached threads.
    pub(crate) new_panics: BTreeSet<NewPanic>,
}

/// A panic of a detached thread that no undisturbed run has.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct NewPanic {
    pub(crate) seed: u64,
    pub(crate) place: String,
}

/// A test's verdict, and the text that explains it.
struct Assessment {
    verdict: TestVerdict,
    summary: String,
}

impl Unit {
    pub(crate) fn new(scope: Scope, seeds: StepBy<Range<u64>>) -> Unit {
        Unit {
            scope,
            stage: Stage::Profile(0),
            places: Places::default(),
            scenario: None,
            seeds,
            has_few_seeds: false,
            started: 0,
            unfinished: VecDeque::new(),
            running: 0,
            spent_ms: 0,
            longest_ms: 0,
            shortest_ms: u64::MAX,
            schedules: 0,
            known_failures: 0,
            held: BTreeSet::new(),
            failure: None,
            late_run: None,
            has_excused_failure: false,
            usual_panics: BTreeSet::new(),
            new_panics: BTreeSet::new(),
        }
    }

    /// Returns the time that the test is charged with, when `left_ms` of the budget remain.
    pub(crate) fn charge_ms(&self, left_ms: u64) -> u64 {
        let lacking = SCHEDULES_MIN.saturating_sub(self.schedules) as u64;
        let is_within_reach =
            (1..left_ms / CATCH_UP).contains(&self.shortest_ms.saturating_mul(lacking));
        if is_within_reach && self.scope != Scope::Together && self.unfinished.is_empty() {
            self.spent_ms.div_ceil(CATCH_UP)
        } else {
            self.spent_ms
        }
    }

    pub(crate) fn has_threads(&self) -> bool {
        self.places.is_concurrent() || self.places.unexplored_runtime().is_some()
    }

    /// Returns whether the profile is complete, and has shown no second thread.
    pub(crate) fn has_one_thread(&self) -> bool {
        self.stage == Stage::Schedules && !self.has_threads()
    }

    /// Returns whether the test has one thread and no replies, so that seeds cannot reorder its steps.
    pub(crate) fn is_sequential(&self) -> bool {
        self.has_one_thread() && !self.places.has_replies() && !self.has_held_a_step()
    }

    /// Returns whether the search has ended before this sequential test had enough seeds.
    pub(crate) fn lacks_seeds(&self) -> bool {
        self.is_sequential() && self.has_work() && self.schedules < SCHEDULES_MIN
    }

    pub(crate) fn has_explored_timers(&self) -> bool {
        self.is_sequential() && !self.lacks_seeds() && self.held.contains(TIMER_PLACE)
    }

    /// Returns whether the test has a result even if it gets no further run.
    pub(crate) fn can_wait(&self) -> bool {
        !self.has_work() || self.is_sequential() || self.schedules >= SCHEDULES_MIN
    }

    /// Returns whether a run can start now.
    pub(crate) fn has_work(&self) -> bool {
        match self.stage {
            Stage::Profile(_) => self.running == 0,
            Stage::Schedules => self.seeds.size_hint().0 + self.unfinished.len() > 0,
            Stage::Ended(..) => false,
        }
    }

    /// Takes the next schedule. One that was cut off twice may never end, and so comes last.
    pub(crate) fn next_schedule(&mut self) -> Option<Schedule> {
        if let Some(index) = self.unfinished.iter().position(|run| run.cuts < 2) {
            return self.unfinished.remove(index);
        }
        let Some(seed) = self.seeds.next() else {
            return self.unfinished.pop_front();
        };
        self.started += 1;
        Some(Schedule {
            seed,
            number: self.started,
            cuts: 0,
        })
    }

    pub(crate) fn end(&mut self, verdict: TestVerdict, reason: impl Into<String>) {
        self.stage = Stage::Ended(verdict, reason.into());
    }

    /// Returns whether the unit needs no result. The user has not requested the schedules of all tests
    /// together, so they matter only if one has shown a problem.
    fn is_optional(&self) -> bool {
        let has_problem = matches!(self.stage, Stage::Ended(..)) || !self.new_panics.is_empty();
        self.scope == Scope::Together && !has_problem
    }

    /// Returns the test's result. `is_out_of_time` is true if the budget ended the search.
    pub(crate) fn row(&self, program: &str, is_out_of_time: bool) -> TestRow {
        let Assessment {
            verdict: mut result,
            mut summary,
        } = self.verdict(is_out_of_time);
        if result == TestVerdict::Unknown && self.is_optional() {
            result = TestVerdict::Skip;
        }
        let late = self
            .late_run
            .as_ref()
            .filter(|_| result != TestVerdict::Fail);
        if let Some(late) = late {
            summary = format!("fails if {}; otherwise {summary}", late.condition);
            if matches!(result, TestVerdict::Pass | TestVerdict::SingleThreaded) {
                result = TestVerdict::Late;
            }
        }
        TestRow {
            name: match &self.scope {
                Scope::Test(name) => name.clone(),
                Scope::Program => program.to_string(),
                Scope::Together => "(all tests together)".to_string(),
            },
            result,
            summary,
            schedules: self.schedules,
            places: self.places.len(),
            held_places: self.held.len(),
            failed_at: self.failure.as_ref().map(|failure| failure.schedule),
            late_s: late.map(|late| late.seconds),
            failure: late.map(|late| late.reason.clone()),
            replay: late.and_then(|late| late.replay.clone()),
            seconds: self.spent_ms as f64 / 1e3,
            ..TestRow::default()
        }
    }

    /// Returns whether a thread was held at a place other than a timer or a reply.
    fn has_held_a_step(&self) -> bool {
        self.held.iter().any(|place| !is_event_place(place))
    }

    /// Returns whether a hold has tested the order of threads, or else that of one thread's replies.
    fn has_explored(&self) -> bool {
        self.has_held_a_step() || (self.has_one_thread() && self.held.contains(REPLY_PLACE))
    }

    fn verdict(&self, is_out_of_time: bool) -> Assessment {
        if let Some(failure) = &self.failure {
            return Assessment {
                verdict: TestVerdict::Fail,
                summary: failure.summary.clone(),
            };
        } else if let Some(NewPanic { seed, place }) = self.new_panics.first() {
            let summary = format!(
                "a detached thread panicked at {place} with seed {seed}, but in no undisturbed \
                 run. Join that thread, and check its result"
            );
            return Assessment {
                verdict: TestVerdict::Unknown,
                summary,
            };
        }
        let schedules = plural(self.schedules, "schedule");
        let held = self.held.len();
        let places = plural(self.places.len(), "place");
        let mut done = if self.has_one_thread() && self.has_explored() && !self.has_held_a_step() {
            format!("{schedules}, with late replies to its one thread")
        } else {
            format!("{schedules}, held a thread at {held} of {places}")
        };
        if self.known_failures > 0 {
            done += &format!("; {}", plural(self.known_failures, "known failure"));
        }
        let unfinished = |text: String| {
            if is_out_of_time && self.spent_ms > 0 {
                Assessment {
                    verdict: TestVerdict::Unknown,
                    summary: format!("too slow: {text}. Raise --budget, or select fewer tests"),
                }
            } else {
                Assessment {
                    verdict: TestVerdict::Unfinished,
                    summary: format!("the search ended early: {text}"),
                }
            }
        };
        let endless = self.unfinished.iter().find(|run| run.cuts > 1);
        let seconds = self.longest_ms as f64 / 1e3;
        match (&self.stage, self.places.unexplored_runtime(), endless) {
            (Stage::Ended(verdict, reason), ..) => Assessment {
                verdict: *verdict,
                summary: reason.clone(),
            },
            (_, Some(runtime), _) => {
                let delayed = if self.held.iter().any(|place| is_event_place(place)) {
                    ", with late timers or replies,"
                } else {
                    ""
                };
                let summary = format!(
                    "{schedules}{delayed} showed no failure. That is not a pass, because Squall \
                     cannot hold a thread in code that {runtime} runs"
                );
                Assessment {
                    verdict: TestVerdict::Unknown,
                    summary,
                }
            }
            (Stage::Profile(0), ..) if self.spent_ms > 0 => {
                unfinished(format!("its first run was cut off after {seconds:.1} s"))
            }
            (Stage::Profile(_), ..) => unfinished("no schedule ran".to_string()),
            (.., Some(run)) => unfinished(format!("{done}, but seed {} did not end", run.seed)),
            _ if self.is_sequential() => Assessment {
                verdict: TestVerdict::SingleThreaded,
                summary: match self.scope {
                    Scope::Program if held == 0 => format!("{schedules}; {NO_STALLS}"),
                    _ => format!(
                        "{} passed, with one thread",
                        plural(self.schedules + 1, "seed")
                    ),
                },
            },
            _ if self.has_work() && self.schedules == 0 => {
                unfinished("no schedule ran".to_string())
            }
            _ if self.has_threads() && self.places.has_only_events() && self.schedules > 0 => {
                Assessment {
                    verdict: TestVerdict::Unknown,
                    summary: format!("{schedules} showed no failure, but {NO_PLACES}"),
                }
            }
            _ if self.has_work() && self.schedules < SCHEDULES_MIN => {
                unfinished(format!("only {done}"))
            }
            _ if self.started == 0 => Assessment {
                verdict: TestVerdict::Pass,
                summary: "all runs belong to other shards".into(),
            },
            _ if !self.has_explored() => Assessment {
                verdict: TestVerdict::Unknown,
                summary: format!("{done}. Raise --count"),
            },
            _ => Assessment {
                verdict: TestVerdict::Pass,
                summary: done,
            },
        }
    }
}
