//! Compares the inputs of two sets of runs, and describes the differences.

use super::{Environment, Record, UNSETTLED};
use squall_collections::{Collect, DynSort};
use squall_history::DependencyKind;
use squall_machine::inputs::{ABSENT, Aspect};
use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    path::Path,
};

/// The most differences that are listed.
const LINES_MAX: usize = 20;

/// The path at which a test sees its project.
const PROJECT_DIR: &str = "/opt/project";

/// The separator between the states of an input that was only listed, if runs have seen several.
const VERSIONS: &str = "//";

/// The inputs that a comparison covers.
#[derive(Clone, Copy)]
pub(crate) enum Scope {
    /// Everything that can change a run.
    Exact,
    /// Everything that two checkouts of one commit have in common.
    Checkout,
    /// Like [`Scope::Checkout`], without the names in the directories of a service. A runtime lists
    /// those for its own search, so most new names only shift the timing.
    Notable,
    /// The contents of files.
    Contents,
}

impl Scope {
    pub(super) fn has(self, key: &str) -> bool {
        let (aspect, path) = Aspect::of(key);
        let is_common = !matches!(aspect, Aspect::Time | Aspect::Cache);
        match self {
            Scope::Exact => true,
            Scope::Checkout => is_common,
            Scope::Notable => {
                is_common && (aspect != Aspect::Names || path.starts_with(PROJECT_DIR))
            }
            Scope::Contents => aspect == Aspect::Contents,
        }
    }
}

/// The inputs that differ. It displays as an indented line for each, preceded by a newline.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Changes {
    /// The key, the old value and the new value of each entry of the environment.
    environment: Vec<[String; 3]>,
    /// The key, the old value and the new value of each observed input.
    observed: Vec<[String; 3]>,
    files: BTreeMap<String, String>,
    /// The names of the secrets of which only the checksums could be compared.
    uncertain: BTreeSet<String>,
}

/// Returns whether `now` is the state `before` without its details. An earlier release recorded those
/// for files that it did not withhold, such as `.env.test`.
fn is_withheld_form(before: &str, now: &str) -> bool {
    match before
        .strip_prefix("sha256:")
        .zip(now.strip_prefix("checksum "))
    {
        Some((hash, checksum)) => hash.starts_with(checksum),
        None => now.ends_with("file") && before.starts_with(&format!("{now} of ")),
    }
}

impl Changes {
    /// Compares the inputs that both records have. Runs do not depend on what they did not observe.
    pub(crate) fn between(old: &Record, new: &Record, scope: Scope) -> Changes {
        let mut changes = Changes::default();
        for (key, before) in old.states.iter().filter(|(key, _)| scope.has(key)) {
            let Some(now) = new.states.get(key) else {
                continue;
            };
            let (_, path) = Aspect::of(key);
            let name = new.files.get(path).or(old.files.get(path));
            let is_same = now == before || is_withheld_form(before, now);
            let differs = !is_same || before == UNSETTLED || has_versions(key, before);
            let [before, now] = match old.secrets.get(key).zip(new.secrets.get(key)) {
                _ if differs => [before.clone(), now.clone()],
                Some((old, new)) if !old.is_comparable(new) => {
                    let name = name.map_or(path, String::as_str);
                    changes.uncertain.insert(name.to_string());
                    continue;
                }
                Some((old, new)) if old != new => {
                    [old, new].map(|secret| format!("hmac:{}", secret.hmac))
                }
                Some(_) | None => continue,
            };
            changes.observed.push([key.clone(), before, now]);
            changes
                .files
                .extend(name.map(|name| (path.into(), name.clone())));
        }
        changes.observed.dyn_sort_by_key(|[key, ..]| {
            let (aspect, _) = Aspect::of(key);
            aspect
        });
        changes
    }

    /// Adds the differences between two environments.
    pub(crate) fn with_environments(mut self, old: &Environment, new: &Environment) -> Changes {
        let value = |value: Option<&String>| value.map_or(ABSENT.into(), String::clone);
        for key in old.keys().chain(new.keys()).collect_set() {
            let old = old.get(key);
            let new = new.get(key);
            if old != new {
                self.environment.push([key.clone(), value(old), value(new)]);
            }
        }
        self
    }

    /// Removes the differences in the CPU and the kernel, because a sweep may run on several kinds
    /// of computer.
    pub(crate) fn of_software(mut self) -> Changes {
        let is_software = |key: &str| DependencyKind::of_key(key) != DependencyKind::Computer;
        self.environment.retain(|change| is_software(&change[0]));
        self
    }

