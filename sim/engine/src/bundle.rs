//! A kept run in one file, which runs again on another machine.

use crate::{artifacts::code, failure::Failure};
use std::{
    fs,
    io::{self, Cursor, Write as _},
    path::{Path, PathBuf},
};
use tempfile::TempDir;
use zip::{DateTime, ZipArchive, ZipWriter, write::SimpleFileOptions};

/// What somebody gives a command to work on: a report directory, a plan, or either in one file.
pub struct Given {
    /// Where it is now.
    pub path: PathBuf,
    /// What was unpacked goes with it.
    unpacked: Option<TempDir>,
}

impl Given {
    /// Unpacks a `.zip`, and what comes from standard input (`-`) or a pipe: a `.zip` or a plan.
    pub fn open(path: &Path) -> Result<Given, Failure> {
        let from_input = crate::input::is_stream(path);
        let is_zip = path.is_file()
            && path
                .extension()
                .is_some_and(|e| e.eq_ignore_ascii_case("zip"));
        if !(from_input || is_zip) {
            return Ok(Given {
                path: path.to_path_buf(),
                unpacked: None,
            });
        }
        let bytes = squall_input::read_bytes(path).map_err(Failure::io(path))?;
        let dir = tempfile::tempdir().map_err(Failure::io(path))?;
        if from_input && !bytes.starts_with(b"PK") {
            let plan = dir.path().join("plan.yaml");
            fs::write(&plan, bytes).map_err(Failure::io(&plan))?;
            return Ok(Given {
                path: plan,
                unpacked: Some(dir),
            });
        }
        extract(bytes, &dir, path)?;
        if !dir.path().join("plan.yaml").exists() {
            return Err(Failure::Usage(format!(
                "{} holds no plan.yaml: `{} export` writes such files",
                path.display(),
                squall_report::program()
            )));
        }
        Ok(Given {
            path: dir.path().to_path_buf(),
            unpacked: Some(dir),
        })
    }

    /// What to call this file of it: what was unpacked has no name that lasts.
    pub fn name(&self, given: &Path, file: &Path) -> String {
        if self.unpacked.is_some() {
            given.display().to_string()
        } else {
            file.display().to_string()
        }
    }
}

fn extract(bytes: Vec<u8>, dir: &TempDir, path: &Path) -> Result<(), Failure> {
    let unzipped = ZipArchive::new(Cursor::new(bytes)).and_then(|mut zip| zip.extract(dir.path()));
    unzipped.map_err(|e| Failure::Usage(format!("{}: {e}", path.display())))
}

/// A .zip, unpacked for as long as the directory is held.
pub fn unzip(path: &Path) -> Result<TempDir, Failure> {
    let bytes = fs::read(path).map_err(Failure::io(path))?;
    let dir = tempfile::tempdir().map_err(Failure::io(path))?;
    // Whoever gives something else learns what is wanted.
    if !bytes.starts_with(b"PK") {
        return Err(Failure::Usage(format!(
            "{} is neither a directory nor a .zip",
            path.display()
        )));
    }
    extract(bytes, &dir, path).map(|()| dir)
}

/// Every file below a directory, in order.
fn files(dir: &Path) -> io::Result<Vec<PathBuf>> {
    let mut all = vec![];
    for entry in fs::read_dir(dir)? {
        let path = entry?.path();
        if path.is_dir() {
            all.extend(files(&path)?)
        } else {
            all.push(path)
        }
    }
    all.sort();
    Ok(all)
}

/// Writes a report directory into one file. The same directory gives the same bytes.
pub fn pack(dir: &Path, out: &Path) -> Result<usize, Failure> {
    let write = || -> io::Result<usize> {
        let mut zip = ZipWriter::new(Cursor::new(vec![]));
        let options = SimpleFileOptions::default().last_modified_time(DateTime::default());
        let files = files(dir)?;
        for file in &files {
            let name: Vec<_> = file
                .strip_prefix(dir)
                .unwrap_or(file)
                .iter()
                .map(|part| part.to_string_lossy())
                .collect();
            zip.start_file(name.join("/"), options)?;
            zip.write_all(&fs::read(file)?)?;
        }
        zip.set_comment(format!(
            "a run of squall {}, commit {}: `squall replay` takes this file",
            env!("CARGO_PKG_VERSION"),
            code().commit
        ))?;
        let bytes = zip.finish()?.into_inner();
        let partial = out.with_extension("partial");
        fs::write(&partial, bytes)?;
        fs::rename(&partial, out)?;
        Ok(files.len())
    };
    write().map_err(Failure::io(out))
}
