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
            let reason = format!("the run that records the requests was aborted: {reason}");
            (Cases::none(reason), "no requests".to_string(), vec![])
        }
    }
}

impl Scenario {
    /// Returns whether faults could be blamed for a failure of the tests, or their recording was in vain.
    #[doc(hidden)]
    pub fn needs_dry_run(&self) -> bool {
        let has_faults =
            !self.faults.is_empty() || self.swarm.is_some() || self.crash_points.is_some();
        has_faults || self.cases.as_ref().is_some_and(|it| it.total == 0)
    }

    /// Returns whether the service must keep its data through a kill.
    #[doc(hidden)]
    pub fn may_kill_in_request(&self) -> bool {
        self.profile.guarantees.durable && self.can_inject("kill")
    }
}
