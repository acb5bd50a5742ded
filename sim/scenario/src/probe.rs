//! Measures a service with probe runs, for `calibration: auto`, `crash_points`, `requests` and a test's swarm.
//!
//! Like the shrinker, this module only proposes plans and interprets their results. The engine runs
//! them.
//!
//! A calibration has these probes:
//!
//! * `startup` makes 40 writes, idles, and crashes all nodes. It measures a start, a write and a
//!   restart, the calls between services, and the sites of a recovery.
//! * `load` writes for about 25,000 system calls, or 100,000 if no file rotates, and stops all
//!   nodes gracefully. It measures the cost of an operation, and the sites of load and shutdown.
//! * `failover` cuts the leader's power, or tries three nodes in turn if there is no leader.
//! * `catch-up` keeps a follower down until the others have rotated their files.
//! * `values` tries values of 16 KiB, 2 KiB and 256 bytes, unless the scenario states `value_size`.
//! * `keys` tries 24, 5 and 1 keys for `chains`, unless the scenario states `keys`.
//! * `assertion` runs and restarts all nodes if no write was acknowledged, to collect the
//!   assertions that programs reach.
//!
//! If the user's tests are the workload, each execution that passes counts as a write, and probes
//! make about a tenth as many.

mod assertions;
mod calibrate;
mod crash_points;
mod draft;
mod failures;
mod hashed;
mod noted;
mod observed;
pub(crate) mod places;
mod requests;
mod sites;
mod stack;
mod summary;
mod temporary;
mod test_points;
mod winners;

pub use crate::model::FailedProbe;
pub use observed::{Observed, Runner, Stop};

use crate::{
    Calibration, Diagnostics, Scenario,
    language::Value,
    model::{CalibrationSetting, Chain, Chains, Places, PointList},
    parse_value, plan,
    requests::Cases,
    yaml::flow,
};
use serde::{Deserialize, Serialize};

/// The results of a scenario's probe runs, in the form in which sweeps store them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Measurements {
    /// The value of the `calibration` key, in YAML.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    calibration: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    crash_points: Option<PointList>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    places: Option<Places>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    requests: Option<Cases>,
    /// The probes of the calibration that broke the service.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    failed_probes: Vec<FailedProbe>,
}

impl Measurements {
    /// Returns only what is needed to plan `seed`.
    pub fn for_seed(&self, seed: u64) -> Measurements {
        Measurements {
            calibration: self.calibration.clone(),
            crash_points: self
                .crash_points
                .as_ref()
                .map(|points| points.for_seed(seed)),
            places: self.places.as_ref().map(|places| places.for_seed(seed)),
            requests: self.requests.as_ref().map(|cases| cases.for_seed(seed)),
            failed_probes: Vec::new(),
        }
    }

    /// Returns the probes that broke the service. Each must be run besides the scenario's seeds.
    pub fn failed_probes(&self) -> impl Iterator<Item = &FailedProbe> {
        let of_points = self
            .crash_points
            .iter()
            .flat_map(|points| &points.failed_probes);
        self.failed_probes.iter().chain(of_points)
    }

    /// Returns the description of each crash point, and the id of its fault for each disk state.
    pub fn crash_points(&self) -> Option<Vec<(String, Vec<String>)>> {
        self.crash_points.as_ref().map(PointList::fault_ids)
    }

    /// Returns the number of consecutive seeds that cover all crash points, or all pairs and cuts.
    pub fn seeds_needed(&self) -> Option<u64> {
        let points = self.crash_points.as_ref().map(PointList::seeds_needed);
        points.or(self.request_cases())
    }

    /// Returns the use of each recorded request.
    pub fn request_account(&self) -> Option<&squall_history::claims::RequestAccount> {
        self.requests.as_ref().map(|cases| &cases.account)
    }

    /// Returns the number of pairs and cuts, or 1 for the run that reports that there is none.
    pub fn request_cases(&self) -> Option<u64> {
        self.requests.as_ref().map(|cases| cases.total.max(1))
    }
}

impl Scenario {
    /// Returns the scenario's calibration and crash points, if either is known.
    pub fn measurements(&self) -> Option<Measurements> {
        let written = |values: &Calibration| {
            flow(&CalibrationSetting::Known(Box::new(values.clone())).write())
        };
        let all = Measurements {
            calibration: self.calibration().map(written),
            crash_points: self.crash_list.as_deref().cloned(),
            places: self.places.as_deref().cloned(),
            requests: self.cases.as_deref().cloned(),
            failed_probes: (self.calibration())
                .map_or(vec![], |calibration| calibration.failed_probes.clone()),
        };
        Some(all).filter(|all| *all != Measurements::default())
    }

