//! Records the requests of the user's tests, for `requests`.

use super::observed::{Runner, Stop};
use crate::{
    Scenario,
    faults::build::{Kind, Preempt},
    plan,
    requests::{Cases, RequestsSection},
    strategy::requests::recording_run,
};

/// Returns the cases of a scenario, a line that describes them, and notes on what they leave out.
pub(super) fn list(
    scenario: &Scenario,
    section: &RequestsSection,
    run: &mut Runner<'_>,
) -> (Cases, String, Vec<String>) {
    match run(&plan(&recording_run(scenario), 0), &Stop::default()) {
        Ok(observed) => {
            let faults = [
                scenario.may_kill_in_request(),
                scenario.can_inject(Preempt::NAME),
            ];
            Cases::of(&observed.requests, section, faults)
        }
        Err(reason) => {
            let note = format!("the probe was aborted: {reason}");
            (Cases::default(), "no requests".to_string(), vec![note])
        }
    }
}

impl Scenario {
    /// Returns whether the service must keep its data through a kill.
    #[doc(hidden)]
    pub fn may_kill_in_request(&self) -> bool {
        self.profile.guarantees.durable && self.can_inject("kill")
    }
}
