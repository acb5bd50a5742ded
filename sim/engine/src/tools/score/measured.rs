//! Runs the probes of a trial's scenarios, once for all trials that would get the same result.

use super::{Trial, selection::ScenarioSet, store::Store};
use crate::{
    Error, Systems,
    lab::budget::round_cpu_s,
    scenario::load_unmeasured,
    search::{probes::measure, sweep::schedule::ScenarioEntry},
};
use squall_scenario::probe::Measurements;
use std::{
    collections::BTreeMap,
    path::PathBuf,
    sync::{Mutex, atomic::AtomicBool},
};

/// A stored scenario, and the value of the parameter that selects a bug. Probes ignore planted bugs.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Key {
    path: PathBuf,
    bug: Option<String>,
}

#[derive(Clone)]
struct Probed {
    measurements: Option<Measurements>,
    cpu_s: f64,
}

/// The measurements so far, with their cost in CPU-seconds.
#[derive(Default)]
pub(super) struct Measured(Mutex<BTreeMap<Key, Probed>>);

impl Measured {
    /// Returns the trial's scenarios with their measurements. A new trial is charged their cost.
    pub(super) fn scenarios(
        &self,
        trial: &mut Trial,
        set: &ScenarioSet,
        store: &Store,
        systems: &Systems,
        cancel: &AtomicBool,
    ) -> Result<Vec<ScenarioEntry>, Error> {
        let cache = || self.0.lock().expect("this mutex is never poisoned");
        let mut entries = store.scenarios().to_vec();
        let mut total_s = 0.0;
        for entry in &mut entries {
            let key = Key {
                path: entry.path.clone(),
                bug: set.param.as_ref().map(|_| trial.bug.clone()),
            };
            if !cache().contains_key(&key) {
                let mut loaded = load_unmeasured(&entry.path, &[], systems)?;
                if let Some(param) = &set.param {
                    loaded
                        .scenario
                        .set_param(&param.name, &trial.bug)
                        .map_err(Error::Usage)?;
                }
                let cpu_s = measure(&mut loaded, systems, cancel)?;
                let measurements = loaded.scenario.measurements();
                cache().insert(
                    key.clone(),
                    Probed {
                        measurements,
                        cpu_s,
                    },
                );
            }
            let Probed {
                measurements,
                cpu_s,
            } = cache()[&key].clone();
            entry.measurements = measurements;
            total_s += cpu_s;
        }
        if trial.runs == 0 {
            trial.cpu_s = round_cpu_s(total_s);
        }
        Ok(entries)
    }
}
