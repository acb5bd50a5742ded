//! Profiles a test program, to find the places at which its threads can be held.

use super::{
    noted::Noted,
    observed::{Runner, Stop},
};
use crate::{
    Plan, Scenario,
    faults::build,
    model::{Places, ScheduledFault, When},
    planning::plan,
};
use std::time::Duration;

/// The number of undisturbed runs of a test that has several threads.
const RUNS: u64 = 3;

/// Returns the undisturbed run `number` of a test, whose history has a profile.
pub fn profile_plan(scenario: &Scenario, number: u64) -> Plan {
    let mut calm = scenario.clone();
    calm.swarm = None;
    calm.crash_points = None;
    calm.crash_list = None;
    let fault = build::holds(vec![], None, calm.duration);
    let start = When::At(Duration::ZERO);
    calm.faults = vec![ScheduledFault::new(Some("profile"), start, fault)];
    plan(&calm, number)
}

/// Makes the swarm of a test hold threads at `places`.
pub fn set_places(scenario: &mut Scenario, places: Places) {
    scenario.places = Some(places.into());
}

/// Returns the places of a test, and a note if a probe was aborted.
pub(super) fn profile(scenario: &Scenario, run: &mut Runner<'_>) -> Noted<Places> {
    let mut places = Places::default();
    for number in 0..RUNS {
        match run(&profile_plan(scenario, number), &Stop::default()) {
            Ok(observed) => places.merge(observed.places),
            Err(reason) => return Noted::aborted(places, &reason),
        }
        if !places.is_concurrent() {
            break;
        }
    }
    Noted {
        value: places,
        notes: vec![],
    }
}
