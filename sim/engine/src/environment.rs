//! Compares what two runs depend on besides their plans, such as the hashes of binaries.

use squall_collections::internal::Collect;
use squall_history::DependencyKind;
use squall_run::Pack;
use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    sync::Arc,
};

/// The result of [`squall_run::Pack::environment`].
pub(crate) type Environment = BTreeMap<String, String>;

/// Combines the environments of several systems. If more than one has an environment, each key is
/// prefixed with the name of its system.
pub(crate) fn of_all<'a>(packs: impl Iterator<Item = &'a Arc<dyn Pack>>) -> Environment {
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
        .flat_map(|it| &it.param_overrides)
    {
        environment.insert(format!("--set `{name}`"), value.clone());
    }
    environment
}

/// Returns the hashes of the files that the programs of `pack` see at `paths`.
pub(crate) fn of_code<'a>(pack: &dyn Pack, paths: impl Iterator<Item = &'a String>) -> Environment {
    let entry = |path: &String| {
        let hashes = Vec::from_iter(BTreeSet::from_iter(pack.file_hashes(path)));
        (!hashes.is_empty()).then(|| (path.clone(), hashes.join(" ")))
    };
    paths.filter_map(entry).collect()
}

/// Returns the entries that identify the software under test rather than the computer.
fn software(environment: &Environment) -> Environment {
    let mut software = environment.clone();
    software.retain(|key, _| DependencyKind::of_key(key) != DependencyKind::Computer);
    software
}

/// Describes the differences that prevent combining the results of two sweeps, if there are any.
/// The CPU and the kernel are ignored, because a sweep may run on several kinds of computer.
pub(crate) fn software_differences(old: &Environment, new: &Environment) -> Option<String> {
    Some(differences(&software(old), &software(new))).filter(|text| !text.is_empty())
}

/// Returns an indented line for each entry that differs, each preceded by a newline.
fn differences(old: &Environment, new: &Environment) -> String {
    let printable = |text: &str| text.replace(char::is_control, "\u{fffd}");
    let value = |value: Option<&String>| value.map_or("absent".into(), |value| printable(value));
    let keys: BTreeSet<&String> = old.keys().chain(new.keys()).collect_set();
    keys.into_iter()
        .map(|key| (key, old.get(key), new.get(key)))
        .filter(|(_, old, new)| old != new)
        .map(
            |(key, old, new)| match old.zip(new).filter(|_| key.ends_with('/')) {
                Some((old, new)) => {
                    format!(
                        "\n  {}: {}",
                        printable(key),
                        printable(&changed_names(old, new))
                    )
                }
                None => format!("\n  {}: {} -> {}", printable(key), value(old), value(new)),
            },
        )
        .collect()
}

/// Compares two listings of a directory, whose names are separated by slashes.
fn changed_names(old: &str, new: &str) -> String {
    let [old, new] = [old, new].map(|names| BTreeSet::from_iter(names.split_terminator('/')));
    let added = new.difference(&old).map(|name| format!("`{name}` is new"));
    let removed = old.difference(&new).map(|name| format!("`{name}` is gone"));
    Vec::from_iter(added.chain(removed)).join(", ")
}

/// The differences between the binaries, libraries, CPU and kernel of a saved run and the current
/// ones. It displays as a warning with one line per difference.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct EnvironmentMismatch {
    /// The environment in which the run was saved.
    pub saved: BTreeMap<String, String>,
    /// The current environment.
    pub current: BTreeMap<String, String>,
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
                differences(&self.saved, &self.current)
            ),
        }
    }
}
