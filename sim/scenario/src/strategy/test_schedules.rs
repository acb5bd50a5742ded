//! The strategy that varies the thread schedule of a test program. A test may end within a
//! millisecond, so one `preempt` fault covers the whole run.

use super::{Strategy, picked};
use crate::{
    faults::{Requirement, build},
    model::Scenario,
    strategy::Draft,
    values::Span,
};
use std::time::Duration;

/// The ratio between the longest and the shortest limit on a hold.
const STALL_RATIO: u32 = 16;

/// The ratios between the longest stall and the time by which one thread is late.
const LATENESS_RATIOS: [u32; 5] = [1, 1, 1, 4, 16];

/// With one CPU, few runtimes run a second thread during a hold.
const CPUS: [u32; 6] = [2, 4, 4, 4, 4, 8];

pub(super) struct TestSchedules;

impl Strategy for TestSchedules {
    fn applies(&self, scenario: &Scenario) -> bool {
        scenario.swarm.is_some() && scenario.runs_test()
    }

    fn draw_settings(&self, draft: &mut Draft<'_>) {
        // An interpreter runs one thread at a time anyway, and its runs share their start-up.
        if (draft.plan.places.as_ref()).is_some_and(|places| places.is_interpreted()) {
            return;
        }
        let cpus = *draft.stream("test cpus").pick(&CPUS);
        draft.plan.cpus.get_or_insert(cpus);
    }

    fn draw_faults(&self, draft: &mut Draft<'_>) {
        let mut kinds = picked::kinds(draft).into_iter();
        let kind = kinds.find(|kind| kind.requires(Requirement::MachineCode));
        let binary = draft.plan.profile.binary.as_ref();
        let Some((kind, max)) = kind.zip(binary.and_then(|binary| binary.test_stall)) else {
            return;
        };
        let places = draft.plan.places.clone().unwrap_or_default();
        // Timers usually have a wide margin, which only one long hold uses up.
        let (holds, min) = match places.late_hold(draft.turn) {
            Some(mut hold) if places.is_late(draft.turn, max) => {
                hold.wait = Some(max / *draft.stream("test lateness").pick(&LATENESS_RATIOS));
                (vec![hold], max)
            }
            _ => (places.holds(draft.turn), max / STALL_RATIO),
        };
        let fault = build::holds(holds, Some(Span { min, max }), draft.plan.duration);
        let round = |time| build::whole_micros(time).max(Duration::from_micros(1));
        let fault = build::with_times(fault, round);
        draft.add_at(Duration::ZERO, &*fault, "test preempt");
        draft.claimed.push(kind.name);
    }
}
