//! The record of what runs depend on besides their plans and this build.
//!
//! A system's [`environment`] is known before any run: the system file, its programs and the
//! computer. A [`Record`] adds what the programs then observed of the host. Saved runs, sweeps,
//! samples, scores and cached probes all store one, and compare it before they use an old result.

mod changes;
mod keyed_hash;
mod log;
mod statuses;

pub use changes::EnvironmentMismatch;
pub(crate) use changes::{Changes, Scope};
pub use keyed_hash::key_problem;
pub(crate) use keyed_hash::user_cache;
pub(crate) use log::InputLog;

use crate::project::from_current_dir;
use keyed_hash::KeyedHash;
use serde::{Deserialize, Serialize};
use squall_machine::inputs::{ABSENT, Aspect, HostView, Observation};
use squall_run::Pack;
use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
    sync::Arc,
    time::SystemTime,
};

/// The result of [`squall_run::Pack::environment`].
pub(crate) type Environment = BTreeMap<String, String>;

/// The state of an input of which runs may have observed several versions. It matches no state.
const UNSETTLED: &str = "unsettled";

/// Combines the environments of several systems. If more than one has an environment, each key is
/// prefixed with the name of its system.
pub(crate) fn environment<'a>(packs: impl Iterator<Item = &'a Arc<dyn Pack>>) -> Environment {
    let mut all: Vec<_> = packs
        .map(|pack| (pack.name(), with_overrides(&**pack)))
        .collect();
    all.retain(|(_, environment)| !environment.is_empty());
    let mut combined = Environment::new();
    for (name, environment) in &all {
        let prefix = if all.len() > 1 {
            format!("{name}: ")
        } else {
            String::new()
        };
        let entries = environment.iter();
        combined.extend(entries.map(|(key, value)| (format!("{prefix}{key}"), value.clone())));
    }
    combined
}

/// Returns a pack's environment, and the values of `--set`, on which all parts of a sweep must agree.
fn with_overrides(pack: &dyn Pack) -> Environment {
    let mut environment = pack.environment();
    for (name, value) in pack
        .binary_system()
        .iter()
        .flat_map(|system| &system.param_overrides)
    {
        environment.insert(format!("--set `{name}`"), value.clone());
    }
    environment
}

/// The states of the inputs that some runs observed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Record {
    /// The state of each input, by its [key](Aspect::key).
    states: BTreeMap<String, String>,
    /// The user's name for the file at each path, where that differs from the program's.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    files: BTreeMap<String, String>,
    /// The hash of each input whose state would miss some edits, by its key.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    secrets: BTreeMap<String, KeyedHash>,
}

impl Record {
    /// Converts `loaded` in the `run.json` of an earlier release.
    pub(crate) fn of_loaded(states: BTreeMap<String, String>) -> Record {
        Record {
            states,
            ..Record::default()
        }
    }

    /// Returns the value of `loaded` in `run.json`: the hashes and listings that `environment` lacks.
    pub(crate) fn to_loaded(&self, environment: &Environment) -> BTreeMap<&String, &String> {
        let is_loaded = |(key, state): &(&String, &String)| {
            let (aspect, _) = Aspect::of(key);
            matches!(aspect, Aspect::Contents | Aspect::Names)
                && environment.values().all(|known| known != *state)
        };
        self.states.iter().filter(is_loaded).collect()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.states.is_empty()
    }

    pub(crate) fn keys(&self) -> impl Iterator<Item = &String> {
        self.states.keys()
    }

    /// Adds the inputs of `other` that this record lacks.
    pub(crate) fn include(&mut self, other: &Record) {
        for (own, more) in [
            (&mut self.states, &other.states),
            (&mut self.files, &other.files),
        ] {
            for (key, value) in more {
                own.entry(key.clone()).or_insert_with(|| value.clone());
            }
        }
        for (key, hash) in &other.secrets {
            let own = self.secrets.entry(key.clone()).or_insert(hash.clone());
            // Neither hash describes all runs, which later comparisons must report.
            if !own.is_comparable(hash) {
                *own = KeyedHash::default();
            }
        }
    }

    /// Returns false if runs may have observed several versions of an input.
    pub(crate) fn is_settled(&self) -> bool {
        self.states.values().all(|state| state != UNSETTLED)
    }
}

/// The host's files, as the programs of some systems see them now.
pub(crate) struct Host<'a> {
    /// `None` if an archive replaces the host. Nothing is then recorded or compared.
    views: Option<Vec<Box<dyn HostView + 'a>>>,
    guard: Option<Guard>,
}

/// The inputs that count as unsettled if they have changed since the start of the runs.
#[derive(Clone, Copy)]
struct Guard {
    start: SystemTime,
    scope: Scope,
}

