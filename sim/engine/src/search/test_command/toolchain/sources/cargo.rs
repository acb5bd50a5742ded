//! Finds the sources of Cargo's tests in the dependency files that rustc and build scripts leave.
//!
//! Nothing stable there links a test to the libraries and programs that it needs, so each test gets
//! the sources of all local crates that were built with its profile.

use super::files_below;
use crate::guard::known::DEFAULT_HISTORY;
use squall_run::BuildInputs;
use std::{
    collections::{BTreeMap, BTreeSet},
    env, fs,
    path::{Path, PathBuf},
    time::SystemTime,
};
use walkdir::WalkDir;

const MANIFEST: &str = "Cargo.toml";

/// The files of a package or a workspace that control its build, also by being absent.
const SETTINGS: [&str; 7] = [
    MANIFEST,
    "Cargo.lock",
    "build.rs",
    ".cargo/config",
    ".cargo/config.toml",
    "rust-toolchain",
    "rust-toolchain.toml",
];

/// Returns the directory of the profile in which `binary` was built, such as `target/debug`.
pub(super) fn profile_dir(binary: &Path) -> PathBuf {
    let locked = binary
        .ancestors()
        .find(|dir| dir.join(".cargo-lock").exists());
    locked.or(binary.parent()).unwrap_or(binary).to_path_buf()
}

/// The inputs of the builds of one profile.
#[derive(Default)]
pub(super) struct Build {
    /// The sources of local crates. A relative path starts at the workspace's root.
    files: BTreeSet<PathBuf>,
    /// The paths that the build script of each package depends on. `None` stands for all of its files.
    scripts: BTreeMap<String, Option<BTreeSet<PathBuf>>>,
    /// The time at which each crate was compiled, and at which each build script ran.
    pub(super) times: BTreeSet<SystemTime>,
}

impl Build {
    pub(super) fn read(profile: &Path) -> Build {
        // With `--target`, build scripts and macros are one level higher.
        let of_host = profile.ancestors().nth(2).zip(profile.file_name());
        let of_host = of_host.map(|(target, name)| target.join(name));
        let of_host = of_host.filter(|dir| dir.join(".cargo-lock").exists());
        let dirs = Vec::from_iter([profile.to_path_buf()].into_iter().chain(of_host));
        let mut build = Build::default();
        for dir in &dirs {
            let entries = WalkDir::new(dir).max_depth(5).into_iter();
            let entries = entries.filter_entry(|entry| {
                entry.file_name() != "incremental" && entry.file_name() != ".fingerprint"
            });
            entries.flatten().for_each(|entry| build.add(entry.path()));
        }
        let home = env::var_os("CARGO_HOME").map(PathBuf::from);
        let home = home.or_else(|| Some(env::home_dir()?.join(".cargo")));
        let downloads = home
            .iter()
            .flat_map(|home| [home.join("registry"), home.join("git")]);
        let derived = Vec::from_iter(downloads.chain(dirs));
        (build.files).retain(|file| !derived.iter().any(|dir| file.starts_with(dir)));
        build
    }

    fn add(&mut self, path: &Path) {
        let mut text = || {
            let time = path.metadata().and_then(|metadata| metadata.modified());
            self.times.extend(time);
            fs::read_to_string(path).unwrap_or_default()
        };
        if path.extension().is_some_and(|extension| extension == "d") {
            // Each source has a rule without prerequisites.
            let text = text();
            let rules = text.lines().filter(|line| !line.starts_with('#'));
            let names = rules.filter_map(|rule| rule.strip_suffix(':'));
            (self.files).extend(names.map(|name| name.replace("\\ ", " ").into()));
        } else if let Some(package) = package_of_script_output(path) {
            let text = text();
            let commands = text.lines().filter_map(|line| line.strip_prefix("cargo:"));
            let rules = commands
                .filter_map(|command| command.trim_start_matches(':').strip_prefix("rerun-if-"));
            let rules = Vec::from_iter(rules);
            let paths = rules
                .iter()
                .filter_map(|rule| rule.strip_prefix("changed="));
            let inputs = self.scripts.entry(package.to_string()).or_default();
            if !rules.is_empty() {
                inputs
                    .get_or_insert_default()
                    .extend(paths.map(PathBuf::from));
            }
        }
    }