    /// Adopts the measurements of an identical scenario.
    ///
    /// # Errors
    /// If they were stored in a file, and have been damaged.
    pub fn set_measurements(&mut self, measurements: &Measurements) -> Result<(), Diagnostics> {
        if let Some(text) = &measurements.calibration
            && let CalibrationSetting::Known(mut values) = parse_value("stored calibration", text)?
        {
            values.failed_probes.clone_from(&measurements.failed_probes);
            self.set_calibration(*values);
        }
        self.crash_list = measurements.crash_points.clone().map(Into::into);
        self.cases = measurements.requests.clone().map(Into::into);
        self.places = measurements.places.clone().map(Into::into);
        Ok(())
    }
}

/// The text with which [`measure`] reports its work.
pub struct Description {
    /// The lines that describe the new measurements.
    pub lines: Vec<String>,
    /// Notes on probes that failed, and on keys that have no effect.
    pub notes: Vec<String>,
}

/// Takes the measurements that `scenario` still lacks, and stores them in it. A probe that fails
/// leaves default values and a note. If it has broken the service, its plan becomes part of the
/// measurements.
pub fn measure(scenario: &mut Scenario, run: &mut Runner<'_>) -> Description {
    let mut lines = Vec::new();
    let mut notes = Vec::new();
    if scenario.awaits_calibration() {
        let measure = |run: &mut Runner<'_>| calibrate::calibrate(scenario, run);
        let failures::Collected { measured, failed } =
            failures::collect(scenario, "calibration", run, measure);
        let mut values = measured.value;
        notes.extend(measured.notes);
        // The probes of values and keys explain a failure better.
        for probe in failed {
            if values
                .failed_probes
                .iter()
                .all(|known| known.kind != probe.kind)
            {
                values.failed_probes.push(probe);
            }
        }
        lines.extend(summary::describe(&values));
        if let Some(Chains::Named(named)) = &scenario.swarm_shape.chains {
            notes.extend(
                named
                    .0
                    .iter()
                    .filter_map(|chain| note_unfit(*chain, &values)),
            );
        }
        scenario.set_calibration(values);
    }
    if scenario
        .calibration()
        .is_some_and(|calibration| has_no_effect(scenario, calibration))
    {
        notes.push(
            "`calibration` has no effect, because no swarm uses it and the deadlines are long \
             enough. Add `swarm.chains`, or remove it"
                .to_string(),
        );
    }
    if scenario.runs_test() && scenario.swarm.is_some() && scenario.places.is_none() {
        let found = places::profile(scenario, run);
        lines.push(format!(
            "{} places at which to hold threads",
            found.value.len()
        ));
        notes.extend(found.notes);
        places::set_places(scenario, found.value);
    }
    if scenario.crash_points.is_some() && scenario.crash_list.is_none() {
        let measure = |run: &mut Runner<'_>| crash_points::list(scenario, run);
        let failures::Collected { measured, failed } = if scenario.runs_test() {
            // The last crash point follows the exit, so its seeds repeat the whole probe.
            failures::Collected {
                measured: test_points::list(scenario, run),
                failed: vec![],
            }
        } else {
            failures::collect(scenario, "crash-points", run, measure)
        };
        let mut list = measured.value;
        list.failed_probes = failed;
        lines.push(format!(
            "{} crash points with {} states each, which the seeds 0..{} cover",
            list.total,
            list.states,
            list.seeds_needed()
        ));
        notes.extend(measured.notes);
        scenario.crash_list = Some(list.into());
    }
    if let (Some(section), None) = (&scenario.requests, &scenario.cases) {
        let listing = requests::list(scenario, section, run);
        lines.push(listing.summary);
        notes.extend(listing.notes);
        scenario.cases = Some(listing.cases.into());
    }
    if !lines.is_empty() {
        let all = scenario.measurements().unwrap_or_default();
        notes.extend(all.failed_probes().map(|probe| probe.about.clone()));
    }
    Description { lines, notes }
}

/// Returns a note if `chain` needs something that the probes did not find.
fn note_unfit(chain: Chain, values: &Calibration) -> Option<String> {
    let reason = match chain {
        Chain::AtAssertion if values.assertions.is_empty() => "no probe reached an assertion",
        Chain::Dependency | Chain::BetweenCalls if values.dependencies.is_empty() => {
            "the probes found no stack of services"
        }
        _ => return None,
    };
    let name = chain.name();
    Some(format!(
        "the chain `{name}` has no effect, because {reason}"
    ))
}

fn has_no_effect(scenario: &Scenario, values: &Calibration) -> bool {
    let mut without = scenario.clone();
    without.remove_calibration();
    let is_same = |seed| plan(scenario, seed).to_value() == plan(&without, seed).to_value();
    scenario.profile.failover != Some(values.longest_outage()) && (0..4).all(is_same)
}
