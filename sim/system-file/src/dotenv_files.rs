//! Finds and reads the files of a project that no archive may have: its `.env*` files, and the scenarios
//! that define secrets.

use squall_collections::DynSort;
use squall_input::{
    bounded::read_past,
    secrets::{Found, is_dotenv},
};
use squall_scenario::yaml::SOURCE_MAX;
use squall_supervisor::host;
use std::{
    collections::{BTreeSet, VecDeque},
    fs::{self, File},
    path::{Path, PathBuf},
};

/// The most directories that are searched, the shallowest first. Every command pays for the search.
const DIRS_MAX: usize = 2_000;

/// The directories with packages, caches and output, which are not searched.
const SKIPPED: &str = ".cache .cargo .git .gradle .hg .m2 .mypy_cache .next .npm .pytest_cache .rustup .tox \
    .venv __pycache__ node_modules reports site-packages target vendor venv";

/// The extensions of the files that show which variables to set.
const EXAMPLES: [&str; 4] = ["dist", "example", "sample", "template"];

/// The size of the largest YAML file that is taken for a written scenario.
const SCENARIO_MAX: u64 = 256 << 10;

#[derive(Default)]
pub(super) struct PrivateFiles {
    /// The variables of the `.env*` files.
    pub(super) variables: Vec<(String, String)>,
    pub(super) of_scenarios: Found,
}

/// Reads the private files at or below `roots`. No archive gets any of those files.
pub(super) fn private_files_below(roots: &[PathBuf], with_scenarios: bool) -> PrivateFiles {
    let mut private = PrivateFiles::default();
    for path in host::dotenv_files(&|| search(roots, with_scenarios)) {
        // The reader of an archive may have only some of them.
        let Ok(file) = host::open(&path) else {
            continue;
        };
        if is_yaml(&path) && !is_dotenv(&path) {
            private.of_scenarios.extend(scenario_secrets(file));
            continue;
        }
        let mut variables = read_variables(file);
        // A word there is a placeholder, and hiding it would only garble other text.
        if EXAMPLES
            .iter()
            .any(|kind| path.extension() == Some(kind.as_ref()))
        {
            variables.retain(|(_, value)| !value.bytes().all(|byte| byte.is_ascii_lowercase()));
        }
        private.variables.extend(variables);
    }
    private
}

pub(super) fn is_yaml(path: &Path) -> bool {
    path.extension()
        .is_some_and(|extension| extension == "yaml" || extension == "yml")
}

fn scenario_secrets(file: File) -> Found {
    let bytes = read_past(file, SOURCE_MAX).unwrap_or_default();
    squall_scenario::secrets::defined_by(&String::from_utf8_lossy(&bytes))
}

fn defines_secrets(path: &Path) -> bool {
    let is_small = |file: fs::Metadata| file.is_file() && file.len() <= SCENARIO_MAX;
    is_yaml(path)
        && path.metadata().is_ok_and(is_small)
        && File::open(path).is_ok_and(|file| !scenario_secrets(file).is_empty())
}

/// Returns the names and the values in a file such as `.env`.
pub fn read_variables(file: File) -> Vec<(String, String)> {
    squall_compose::dotenv_variables(&read_past(file, SOURCE_MAX).unwrap_or_default())
}

/// Returns the canonical paths. `.env` precedes the other files of its directory.
fn search(roots: &[PathBuf], with_scenarios: bool) -> Vec<PathBuf> {
    let mut found = Vec::new();
    let mut add = |path: &Path| {
        if (is_dotenv(path) || (with_scenarios && defines_secrets(path)))
            && path.is_file()
            && let Ok(real) = path.canonicalize()
            && !found.contains(&real)
        {
            found.push(real);
        }
    };
    let dirs = roots.iter().map(|root| root.join(".").canonicalize());
    let mut queue = VecDeque::from_iter(dirs.flatten());
    let mut seen = BTreeSet::new();
    while let Some(dir) = queue.pop_front().filter(|_| seen.len() < DIRS_MAX) {
        if !seen.insert(dir.clone()) {
            continue;
        }
        let (mut files, mut subdirs) = (Vec::new(), Vec::new());
        for entry in fs::read_dir(&dir).into_iter().flatten().flatten() {
            let name = entry.file_name();
            let name = name.to_string_lossy();
            if !entry.file_type().is_ok_and(|it| it.is_dir()) {
                let name = Path::new(&*name);
                files.extend((is_dotenv(name) || is_yaml(name)).then(|| entry.path()));
            } else if SKIPPED.split_whitespace().all(|skipped| skipped != name) {
                subdirs.push(entry.path());
            }
        }
        files.dyn_sort();
        subdirs.dyn_sort();
        files.iter().for_each(|path| add(path));
        queue.extend(subdirs);
    }
    roots.iter().for_each(|root| add(root));
    found
}
