//! Records the requests of the user's tests, for `requests`.

use super::observed::{Runner, Stop};
use crate::{
    Scenario, Spec,
    faults::build::{Kind, Preempt},
    model::Prose,
    plan,
    requests::{Cases, Listing, Recording, RequestsSection, UsableFaults},
    strategy::requests::recording_run,
};

/// Runs the tests twice against the same data. If they cannot do that, runs them again from the start.
fn record(
    scenario: &Scenario,
    except: &[Prose],
    run: &mut Runner<'_>,
) -> Result<Recording, String> {
    let first = plan(&recording_run(scenario), 0);
    let recording = run(&first, &Stop::default())?
        .requests
        .without_stubs(except);
    if !recording.needs_fresh_start() {
        return Ok(recording);
    }
    // A service may seed its generator of tokens when it starts.
    let mut other = recording_run(scenario);
    other.world_seed = Some(first.world_seed() ^ 1);
    other.setup_seed = first.setup_seed.map(|seed| seed ^ 1);
    let stop = Stop {
        is_shifted: true,
        ..Stop::default()
    };
    let fresh = run(&plan(&other, 0), &stop)?.requests;
    Ok(recording.with_fresh_start(fresh.without_stubs(except)))
}

/// Returns the cases of a scenario, a line that describes them, and notes on what they leave out.
pub(super) fn list(
    scenario: &Scenario,
    section: &RequestsSection,
    run: &mut Runner<'_>,
) -> Listing {
    match record(scenario, &section.except.0, run) {
        Ok(recording) => {
            let faults = UsableFaults {
                may_kill: scenario.may_kill_in_request(),
                may_stall: scenario.can_inject(Preempt::NAME),
            };
            Cases::of(&recording, section, faults)
        }
        Err(reason) => {
            let reason = format!("the run that records the requests was aborted: {reason}");
            Listing {
                cases: Cases::none(reason),
                summary: "no requests".to_string(),
                notes: vec![],
            }
        }
    }
}

impl Spec {
    /// Returns whether the service must keep its data through a kill.
    pub fn may_kill_in_request(&self) -> bool {
        let has_own_server = self.resend().is_some_and(|resend| resend.has_own_server());
        self.profile.guarantees.durable && self.can_inject("kill") && !has_own_server
    }
}

impl Scenario {
    /// Returns whether faults could be blamed for a failure of the tests, or their recording was in vain.
    pub fn needs_dry_run(&self) -> bool {
        let has_faults =
            !self.faults.is_empty() || self.swarm.is_some() || self.crash_points.is_some();
        has_faults || self.has_recorded_nothing()
    }

    /// Returns whether the recording of the tests has yielded no pair or cut.
    pub fn has_recorded_nothing(&self) -> bool {
        self.cases.as_ref().is_some_and(|cases| cases.total == 0)
    }
}
