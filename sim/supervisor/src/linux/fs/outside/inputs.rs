//! Names the inputs that a program observes of the host, and finds their states outside a run.

use super::super::{
    bytecode,
    host_files::{HostEntry, HostFiles},
    project_times::ProjectTimes,
};
use crate::{
    fingerprint::hash,
    host::{self, Metadata, withheld},
    layout::{Layout, below, is_system_path, project_listing},
    program::{PROJECT_DIR, Program, Project},
};
use sha2::{Digest, Sha256};
use squall_machine::inputs::{self, ABSENT, Aspect, HostView, Observation};
use std::{
    cell::RefCell,
    collections::BTreeSet,
    fs::{self, File},
    io::Read,
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
    time::{Duration, SystemTime},
};

/// The names that only a directory of reports has.
const REPORT_NAMES: [&str; 4] = ["latest", "runs", "score", "tests"];

/// The number of directories that may lie above one of reports, as in `--reports shards/1`.
const REPORT_DEPTH: usize = 2;

/// The element with which Squall's JUnit reports start.
const JUNIT_ROOT: &str = "<testsuites name=\"squall\"";

/// The mount points that are also paths of the host, each with the name that it has in keys. That
/// keeps the place of a project or a virtual environment out of stored files.
struct Aliases(Vec<(String, String)>);

impl Aliases {
    fn of(program: &Program, layout: &Layout) -> Aliases {
        let project = program.project.as_ref().and_then(Project::original_path);
        let unmoved = layout.mounts.iter().filter(|(at, root)| {
            Path::new(at) == *root && !is_system_path(at) && Some(at.as_str()) != project
        });
        let numbered = (1..).zip(unmoved);
        let numbered =
            numbered.map(|(number, (at, _))| (at.clone(), format!("{{mount {number}}}")));
        let project = project.map(|at| (at.to_string(), PROJECT_DIR.to_string()));
        Aliases(numbered.chain(project).collect())
    }

    fn apply(&self, path: &str) -> String {
        let mut all = self.0.iter();
        let found = all.find_map(|(at, alias)| replace_start(path, at, alias));
        found.unwrap_or_else(|| path.to_string())
    }

    fn resolve(&self, path: &str) -> String {
        let mut all = self.0.iter().filter(|it| it.1 != PROJECT_DIR);
        let found = all.find_map(|(at, alias)| replace_start(path, alias, at));
        found.unwrap_or_else(|| path.to_string())
    }
}

fn replace_start(path: &str, dir: &str, other: &str) -> Option<String> {
    below(path, dir).map(|_| format!("{other}{}", &path[dir.len()..]))
}

/// Logs the inputs of one boot of a program.
pub(super) struct InputLog {
    aliases: Aliases,
    logged: RefCell<BTreeSet<String>>,
}

impl InputLog {
    pub(super) fn new(program: &Program, layout: &Layout) -> InputLog {
        InputLog {
            aliases: Aliases::of(program, layout),
            logged: RefCell::default(),
        }
    }

    /// Logs an aspect of `path`, unless no file of the host can appear there.
    pub(super) fn note(&self, layout: &Layout, aspect: Aspect, path: &str) {
        if !self.logged.borrow_mut().insert(aspect.key(path))
            || layout.host_path(path).is_none()
            || bytecode::is_hidden(path)
        {
            return;
        }
        if !bytecode::is_cache(path) {
            return inputs::note(aspect.key(&self.aliases.apply(path)));
        }
        inputs::note(Aspect::Cache.key(&self.aliases.apply(path)));
        if let (Aspect::Contents, Some(source)) = (aspect, bytecode::source_of(path.as_ref())) {
            self.note(layout, aspect, &source.to_string_lossy());
        }
    }
}

impl Program {
    /// Returns the host's files as this program would see them now.
    pub fn host_view(&self) -> Option<Box<dyn HostView>> {
        let layout = host::unrecorded(|| Layout::new(self));
        Some(Box::new(View {
            aliases: Aliases::of(self, &layout),
            layout,
            files: HostFiles::default(),
            project: self.project.clone(),
            times: ProjectTimes::of(self),
        }))
    }
}

struct View {
    layout: Layout,
    aliases: Aliases,
    files: HostFiles,
    project: Option<Project>,
    times: Option<ProjectTimes>,
}

impl HostView for View {
    fn observe(&self, key: &str) -> Option<Observation> {
        let (aspect, path) = Aspect::of(key);
        let path = self.aliases.resolve(path);
        let file = self.layout.host_path(&path)?;
        let state = host::unrecorded(|| self.state(aspect, &path, &file))?;
        // Whether a directory exists does not change with the names in it.
        let has_time = aspect == Aspect::Names || !file.is_dir();
        let stable_since = file.ancestors().find_map(changed_at).filter(|_| has_time);
        let secret = || (aspect == Aspect::Contents).then(|| secret_hash(&file))?;
        Some(Observation {
            state,
            secret_hash: host::unrecorded(secret),
            stable_since,
            file: Some(file),
        })
    }
}