    /// Removes and returns the directories that differ only in names which no run of `records` has
    /// [used](is_used), and the sizes of such files. Most are logs and reports, so they get a warning instead of an error.
    pub(crate) fn take_listings(&mut self, records: &[&Record]) -> Changes {
        let is_only_listed = |[key, old, new]: &[String; 3]| match Aspect::of(key) {
            _ if [old, new].iter().any(|state| *state == UNSETTLED) => false,
            (Aspect::Names, dir) if old != ABSENT && new != ABSENT => {
                let path = |name: &str| format!("{}/{name}", dir.trim_end_matches('/'));
                (varying_names(old, new).iter()).all(|name| !is_used(&path(name), records))
            }
            (Aspect::Entry, path) => {
                let is_alike = new == ABSENT || file_kind(old) == file_kind(new);
                is_alike && !is_used(path, records)
            }
            _ => false,
        };
        let all = std::mem::take(&mut self.observed).into_iter();
        let (observed, others) = all.partition(is_only_listed);
        self.observed = others;
        Changes {
            environment: Vec::new(),
            observed,
            files: self.files.clone(),
            uncertain: self.uncertain.clone(),
        }
    }

    /// Stores all versions of these [listings](Changes::take_listings) in `record`, so that later
    /// commands report them too.
    pub(crate) fn add_versions_to(&self, record: &mut Record) {
        for [key, old, new] in &self.observed {
            record
                .states
                .insert(key.clone(), versions(old, new).join(VERSIONS));
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.environment.is_empty() && self.observed.is_empty()
    }

    /// Like [`Changes::is_empty`], but false if an edit of a secret may have been missed.
    pub(crate) fn is_certainly_empty(&self) -> bool {
        self.is_empty() && self.uncertain.is_empty()
    }

    /// Returns a warning if an edit of a secret may have been missed.
    pub(crate) fn uncertainty(&self) -> Option<String> {
        let names = Vec::from_iter(self.uncertain.iter().map(String::as_str)).join(", ");
        (!names.is_empty()).then(|| {
            format!(
                "these results have no common key in Squall's cache, so their secrets were \
                 compared by a checksum that misses 1 edit in 256: {}{}",
                squall_input::escape(&names),
                super::keyed_hash::key_problem()
                    .map_or(String::new(), |problem| format!(". {problem}"))
            )
        })
    }

    pub(super) fn observed_keys(&self) -> impl Iterator<Item = &String> {
        self.observed.iter().map(|change| &change[0])
    }

    /// Returns one line for each entry of the environment, and for each other path.
    fn lines(&self) -> Vec<String> {
        let named = self.environment.iter();
        let mut lines =
            Vec::from_iter(named.map(|[key, old, new]| format!("{key}: {old} -> {new}")));
        let mut paths = BTreeSet::new();
        for [key, old, new] in &self.observed {
            let (aspect, path) = Aspect::of(key);
            let file = self.files.get(path).filter(|file| *file != ".");
            let is_named = |change: &[String; 3]| change[1] == *old && change[2] == *new;
            if !paths.insert(path) || (file.is_none() && self.environment.iter().any(is_named)) {
                continue;
            }
            let change = match aspect {
                _ if [old, new].iter().any(|state| *state == UNSETTLED) => {
                    "changed while in use".to_string()
                }
                Aspect::Names if old != ABSENT && new != ABSENT => changed_names(old, new),
                Aspect::Names if old == ABSENT => "the directory is new".to_string(),
                Aspect::Names => "the directory is gone".to_string(),
                Aspect::Entry if has_versions(key, old) => versions(old, new).join(" -> "),
                Aspect::Time => "its modification time has changed".to_string(),
                Aspect::Contents | Aspect::Entry | Aspect::Cache | Aspect::Definition => {
                    format!("{old} -> {new}")
                }
            };
            let path = match aspect {
                Aspect::Definition => format!("definition {path}"),
                Aspect::Names => key.clone(),
                Aspect::Contents | Aspect::Entry | Aspect::Time | Aspect::Cache => path.to_string(),
            };
            let file = file.map_or(String::new(), |file| format!("{file}, seen as "));
            lines.push(format!("{file}{path}: {change}"));
        }
        lines
    }
}

impl fmt::Display for Changes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let lines = self.lines();
        for line in lines.iter().take(LINES_MAX) {
            write!(f, "\n  {}", line.replace(char::is_control, "\u{fffd}"))?;
        }
        match lines.len().saturating_sub(LINES_MAX) {
            0 => Ok(()),
            more => write!(f, "\n  and {more} more"),
        }
    }
}

