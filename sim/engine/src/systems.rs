//! The registry of systems under test.

use crate::{
    Error,
    decide::requests::Memo,
    history,
    lab::{
        budget::Allowance,
        executor::{clones::Clones, limits::Limits},
    },
};
use squall_history::{History, ReadError};
use squall_run::{Pack, service};
use squall_scenario::{BinarySystem, Plan, Scenario, Vocabulary};
use std::{
    path::Path,
    sync::{Arc, OnceLock},
};

/// A function that returns the output of a job with a plan, without any run.
#[cfg(test)]
pub(crate) type MadeUpJobs =
    dyn Fn(&dyn std::any::Any, &Plan) -> Result<Box<dyn std::any::Any>, Error> + Send + Sync;

/// The registry of systems that scenarios can test. Each system is represented by a [`Pack`].
#[derive(Clone)]
pub struct Systems {
    packs: Vec<Arc<dyn Pack>>,
    clones: Arc<Clones>,
    memo: Arc<Memo>,
    on_measured: OnceLock<fn(&str)>,
    pub(crate) on_probe_note: Option<fn(&str)>,
    pub(crate) limits: Limits,
    /// The work that a command may do, besides the time that its options allow.
    pub(crate) work_budget: Option<u64>,
    /// The function that takes the place of every job of an executor.
    #[cfg(test)]
    pub(crate) made_up: Option<Arc<MadeUpJobs>>,
}

impl Systems {
    /// Creates a registry that contains the given systems.
    pub fn new(packs: Vec<Arc<dyn Pack>>) -> Systems {
        Systems {
            packs,
            clones: Arc::default(),
            memo: Arc::default(),
            on_measured: OnceLock::new(),
            on_probe_note: None,
            limits: Limits::default(),
            work_budget: None,
            #[cfg(test)]
            made_up: None,
        }
    }

    /// Registers a function that receives the reason if runs cannot be cloned after their setup
    /// phase, so that each has to repeat it. Only the first function is kept.
    pub fn on_cloning_disabled(&self, report: fn(&str)) {
        _ = self.clones.on_disabled.set(report);
    }

    /// Registers a function that receives a description of what a scenario's probe runs have
    /// measured. Only the first function is kept.
    pub fn on_measured(&self, report: fn(&str)) {
        _ = self.on_measured.set(report);
    }

    pub(crate) fn report_measured(&self, text: &str) {
        self.on_measured
            .get()
            .into_iter()
            .for_each(|report| report(text));
    }

    pub(crate) fn clones(&self) -> &Clones {
        &self.clones
    }

    pub(crate) fn memo(&self) -> &Memo {
        &self.memo
    }

    /// Returns all systems, in the order in which they were registered.
    pub fn all(&self) -> &[Arc<dyn Pack>] {
        &self.packs
    }

    /// Returns the system with this name, or fails with [`Error::UnknownSystem`].
    pub fn get(&self, name: &str) -> Result<Arc<dyn Pack>, Error> {
        let pack = self.packs.iter().find(|pack| pack.name() == name);
        pack.cloned().ok_or_else(|| Error::UnknownSystem {
            name: name.to_string(),
            known: self
                .packs
                .iter()
                .map(|pack| pack.name().to_string())
                .collect(),
        })
    }

    /// Returns the description of the system file that one of the systems was built from, if any.
    pub fn binary_system(&self) -> Option<Arc<BinarySystem>> {
        self.packs.iter().find_map(|pack| pack.binary_system())
    }

    /// Returns the names of systems, workloads, checkers and so on that a scenario may use.
    pub fn vocabulary(&self) -> Vocabulary {
        let services = self.packs.iter().map(|pack| Arc::new(service(&**pack)));
        Vocabulary {
            services: services.collect(),
        }
    }

    /// Parses a scenario or plan of one of the systems. `name` identifies the text in errors.
    pub(crate) fn parse(&self, name: &str, source: &str) -> Result<Scenario, Error> {
        let vocabulary = self.vocabulary();
        Ok(squall_scenario::parse_with_profiles(
            name,
            source,
            &vocabulary,
            &|service| {
                let pack = self.get(service.name);
                pack.expect("each service comes from a pack").profile()
            },
        )?)
    }

    /// Parses a plan that another process of this command has written.
    pub(crate) fn parse_plan(&self, yaml: &str) -> Result<Plan, Error> {
        Plan::try_from(self.parse("plan", yaml)?).map_err(|error| Error::harness(error.to_string()))
    }

    /// Returns the name and description of every checker, without duplicates.
    pub fn checkers(&self) -> Vec<(&'static str, &'static str)> {
        let pack_checkers = self.packs.iter().flat_map(|pack| pack.checkers());
        let mut all: Vec<(&str, &str)> = Vec::new();
        for checker in pack_checkers.chain(squall_judge::GENERIC_CHECKERS) {
            if !all.iter().any(|(name, _)| *name == checker.name) {
                all.push((checker.name, checker.about));
            }
        }
        all
    }

    /// Reads a history file, trying each registered system's decoder in turn. Returns the history
    /// and the first system that could decode it.
    ///
    /// If no system can decode the file, returns the error from the one that decoded the most
    /// lines.
    pub fn read_history(&self, path: &Path) -> Result<(History, Arc<dyn Pack>), Error> {
        let mut furthest: Option<ReadError> = None;
        for pack in &self.packs {
            match history::read(path, &**pack) {
                Ok(history) => return Ok((history, pack.clone())),
                Err(Error::History { error, .. }) => {
                    if furthest.as_ref().is_none_or(|e| e.line() < error.line()) {
                        furthest = Some(error);
                    }
                }
                Err(other) => return Err(other),
            }
        }
        Err(match furthest {
            Some(error) => Error::History {
                path: path.to_path_buf(),
                error,
            },
            None => Error::invalid_file(path, "no system is registered to decode this history"),
        })
    }
}

impl Systems {
    /// Returns these systems with limits on each of their runs.
    #[must_use]
    pub fn with_limits(&self, limits: Limits) -> Systems {
        Systems {
            limits,
            ..self.clone()
        }
    }

    /// Returns these systems with the limit on work of `allowance`, for `shrink`, `explain`, `keep`
    /// and `verify`.
    #[must_use]
    pub fn with_work_budget(&self, allowance: Allowance) -> Systems {
        Systems {
            work_budget: allowance.work,
            ..self.clone()
        }
    }

    /// Passes each note about a probe run to `report`, without the description of what was measured.
    pub fn on_probe_note(&mut self, report: fn(&str)) {
        self.on_probe_note = Some(report);
    }

    /// Returns the limits on each run.
    pub fn limits(&self) -> Limits {
        self.limits
    }
}