impl<'a> Host<'a> {
    pub(crate) fn of(pack: &'a dyn Pack) -> Host<'a> {
        let views = match pack.programs().host_inputs() {
            Some(inputs) => inputs.views(),
            None => return Host::of_hashes(pack),
        };
        Host { views, guard: None }
    }

    /// Like [`Host::of`], but the states are those that earlier releases stored.
    pub(crate) fn of_hashes(pack: &'a dyn Pack) -> Host<'a> {
        let view: Box<dyn HostView> = Box::new(FileHashes(pack));
        let is_replaced = pack
            .programs()
            .host_inputs()
            .is_some_and(|inputs| inputs.views().is_none());
        Host {
            views: (!is_replaced).then(|| vec![view]),
            guard: None,
        }
    }

    pub(crate) fn of_all(packs: &'a [Arc<dyn Pack>]) -> Host<'a> {
        let packs = packs.iter().filter(|pack| pack.runs_binaries());
        let views: Option<Vec<_>> = packs.map(|pack| Host::of(&**pack).views).collect();
        Host {
            views: views.map(|views| views.into_iter().flatten().collect()),
            guard: None,
        }
    }

    /// Makes [`Host::record`] mark the inputs in `scope` whose files have changed in any way since
    /// `start`. That may be a false alarm, so it suits only a cache.
    pub(crate) fn since(mut self, start: SystemTime, scope: Scope) -> Host<'a> {
        self.guard = Some(Guard { start, scope });
        self
    }

    /// Returns the present states of the inputs `keys`, and of those that every run has.
    pub(crate) fn record<'k>(&self, keys: impl IntoIterator<Item = &'k String>) -> Record {
        self.record_with(keys, &mut |key, found| self.is_unsettled(key, found))
    }

    /// Like [`Host::record`], but `is_unsettled` decides whether runs may have seen another state.
    fn record_with<'k>(
        &self,
        keys: impl IntoIterator<Item = &'k String>,
        is_unsettled: &mut dyn FnMut(&str, &Observation) -> bool,
    ) -> Record {
        let Some(views) = &self.views else {
            return Record::default();
        };
        let mut record = Record::default();
        let implied = views.iter().flat_map(|view| view.implied());
        for key in keys.into_iter().cloned().chain(implied) {
            let found = Vec::from_iter(views.iter().filter_map(|view| view.observe(&key)));
            let mut states =
                Vec::from_iter(found.iter().map(|observation| observation.state.as_str()));
            if states.iter().all(|state| *state == states[0]) {
                states.truncate(1);
            }
            let state = if found
                .iter()
                .any(|observation| is_unsettled(&key, observation))
            {
                UNSETTLED.to_string()
            } else if states.is_empty() {
                ABSENT.to_string()
            } else {
                states.join(" | ")
            };
            let (_, path) = Aspect::of(&key);
            let names = found
                .iter()
                .filter_map(|observation| user_name(observation.file.as_ref()?, path));
            let names = Vec::from_iter(BTreeSet::from_iter(names));
            if !names.is_empty() {
                record.files.insert(path.to_string(), names.join(" or "));
            }
            let secret = Vec::from_iter(
                found
                    .iter()
                    .filter_map(|observation| observation.secret_hash),
            );
            if !secret.is_empty() {
                let hash = KeyedHash::of(&key, secret.as_flattened());
                record.secrets.insert(key.clone(), hash);
            }
            record.states.insert(key, state);
        }
        record
    }

    fn is_unsettled(&self, key: &str, found: &Observation) -> bool {
        let Some(guard) = self.guard else {
            return false;
        };
        // A time in the future comes from the clock of a file server.
        found.stable_since.is_some_and(|changed| {
            guard.scope.has(key) && (guard.start..crate::clock::now()).contains(&changed)
        })
    }

    /// Returns the inputs of `record` within `scope` that have another state now.
    pub(crate) fn changes(&self, record: &Record, scope: Scope) -> Changes {
        let keys = record.keys().filter(|key| scope.has(key));
        Changes::between(record, &self.record(keys), scope)
    }

    /// Returns whether the runs of `record` are known to be the same now.
    pub(crate) fn matches(&self, record: &Record) -> bool {
        self.views.is_some() && self.changes(record, Scope::Exact).is_certainly_empty()
    }
}

/// Returns the name of the host's `file`, which programs see at `path`. It is never absolute.
fn user_name(file: &Path, path: &str) -> Option<String> {
    let name = match from_current_dir(file) {
        relative if relative.is_relative() => relative.as_os_str(),
        _ => file
            .file_name()
            .filter(|name| file.is_file() && !Path::new(path).ends_with(name))?,
    };
    Some(name.to_string_lossy().into_owned())
}

/// The view of a pack that offers only [`Programs::file_hashes`](squall_run::Programs::file_hashes).
struct FileHashes<'a>(&'a dyn Pack);

impl HostView for FileHashes<'_> {
    fn observe(&self, key: &str) -> Option<Observation> {
        let path = match Aspect::of(key) {
            (Aspect::Contents | Aspect::Names, _) => key,
            (Aspect::Entry, path) => path,
            (Aspect::Time | Aspect::Cache | Aspect::Definition, _) => return None,
        };
        let hashes = Vec::from_iter(BTreeSet::from_iter(self.0.programs().file_hashes(path)));
        (!hashes.is_empty()).then(|| Observation {
            state: hashes.join(" "),
            file: None,
            stable_since: None,
            secret_hash: None,
        })
    }
}