    /// Returns the sources of a test of the package in `dir`.
    pub(super) fn sources(&self, dir: &Path) -> BTreeSet<PathBuf> {
        let roots = Vec::from_iter(packages_above(dir));
        let candidates = |file: &PathBuf| Vec::from_iter(roots.iter().map(|root| root.join(file)));
        let mut all = BTreeSet::from_iter(self.files.iter().flat_map(candidates));
        all.retain(|path| path.is_file());
        for package in packages_of(&all, dir) {
            match package_name(&package).and_then(|name| self.scripts.get(&name)) {
                None => {}
                Some(None) => all.extend(files_below(&package).filter(|file| !is_output(file))),
                Some(Some(paths)) => {
                    for path in paths.iter().map(|path| package.join(path)) {
                        all.extend(
                            files_below(&path).filter(|file| *file == path || !is_output(file)),
                        );
                        all.extend(path.is_dir().then(|| path.join("*")));
                    }
                }
            }
        }
        all
    }
}

/// Returns the package whose build script has printed the file at `path`, if one has. That is
/// `PACKAGE/HASH/run/stdout`, or `PACKAGE-HASH/output` if the project pins an older Cargo.
fn package_of_script_output(path: &Path) -> Option<&str> {
    let name_above = |levels: usize| path.ancestors().nth(levels)?.file_name()?.to_str();
    if path.ends_with("run/stdout") {
        name_above(3)
    } else if path.ends_with("output") {
        Some(name_above(1)?.rsplit_once('-')?.0)
    } else {
        None
    }
}

/// Returns the files that control the builds of `sources`, and of the package in `dir`.
pub(super) fn manifests(sources: &BTreeSet<PathBuf>, dir: &Path) -> BTreeSet<PathBuf> {
    let packages = packages_of(sources, dir).into_iter();
    packages
        .flat_map(|dir| SETTINGS.map(|name| dir.join(name)))
        .collect()
}

fn packages_above(dir: &Path) -> impl Iterator<Item = &Path> {
    dir.ancestors()
        .filter(|ancestor| ancestor.join(MANIFEST).is_file())
}

/// Returns the directories of the packages and workspaces that contain `dir` or one of `sources`.
fn packages_of(sources: &BTreeSet<PathBuf>, dir: &Path) -> BTreeSet<PathBuf> {
    let dirs = BTreeSet::from_iter(
        sources
            .iter()
            .filter_map(|source| source.parent())
            .chain([dir]),
    );
    let packages = dirs.into_iter().flat_map(packages_above);
    packages.map(Path::to_path_buf).collect()
}

fn package_name(dir: &Path) -> Option<String> {
    let text = fs::read_to_string(dir.join(MANIFEST)).ok()?;
    let lines = text.lines().map(str::trim);
    let mut table = lines.skip_while(|line| !line.starts_with("[package]"));
    let (_, value) =
        table.find_map(|line| line.split_once('=').filter(|(key, _)| key.trim() == "name"))?;
    Some(value.split(['"', '\'']).nth(1)?.to_string())
}

/// Returns whether Squall itself may write to `path` after the build.
fn is_output(path: &Path) -> bool {
    BuildInputs::is_own_log(path)
        || path.ends_with(DEFAULT_HISTORY)
        || path
            .parent()
            .is_some_and(|dir| dir.ends_with("scenarios/regressions"))
        || is_junit(path)
}

fn is_junit(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "xml")
        && fs::read_to_string(path).is_ok_and(|text| text.contains("<testsuites"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_output_of_a_build_script_is_found_in_both_layouts() {
        let package = |path: &'static str| package_of_script_output(Path::new(path));
        assert_eq!(package("build/my-app/0a1b/run/stdout"), Some("my-app"));
        assert_eq!(package("build/my-app-0a1b/output"), Some("my-app"));
        assert_eq!(package("build/my-app/0a1b/run/stderr"), None);
    }
}