impl View {
    fn state(&self, aspect: Aspect, path: &str, file: &Path) -> Option<String> {
        let found = || self.files.find(&self.layout, path, &|_| false).ok();
        match aspect {
            Aspect::Contents => host::is_file(file).then(|| contents(file)),
            Aspect::Cache if host::is_file(file) => Some(contents(file)),
            Aspect::Names => self.names(path, file),
            Aspect::Entry | Aspect::Cache => Some(found().map_or(ABSENT.into(), describe)),
            Aspect::Time => match found()? {
                HostEntry::Real(_, it) => {
                    Some(self.times.as_ref()?.modified(path, &it)?.to_string())
                }
                HostEntry::Link(_) => None,
            },
            Aspect::Definition => None,
        }
    }

    /// Returns the names in a directory, joined by slashes.
    fn names(&self, path: &str, dir: &Path) -> Option<String> {
        let in_project = self
            .project
            .as_ref()
            .and_then(|it| project_listing(it, path));
        let names = in_project.or_else(|| Some(host::list(dir).ok()?.join("/")))?;
        let is_input =
            |name: &&str| !bytecode::is_cache(name) && !is_output(&dir.join(name), REPORT_DEPTH);
        Some(Vec::from_iter(names.split_terminator('/').filter(is_input)).join("/"))
    }
}

fn changed_at(path: &Path) -> Option<SystemTime> {
    let time = |it: fs::Metadata| {
        let seconds = it.ctime().try_into().ok()?;
        SystemTime::UNIX_EPOCH.checked_add(Duration::new(seconds, it.ctime_nsec() as u32))
    };
    let of_target = path.metadata().ok().filter(fs::Metadata::is_file);
    time(path.symlink_metadata().ok()?).max(of_target.and_then(time))
}

fn is_withheld(file: &Path) -> bool {
    // Most projects have no such files, and then need no links resolved.
    let real = || host::canonicalize(file).is_ok_and(|it| withheld::is_withheld(&it));
    withheld::is_withheld(file) || (!withheld::withheld_files().is_empty() && real())
}

fn secret_hash(file: &Path) -> Option<[u8; 32]> {
    is_withheld(file).then(|| Sha256::digest(host::read(file).unwrap_or_default()).into())
}

/// Returns the hash of a file. Of one with secrets, it returns only a byte, which reveals most
/// changes but not the value.
fn contents(file: &Path) -> String {
    // Markers and empty modules are common, and need not be opened.
    if host::metadata(file).is_ok_and(|it| it.size == 0) {
        return format!("sha256:{}", hex::encode(Sha256::digest([])));
    }
    match secret_hash(file) {
        Some(hash) => format!("checksum {:02x}", hash[0]),
        None => hash(file),
    }
}

fn describe(entry: HostEntry) -> String {
    match entry {
        HostEntry::Link(target) if target.starts_with('/') => {
            format!("link {}", hex::encode(&Sha256::digest(target)[..8]))
        }
        HostEntry::Link(target) => format!("link to {target}"),
        HostEntry::Real(file, it) if it.is_file() => describe_file(&file, it),
        HostEntry::Real(dir, _) if is_output(&dir, REPORT_DEPTH) => ABSENT.to_string(),
        HostEntry::Real(..) => "directory".to_string(),
    }
}

/// Describes only the permissions that programs can distinguish.
fn describe_file(file: &Path, Metadata { mode, size, .. }: Metadata) -> String {
    let qualities = [
        (mode & 0o077 == 0, "private "),
        (mode & 0o200 == 0, "read-only "),
        (mode & 0o100 != 0, "executable "),
    ];
    let qualities = String::from_iter(qualities.iter().filter(|it| it.0).map(|it| it.1));
    if is_withheld(file) {
        format!("{qualities}file")
    } else {
        format!("{qualities}file of {size} bytes")
    }
}

/// Returns whether `path` is one of Squall's reports, or a directory with nothing else. These appear
/// between the commands whose inputs are compared.
fn is_output(path: &Path, depth: usize) -> bool {
    if path.extension().is_some_and(|it| it == "xml") && path.is_file() {
        let mut start = Vec::new();
        _ = File::open(path).and_then(|file| file.take(256).read_to_end(&mut start));
        return String::from_utf8_lossy(&start).contains(JUNIT_ROOT);
    }
    let entries = fs::read_dir(path).into_iter().flatten().flatten();
    let entries = entries.filter(|it| !it.file_name().as_encoded_bytes().starts_with(b"."));
    let children: Vec<PathBuf> = entries.map(|it| it.path()).collect();
    let is_ours = |it: &PathBuf| REPORT_NAMES.iter().any(|name| it.ends_with(name));
    let has_results = path.join("runs").is_dir() || path.join("score").is_dir();
    let is_report = |it: &PathBuf| {
        (has_results && is_ours(it))
            || ((depth > 0 || it.is_file()) && is_output(it, depth.saturating_sub(1)))
    };
    !children.is_empty() && children.iter().all(is_report)
}