/// Returns the permissions in the state of an [`Aspect::Entry`], if that is a regular file.
fn file_kind(state: &str) -> Option<&str> {
    let (kind, _size) = state.split_once("file of ")?;
    Some(kind).filter(|kind| !kind.starts_with("link"))
}

fn has_versions(key: &str, state: &str) -> bool {
    let (aspect, _) = Aspect::of(key);
    state.contains(VERSIONS) && (aspect == Aspect::Names || file_kind(state).is_some())
}

/// Returns the distinct versions in two states, oldest first.
fn versions<'a>(old: &'a str, new: &'a str) -> Vec<&'a str> {
    let mut seen = BTreeSet::new();
    let all = old.split(VERSIONS).chain(new.split(VERSIONS));
    all.filter(|name| seen.insert(*name)).collect()
}

/// Returns whether a run has opened or looked up `path`, or anything below it.
///
/// Test runners such as pytest look up each file that they list. In a test's project, a lookup that
/// found a listed regular file therefore does not count.
fn is_used(path: &str, records: &[&Record]) -> bool {
    let listing = Aspect::Names.key(path.rsplit_once('/').map_or("", |(dir, _)| dir));
    records.iter().any(|record| {
        let is_scanned =
            Path::new(path).starts_with(PROJECT_DIR) && record.states.contains_key(&listing);
        record.states.iter().any(|(key, state)| {
            let (aspect, observed) = Aspect::of(key);
            let is_part_of_scan = is_scanned
                && observed == path
                && (aspect == Aspect::Time
                    || (aspect == Aspect::Entry && file_kind(state).is_some()));
            Path::new(observed).starts_with(path) && !is_part_of_scan
        })
    })
}

/// Returns the names in a listing, which has a part for each program that sees another directory.
fn names_in(listing: &str) -> BTreeSet<&str> {
    let parts = listing.split(" | ");
    parts.flat_map(|part| part.split_terminator('/')).collect()
}

/// Returns the names that are in some versions of two listings, but not in all.
fn varying_names<'a>(old: &'a str, new: &'a str) -> BTreeSet<&'a str> {
    let versions = Vec::from_iter(versions(old, new).into_iter().map(names_in));
    let all = versions.iter().flatten().copied();
    all.filter(|name| !versions.iter().all(|version| version.contains(name)))
        .collect()
}

/// Describes the differences between two listings of a directory.
fn changed_names(old: &str, new: &str) -> String {
    let latest = names_in(new.rsplit(VERSIONS).next().unwrap_or(new));
    let (added, removed): (Vec<_>, Vec<_>) =
        (varying_names(old, new).into_iter()).partition(|name| latest.contains(name));
    let added = added.iter().map(|name| format!("`{name}` is new"));
    let removed = removed.iter().map(|name| format!("`{name}` is gone"));
    Vec::from_iter(added.chain(removed)).join(", ")
}

/// The differences between the programs, the files that they read, the CPU and the kernel of a saved
/// run and the current ones. It displays as a warning with one line per difference.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct EnvironmentMismatch {
    /// The environment in which the run was saved.
    pub saved: BTreeMap<String, String>,
    /// The current environment.
    pub current: BTreeMap<String, String>,
    pub(crate) changes: Changes,
}

impl EnvironmentMismatch {
    /// Returns `None` if the environments are equal, and `observed` is empty.
    pub(crate) fn of(
        mut saved: Environment,
        mut current: Environment,
        observed: Changes,
    ) -> Option<EnvironmentMismatch> {
        // Without binaries, the files that they read are irrelevant.
        let observed = (!current.is_empty()).then_some(observed);
        let changes = observed
            .unwrap_or_default()
            .with_environments(&saved, &current);
        for [key, old, new] in &changes.observed {
            for (all, state) in [(&mut saved, old), (&mut current, new)] {
                all.extend((state != ABSENT).then(|| (key.clone(), state.clone())));
            }
        }
        (!changes.is_empty()).then_some(EnvironmentMismatch {
            saved,
            current,
            changes,
        })
    }
}

impl fmt::Display for EnvironmentMismatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.saved.is_empty(), self.current.is_empty()) {
            (_, true) => f.write_str(
                "this run was saved with unmodified binaries, but none are in use now: pass the \
                 same --system FILE",
            ),
            (true, _) => f.write_str(
                "this run was saved without unmodified binaries: remove --system to repeat it",
            ),
            _ => write!(
                f,
                "this run was saved in a different environment, so it may behave differently \
                 (saved -> current):{}",
                self.changes
            ),
        }
    }
}
