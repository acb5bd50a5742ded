//! Exports a saved run as a zip archive, which can be replayed on another machine.

pub(crate) mod scratch;
mod unpack;

use crate::{Error, artifacts::SavedRun, build_info, input};
use scratch::Scratch;
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use squall_input::{atomic, bounded, secrets::is_dotenv};
use squall_run::{CallLog, redact_calls};
use squall_scenario::yaml::SOURCE_MAX;
use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::{self, BufWriter, Cursor, Read, Write as _},
    ops::Range,
    path::{Path, PathBuf},
};
use tempfile::{TempDir, TempPath};
use unpack::{SIZE_MAX, too_large, unpack};
use walkdir::WalkDir;
use zip::{DateTime, ZipArchive, ZipWriter, write::SimpleFileOptions};

/// The first bytes of a zip archive.
const ZIP_MAGIC: &[u8] = b"PK";

/// The entries that a portable archive adds: the description of the host, and its files.
const MANIFEST: &str = "host.json";
const HOST_DIR: &str = "host";

/// The format version of the manifest, and its largest size in bytes.
const MANIFEST_FORMAT: u64 = 2;
const MANIFEST_MAX: u64 = 256 << 20;

/// A saved run or plan that the user passed to a command. An archive or a stream is unpacked into a
/// temporary directory.
pub struct RunInput {
    /// The saved run's directory or the plan's file. It is valid until this value is dropped.
    pub path: PathBuf,
    /// The path that the user gave.
    original: PathBuf,
    unpacked: Option<Scratch>,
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
        if !(is_stream || is_archive(path)) {
            return Ok(opened(path.to_path_buf(), None));
        }
        let dir = Scratch::new()?;
        let plan = SavedRun::new(dir.path()).plan_path();
        let unpacked = if is_stream {
            let mut stream = bounded::open(path).map_err(Error::io(path))?;
            let mut bytes = bounded::read_past(&mut stream, SOURCE_MAX).map_err(Error::io(path))?;
            if !bytes.starts_with(ZIP_MAGIC) {
                fs::write(&plan, bytes).map_err(Error::io(&plan))?;
                return Ok(opened(plan, Some(dir)));
            }
            stream.read_to_end(&mut bytes).map_err(Error::io(path))?;
            unpack(Cursor::new(bytes), dir.path(), is_of_run)
        } else {
            unpack(
                File::open(path).map_err(Error::io(path))?,
                dir.path(),
                is_of_run,
            )
        };
        unpacked.map_err(|error| Error::invalid_file(path, error))?;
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

/// Returns whether commands treat `path` as an archive.
pub fn is_archive(path: &Path) -> bool {
    path.is_file()
        && path
            .extension()
            .is_some_and(|extension| extension.eq_ignore_ascii_case("zip"))
}

/// Returns whether the entry `name` belongs to the saved run, as opposed to the host.
fn is_of_run(name: &Path) -> bool {
    !name.starts_with(HOST_DIR) && name != Path::new(MANIFEST)
}

/// Returns whether `path` is a [portable](crate::portable) archive.
pub fn has_programs(path: &Path) -> bool {
    let manifest = || {
        ZipArchive::new(File::open(path).ok()?)
            .ok()?
            .index_for_name(MANIFEST)
    };
    is_archive(path) && manifest().is_some()
}

/// The part of a [portable](crate::portable) archive that comes from the host.
pub struct Programs {
    manifest: String,
    files: BTreeMap<PathBuf, Vec<Range<usize>>>,
}

impl Programs {
    /// Combines a manifest, which must serialize as an object, with the absolute paths of files. The
    /// archive has asterisks in the given ranges of each.
    pub fn new(
        manifest: &impl Serialize,
        files: BTreeMap<PathBuf, Vec<Range<usize>>>,
    ) -> Result<Programs, Error> {
        let mut manifest = serde_json::to_value(manifest)
            .map_err(|error| Error::Usage(format!("cannot export this run: {error}")))?;
        manifest["format"] = MANIFEST_FORMAT.into();
        let manifest = format!("{manifest:#}\n");
        Ok(Programs { manifest, files })
    }
}

/// Temporary copies of the host's files in a [portable](crate::portable) archive.
pub struct UnpackedPrograms(Scratch);

impl UnpackedPrograms {
    /// Unpacks the files of the archive at `path`, and also returns its manifest.
    pub fn open<M: DeserializeOwned>(path: &Path) -> Result<(M, UnpackedPrograms), Error> {
        let no_programs = || {
            let reason = "it has no programs: pass a zip file from `export --portable`, or use \
                          `--system FILE`";
            Error::invalid_file(path, reason)
        };
        if input::is_stream(path) || (path.exists() && !is_archive(path)) {
            return Err(no_programs());
        }
        let file = File::open(path).map_err(Error::io(path))?;
        let dir = Scratch::new()?;
        unpack(file, dir.path(), |name| !is_of_run(name))
            .map_err(|error| Error::invalid_file(path, error))?;
        let manifest = File::open(dir.path().join(MANIFEST)).map_err(|_| no_programs())?;
        Ok((read_manifest(manifest, path)?, UnpackedPrograms(dir)))
    }

