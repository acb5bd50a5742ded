//! Exports a saved run as a zip archive, which can be replayed on another machine.

use crate::{Error, artifacts::SavedRun, build_info, input};
use std::{
    fs,
    io::{self, Cursor, Write as _},
    path::{Path, PathBuf},
};
use tempfile::TempDir;
use walkdir::WalkDir;
use zip::{DateTime, ZipArchive, ZipWriter, write::SimpleFileOptions};

/// The first bytes of a zip archive.
const ZIP_MAGIC: &[u8] = b"PK";

/// A saved run or plan that the user passed to a command. An archive or a stream is unpacked into a
/// temporary directory.
pub struct RunInput {
    /// The saved run's directory or the plan's file. It is valid until this value is dropped.
    pub path: PathBuf,
    /// The path that the user gave.
    original: PathBuf,
    unpacked: Option<TempDir>,
}

impl RunInput {
    /// Opens a saved run's directory, a plan, or an archive from [`export`]. A plan or archive can
    /// also come from standard input (`-`) or a pipe.
    pub fn open(path: &Path) -> Result<RunInput, Error> {
        let opened = |actual: PathBuf, unpacked| RunInput {
            path: actual,
            original: path.to_path_buf(),
            unpacked,
        };
        let is_stream = input::is_stream(path);
        let extension = path.extension();
        let is_zip = path.is_file() && extension.is_some_and(|e| e.eq_ignore_ascii_case("zip"));
        if !(is_stream || is_zip) {
            return Ok(opened(path.to_path_buf(), None));
        }
        let bytes = squall_input::read_bytes(path).map_err(Error::io(path))?;
        let dir = tempfile::tempdir().map_err(Error::io(path))?;
        let plan = SavedRun::new(dir.path()).plan_path();
        if is_stream && !bytes.starts_with(ZIP_MAGIC) {
            fs::write(&plan, bytes).map_err(Error::io(&plan))?;
            return Ok(opened(plan, Some(dir)));
        }
        extract(bytes, &dir, path)?;
        if !plan.exists() {
            let path = path.to_path_buf();
            return Err(Error::NotASavedRun { path });
        }
        Ok(opened(dir.path().to_path_buf(), Some(dir)))
    }

    /// Returns the name to show in messages for `file`, a file of this input. If the input was
    /// unpacked into a temporary directory, this is the path that the user passed. Otherwise it is
    /// the path of `file`.
    pub fn display_name(&self, file: &Path) -> String {
        match self.unpacked {
            Some(_) => self.original.display().to_string(),
            None => file.display().to_string(),
        }
    }
}

/// Extracts `bytes`, the contents of the archive at `path`, into `dir`.
fn extract(bytes: Vec<u8>, dir: &TempDir, path: &Path) -> Result<(), Error> {
    ZipArchive::new(Cursor::new(bytes))
        .and_then(|mut zip| zip.extract(dir.path()))
        .map_err(|error| Error::invalid_file(path, error))
}

/// Extracts a zip archive into a temporary directory.
pub(crate) fn unzip(path: &Path) -> Result<TempDir, Error> {
    let bytes = fs::read(path).map_err(Error::io(path))?;
    let dir = tempfile::tempdir().map_err(Error::io(path))?;
    if !bytes.starts_with(ZIP_MAGIC) {
        return Err(Error::invalid_file(
            path,
            "expected a directory or a .zip file",
        ));
    }
    extract(bytes, &dir, path).map(|()| dir)
}

/// An archive that [`export`] wrote.
#[derive(Debug)]
pub struct Archive {
    /// The archive's path.
    pub path: PathBuf,
    /// The number of files in the archive.
    pub files: usize,
}

/// Writes a saved run into a zip archive. The same files always give the same bytes.
///
/// `out` defaults to `<scenario>-<seed>.zip` in the current directory.
pub fn export(saved: &SavedRun, out: Option<&Path>) -> Result<Archive, Error> {
    let dir = saved.dir();
    if !saved.plan_path().exists() {
        let path = dir.to_path_buf();
        return Err(Error::NotASavedRun { path });
    }
    let path = match out {
        Some(out) => out.to_path_buf(),
        None => default_name(&dir.canonicalize().map_err(Error::io(dir))?),
    };
    let files = write_archive(dir, &path).map_err(Error::io(&path))?;
    Ok(Archive { path, files })
}

/// Returns the default file name of an archive, formed from the last two components of `dir`.
fn default_name(dir: &Path) -> PathBuf {
    let parts: Vec<_> = dir.iter().map(|part| part.to_string_lossy()).collect();
    format!("{}.zip", parts[parts.len().saturating_sub(2)..].join("-")).into()
}

/// Atomically writes the files below `dir` into the archive `out`, and returns the number of files.
fn write_archive(dir: &Path, out: &Path) -> io::Result<usize> {
    let mut zip = ZipWriter::new(Cursor::new(vec![]));
    let options = SimpleFileOptions::default().last_modified_time(DateTime::default());
    let mut count = 0;
    for entry in WalkDir::new(dir).follow_links(true).sort_by_file_name() {
        let entry = entry?;
        if !entry.file_type().is_dir() {
            let name = entry.path().strip_prefix(dir).unwrap_or(entry.path());
            zip.start_file(name.to_string_lossy(), options)?;
            zip.write_all(&fs::read(entry.path())?)?;
            count += 1;
        }
    }
    zip.set_comment(format!(
        "a run saved by squall {}, commit {}: pass this file to `squall replay`",
        env!("CARGO_PKG_VERSION"),
        build_info::current().commit
    ))?;
    let partial = out.with_extension("partial");
    fs::write(&partial, zip.finish()?.into_inner())?;
    fs::rename(&partial, out)?;
    Ok(count)
}
