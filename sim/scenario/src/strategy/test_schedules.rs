//! The strategy that varies the thread schedule of a test program. A test may end within a
//! millisecond, so one `preempt` fault covers the whole run.

use super::{Strategy, picked};
use crate::{
    faults::{Requirement, build},
    model::Scenario,
    plan::Draft,
    values::Span,
};
use squall_effect::StallPoint::{self, Atomics, Calls, Coverage, Locks, Stores};
use std::time::Duration;

const PLACES: [&[StallPoint]; 6] = [
    &[Locks],
    &[Locks, Atomics, Coverage],
    &[Locks, Atomics, Coverage],
    &[Locks, Atomics, Calls],
    &[Stores],
    &[Locks, Atomics, Stores, Calls, Coverage],
];
/// The ratios between the system file's `max_stall` and a run's longest stall. A run can afford more
/// stalls if they are short.
const DIVISORS: [u32; 4] = [1, 8, 32, 80];
/// With one CPU, few runtimes run a second thread during a stall.
const CPUS: [u32; 8] = [1, 2, 2, 2, 4, 4, 4, 8];

pub(super) struct TestSchedules;

impl Strategy for TestSchedules {
    fn applies(&self, scenario: &Scenario) -> bool {
        scenario.swarm.is_some() && scenario.runs_test()
    }

    fn draw_settings(&self, draft: &mut Draft<'_>) {
        let cpus = *draft.stream("test cpus").pick(&CPUS);
        draft.plan.cpus.get_or_insert(cpus);
    }

    fn draw_faults(&self, draft: &mut Draft<'_>) {
        let mut kinds = picked::kinds(draft).into_iter();
        let kind = kinds.find(|kind| kind.requires(Requirement::MachineCode));
        let binary = draft.plan.profile.binary.as_ref();
        let Some((kind, limit)) = kind.zip(binary.and_then(|it| it.test_stall)) else {
            return;
        };
        let mut rng = draft.stream("test stalls");
        let (places, max) = (*rng.pick(&PLACES), limit / *rng.pick(&DIVISORS));
        let fault = build::preempt(
            &crate::Target::All,
            places,
            Span { min: max / 8, max },
            draft.plan.duration,
        );
        let round = |time| build::whole_micros(time).max(Duration::from_micros(1));
        let fault = build::with_times(fault, round);
        draft.add_at(Duration::ZERO, &*fault, "test preempt");
        draft.claimed.push(kind.name);
    }
}