    /// Returns the directory that corresponds to the host's `/`.
    pub fn root(&self) -> PathBuf {
        self.0.path().join(HOST_DIR)
    }
}

fn read_manifest<M: DeserializeOwned>(file: File, archive: &Path) -> Result<M, Error> {
    #[derive(Deserialize)]
    struct Version {
        format: u64,
    }
    let invalid = |error: &dyn std::error::Error| {
        let reason = format!("{MANIFEST}: {error}: export the run again");
        Error::invalid_file(archive, squall_input::escape(&reason))
    };
    let text = io::read_to_string(file.take(MANIFEST_MAX)).map_err(|error| invalid(&error))?;
    let version: Version = serde_json::from_str(&text).map_err(|error| invalid(&error))?;
    if version.format > MANIFEST_FORMAT {
        return Err(Error::NewerFormat {
            path: archive.into(),
        });
    }
    serde_json::from_str(&text).map_err(|error| invalid(&error))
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
    unpack(Cursor::new(bytes), dir.path(), |_| true)
        .map_err(|error| Error::invalid_file(path, error))?;
    Ok(dir)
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
    require_plan(saved)?;
    let path = destination(saved, out)?;
    let (draft, files) = write_draft(saved.dir(), None).map_err(Error::io(&path))?;
    publish(&draft, &path)?;
    Ok(Archive { path, files })
}

pub(crate) fn require_plan(saved: &SavedRun) -> Result<(), Error> {
    let path = saved.dir().to_path_buf();
    if !saved.plan_path().exists() {
        return Err(Error::NotASavedRun { path });
    }
    Ok(())
}

/// Returns `out`, or else the default path of the archive of `saved`.
pub(crate) fn destination(saved: &SavedRun, out: Option<&Path>) -> Result<PathBuf, Error> {
    let dir = saved.dir();
    Ok(match out {
        Some(out) => out.to_path_buf(),
        None => default_name(&dir.canonicalize().map_err(Error::io(dir))?),
    })
}

/// Returns the default file name of an archive, formed from the last two components of `dir`, or of
/// the saved run from which it was derived.
fn default_name(dir: &Path) -> PathBuf {
    let is_run = |parent: &&Path| SavedRun::new(parent).provenance_path().exists();
    let dir = dir.parent().filter(is_run).unwrap_or(dir);
    let parts: Vec<_> = dir.iter().map(|part| part.to_string_lossy()).collect();
    format!("{}.zip", parts[parts.len().saturating_sub(2)..].join("-")).into()
}

/// Returns the name in the archive and the path of each file below `dir` and of `programs`.
fn entries(dir: &Path, programs: Option<&Programs>) -> io::Result<Vec<(String, PathBuf)>> {
    let mut entries = Vec::new();
    for entry in WalkDir::new(dir).follow_links(true).sort_by_file_name() {
        let entry = entry?;
        let name = entry.path().strip_prefix(dir).unwrap_or(entry.path());
        if !entry.file_type().is_dir() && is_of_run(name) && !is_dotenv(name) {
            entries.push((name.display().to_string(), entry.path().into()));
        }
    }
    let files = programs.iter().flat_map(|program| program.files.keys());
    entries.extend(files.map(|path| (format!("{HOST_DIR}{}", path.display()), path.clone())));
    Ok(entries)
}

/// Copies a finished archive to `out`.
pub(crate) fn publish(draft: &Path, out: &Path) -> Result<(), Error> {
    atomic::write_with(out, |out| io::copy(&mut File::open(draft)?, out).map(drop))
        .map_err(Error::io(out))
}

/// Writes an archive into a temporary file. Also returns the number of its files.
pub(crate) fn write_draft(
    dir: &Path,
    programs: Option<&Programs>,
) -> io::Result<(TempPath, usize)> {
    let entries = entries(dir, programs)?;
    let (file, draft) = tempfile::NamedTempFile::with_suffix(".zip")?.into_parts();
    let mut zip = ZipWriter::new(BufWriter::new(file));
    let mut options = SimpleFileOptions::default().last_modified_time(DateTime::default());
    if let Some(programs) = programs {
        // Higher levels take several times as long on executables, and save little.
        options = options.compression_level(Some(2));
        zip.start_file(MANIFEST, options)?;
        zip.write_all(programs.manifest.as_bytes())?;
    }
    let mut total = 0;
    let mut count = 0;
    for (name, path) in &entries {
        let file = File::open(path)?;
        let size = file.metadata()?.len();
        total += size;
        if total > SIZE_MAX {
            return Err(too_large());
        }
        let mut contents: Box<dyn Read> = Box::new(file);
        // The logs of earlier releases, and of runs that diverged, have the programs' data.
        if name.ends_with("calls.log.gz") && is_of_run(name.as_ref()) {
            // A run can be replayed without its log.
            let Ok(log) = redact_calls(CallLog::new(contents)) else {
                continue;
            };
            contents = Box::new(Cursor::new(log));
        }
        let secrets = programs.and_then(|it| it.files.get(path));
        if let Some(ranges) = secrets.filter(|it| !it.is_empty()) {
            let mut bytes = Vec::new();
            contents.read_to_end(&mut bytes)?;
            for range in ranges {
                let changed = || io::Error::other(format!("{} has changed", path.display()));
                bytes.get_mut(range.clone()).ok_or_else(changed)?.fill(b'*');
            }
            contents = Box::new(Cursor::new(bytes));
        }
        zip.start_file(name, options.large_file(size >= 1 << 31))?;
        io::copy(&mut contents, &mut zip)?;
        count += 1;
    }
    zip.set_comment(format!(
        "a run saved by squall {}, commit {}: pass this file to `squall replay`",
        env!("CARGO_PKG_VERSION"),
        build_info::current().commit
    ))?;
    zip.finish()?.flush()?;
    Ok((draft, count))
}
