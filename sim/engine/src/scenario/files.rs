//! Finds the scenario files in directories.

use crate::{Error, input};
use memchr::memmem;
use squall_collections::DynSort;
use std::{
    collections::BTreeSet,
    fs, io,
    path::{Path, PathBuf},
};

/// The number of bytes within which a file without a YAML name must have its key `format`.
const SNIFFED_BYTES: usize = 16 << 10;

/// Returns the files in `paths`, without duplicates. Directories are searched recursively for
/// YAML files, and for scenarios and plans with any other name.
pub fn find_files(paths: &[PathBuf]) -> Result<Vec<PathBuf>, Error> {
    let mut files = Vec::new();
    for path in paths {
        if path.is_dir() {
            search(path, &mut BTreeSet::new(), &mut files)?
        } else {
            files.push(path.clone())
        }
    }
    let mut seen = BTreeSet::new();
    files.retain(|file| seen.insert(fs::canonicalize(file).unwrap_or_else(|_| file.clone())));
    Ok(files)
}

/// Returns true if the name ends in `.yaml` or `.yml`, in any letter case and optionally followed
/// by `.gz`.
pub(crate) fn has_yaml_name(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default();
    let name = name.to_string_lossy().to_ascii_lowercase();
    let name = Path::new(name.strip_suffix(".gz").unwrap_or(&name));
    name.extension()
        .is_some_and(|extension| extension == "yaml" || extension == "yml")
}

/// Returns true if the contents of the file are those of a scenario or plan.
fn holds_scenario(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let mentions_yaml = [".yaml", ".yml"].iter().any(|part| name.contains(part));
    let mentions_format = || {
        let start = input::read_start(path, SNIFFED_BYTES).unwrap_or_default();
        memmem::find(&start, b"format").is_some()
    };
    path.is_file()
        && (mentions_yaml || mentions_format())
        && input::read(path).is_ok_and(|source| input::is_scenario(&source))
}

/// Returns true if `path` is named after a YAML file among its `siblings`, as `a.yaml~`, `#a.yaml#`
/// and `a.yaml.orig` are.
fn is_backup(path: &Path, siblings: &[PathBuf]) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let name = name.trim_start_matches(['.', '#']);
    let originals = siblings.iter().filter(|sibling| has_yaml_name(sibling));
    originals
        .filter_map(|original| original.file_name()?.to_str())
        .any(|original| name.starts_with(original))
}

/// Searches `dir` recursively for scenario files, in sorted order and following symbolic links.
/// `visited` ensures that a directory is searched only once, however many links lead to it.
fn search(
    dir: &Path,
    visited: &mut BTreeSet<PathBuf>,
    files: &mut Vec<PathBuf>,
) -> Result<(), Error> {
    if !visited.insert(fs::canonicalize(dir).map_err(Error::io(dir))?) {
        return Ok(());
    }
    let entries: io::Result<Vec<PathBuf>> =
        fs::read_dir(dir).and_then(|entries| entries.map(|entry| Ok(entry?.path())).collect());
    let mut entries = entries.map_err(Error::io(dir))?;
    entries.dyn_sort();
    for path in &entries {
        if path.is_dir() {
            search(path, visited, files)?;
        } else if has_yaml_name(path) || (holds_scenario(path) && !is_backup(path, &entries)) {
            files.push(path.clone());
        }
    }
    Ok(())
}
