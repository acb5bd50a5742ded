//! Finds and reads the `.env*` files of a project.

use squall_collections::DynSort;
use squall_input::{bounded::read_past, secrets::is_dotenv};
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

/// Returns the variables of the `.env*` files at or below `roots`. No archive gets any of those files.
pub(super) fn variables_below(roots: &[PathBuf]) -> Vec<(String, String)> {
    let paths = host::dotenv_files(&|| search(roots));
    // The reader of an archive may have only some of them.
    let read = |path: &PathBuf| {
        let mut variables = read_variables(host::open(path).ok()?);
        // A word there is a placeholder, and hiding it would only garble other text.
        if EXAMPLES
            .iter()
            .any(|kind| path.extension() == Some(kind.as_ref()))
        {
            variables.retain(|(_, value)| !value.bytes().all(|byte| byte.is_ascii_lowercase()));
        }
        Some(variables)
    };
    paths.iter().filter_map(read).flatten().collect()
}

/// Returns the names and the values in a file such as `.env`.
pub fn read_variables(file: File) -> Vec<(String, String)> {
    squall_compose::dotenv_variables(&read_past(file, SOURCE_MAX).unwrap_or_default())
}

/// Returns the canonical paths. `.env` precedes the other files of its directory.
fn search(roots: &[PathBuf]) -> Vec<PathBuf> {
    let mut found = Vec::new();
    let mut add = |path: &Path| {
        if is_dotenv(path)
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
                files.extend(is_dotenv(Path::new(&*name)).then(|| entry.path()));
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
