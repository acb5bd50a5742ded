//! Collects the lines of source code that a sweep's runs reach.
//!
//! A sweep measures lines if its directory has `lines/selection.txt`. The supervisor in each worker
//! keeps an LCOV file for each program next to that one, so records hold nothing about lines.

use crate::{Error, project::from_current_dir};
use squall_input::atomic;
use squall_report::{Lines, Sweep};
use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
};

const DIR: &str = "lines";

/// The file with the value of `--lines`.
const SELECTION_FILE: &str = "lines/selection.txt";

/// The file in a sweep's directory with the lines of all programs.
pub const LCOV_FILE: &str = "lcov.info";

/// The extensions of the files whose text may appear in a report. The paths come from programs and
/// from downloaded shards, which must not be able to publish any other file.
const SOURCE_EXTENSIONS: [&str; 15] = [
    "c", "c++", "cc", "cpp", "cxx", "go", "h", "hh", "hpp", "hxx", "inl", "ipp", "rs", "tcc", "zig",
];

/// The size in bytes of the largest source file that is read.
const SOURCE_MAX: u64 = 16 << 20;

fn is_plain_file(path: &Path) -> bool {
    path.symlink_metadata()
        .is_ok_and(|metadata| metadata.is_file())
}

/// Makes the sweep in `dir` measure the files that `selection` chooses.
pub(crate) fn start(dir: &Path, selection: &str) -> Result<(), Error> {
    let path = dir.join(SELECTION_FILE);
    let written = fs::create_dir_all(dir.join(DIR)).and_then(|()| atomic::write(&path, selection));
    written.map_err(Error::io(&path))
}

/// Returns the directory in which workers record lines, if the sweep in `dir` measures them.
pub(crate) fn lines_dir(dir: &Path) -> Option<PathBuf> {
    is_plain_file(&dir.join(SELECTION_FILE)).then(|| dir.join(DIR))
}

/// Adds the lines that the runs of the sweep in `dir` have reached so far to `lines`.
pub(crate) fn read_into(lines: &mut Lines, dir: &Path) -> Result<(), Error> {
    let dir = dir.join(DIR);
    for entry in fs::read_dir(&dir).map_err(Error::io(&dir))? {
        let path = entry.map_err(Error::io(&dir))?.path();
        if path
            .extension()
            .is_some_and(|extension| extension == "info")
            && is_plain_file(&path)
        {
            let bytes = fs::read(&path).map_err(Error::io(&path))?;
            lines.add_lcov(&String::from_utf8_lossy(&bytes));
        }
    }
    Ok(())
}

/// Writes [`LCOV_FILE`] and adds the lines to `sweep`, if the sweep in `dir` measures them.
pub(crate) fn report(sweep: &mut Sweep, dir: &Path) -> Result<(), Error> {
    if lines_dir(dir).is_none() {
        return Ok(());
    }
    let mut lines = Lines::default();
    read_into(&mut lines, dir)?;
    relocate(&mut lines);
    for (path, file) in lines
        .files
        .iter_mut()
        .filter(|(_, file)| file.unreached() > 0)
    {
        file.text = read_source(path.as_ref());
    }
    let path = dir.join(LCOV_FILE);
    let text = lines.to_lcov();
    sweep.set_lines(lines);
    atomic::write(&path, text).map_err(Error::io(&path))
}

/// Makes the paths relative to the current directory where possible. A program may have been built
/// in another place, or with `-trimpath`. The prefix to remove is then the one that finds most files.
fn relocate(lines: &mut Lines) {
    let paths = Vec::from_iter(lines.files.keys().cloned());
    let mut found = BTreeMap::<&str, usize>::new();
    for path in paths.iter().filter(|path| !Path::new(path).exists()) {
        for (at, _) in path.match_indices('/') {
            let (prefix, rest) = path.split_at(at + 1);
            if Path::new(rest).is_file() {
                *found.entry(prefix).or_default() += 1;
            }
        }
    }
    // Among equals, the last is chosen, which must be the shortest.
    let prefix = found.into_iter().rev().max_by_key(|(_, files)| *files);
    for path in &paths {
        let moved = prefix.and_then(|(prefix, _)| path.strip_prefix(prefix));
        let relative = from_current_dir(Path::new(moved.unwrap_or(path)));
        lines.rename(path, &relative.to_string_lossy());
    }
}

fn read_source(path: &Path) -> Option<String> {
    let path = path.canonicalize().ok()?;
    let extension = path.extension()?.to_str()?;
    let status = path.metadata().ok()?;
    if !SOURCE_EXTENSIONS.contains(&extension) || !status.is_file() || status.len() > SOURCE_MAX {
        return None;
    }
    Some(String::from_utf8_lossy(&fs::read(path).ok()?).into_owned())
}

/// Combines the lines of the sweeps in `inputs` for the merged `sweep` in `dir`.
pub(crate) fn merge_lines(inputs: &[&Path], sweep: &mut Sweep, dir: &Path) -> Result<(), Error> {
    let mut lines = Lines::default();
    let mut selections = Vec::new();
    for input in inputs.iter().filter(|input| lines_dir(input).is_some()) {
        let path = input.join(SELECTION_FILE);
        selections.push(fs::read_to_string(&path).map_err(Error::io(&path))?);
        read_into(&mut lines, input)?;
    }
    let Some(first) = selections.first() else {
        return Ok(());
    };
    lines.is_partial |= selections
        .iter()
        .filter(|selection| *selection == first)
        .count()
        < inputs.len();
    start(dir, first)?;
    let path = dir.join(DIR).join("merged.info");
    atomic::write(&path, lines.to_commented_lcov()).map_err(Error::io(&path))?;
    report(sweep, dir)
}
