//! Finds a program that the user has built, and whose sources have been edited since.
//!
//! Only facts stop a command: a file is on the [exact list](sources) of the program's sources, and
//! its contents differ from those at the build. Those are known if the compiler recorded a hash, or if
//! an earlier command [saw](AsBuilt) the source while it was not newer than the program. A newer
//! modification time alone may come from `touch` or git, so it gives only a warning. So does a build
//! that the user has chosen, with `touch` or on the command line.

use super::{Inputs, as_built::AsBuilt, sources};
use crate::{
    HostNeeds,
    file::SystemFile,
    nodes::programs::{Overrides, node_programs},
};
use md5::{Digest, Md5};
use squall_collections::Collect;
use squall_run::BuildInputs;
use squall_supervisor::{host, loaded_files};
use std::{
    collections::BTreeSet,
    fmt, fs,
    path::{Path, PathBuf},
    time::SystemTime,
};

/// A program that may lack an edit to one of its sources. It displays as that fact and its fix.
#[derive(Clone, Debug)]
pub struct StaleProgram {
    built: String,
    source: String,
    /// True if the contents of the source have changed since the build, and the user has not asked
    /// for this very build.
    pub is_certain: bool,
}

impl StaleProgram {
    fn new(built: &Path, source: &Path, is_certain: bool) -> StaleProgram {
        let current = std::env::current_dir().unwrap_or_default();
        let name = |path: &Path| {
            let path = path.strip_prefix(&current).unwrap_or(path);
            squall_input::escape(&path.to_string_lossy()).to_string()
        };
        StaleProgram {
            built: name(built),
            source: name(source),
            is_certain,
        }
    }
}

impl fmt::Display for StaleProgram {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let StaleProgram { built, source, .. } = self;
        if self.is_certain {
            write!(
                f,
                "{source} has changed since {built} was built, so the result would describe old \
                 code. Build {built} again, or `touch` it to test it as it is"
            )
        } else {
            write!(
                f,
                "{built} may lack an edit to {source}, and is tested as it is. To include an edit, \
                 build it again"
            )
        }
    }
}

/// Returns a program in the project of `file` that may lack an edit, if there is one. It prefers one
/// for which that is certain.
pub fn stale_program(file: &SystemFile, overrides: &Overrides) -> Option<StaleProgram> {
    let dir = file.dir.join(".").canonicalize().ok()?;
    // `squall test` has its own record of what it builds.
    let has_record = BuildInputs::read(&dir)
        .ok()?
        .is_some_and(|it| !it.files.is_empty());
    if has_record || host::Image::replaces_host() {
        return None;
    }
    let base = file.test_project().unwrap_or(dir).canonicalize().ok()?;
    let root = base.ancestors().find(|it| it.join(".git").exists());
    let is_cmake_project = |dir: &&Path| dir.join("CMakeLists.txt").exists();
    let root = root.or(base.parent().filter(is_cmake_project));
    let root = root.unwrap_or(&base);
    let all = programs(file, overrides).into_iter();
    let own = all.filter(|program| program.starts_with(root) && program.is_file());
    let stale = own.filter_map(|program| {
        let mut stale = compare(&program, root)?;
        // Another build than the system file's is often old on purpose, as to confirm a fix.
        stale.is_certain =
            stale.is_certain && programs(file, &Overrides::default()).contains(&program);
        Some(stale)
    });
    stale.min_by_key(|stale| !stale.is_certain)
}

/// Returns the canonical paths of the system's programs, of their libraries, and of the other files
/// that it names. The earlier version of an upgrade is old on purpose, so it is left out.
fn programs(file: &SystemFile, overrides: &Overrides) -> BTreeSet<PathBuf> {
    let roles = node_programs(file, &file.document.kinds(), overrides).unwrap_or_default();
    let earlier = roles.iter().filter_map(|role| {
        let first = &role.first.main.program.executable;
        let second = &role.upgrade.as_ref()?.main.program.executable;
        let older = [first, second].into_iter().min_by_key(|it| modified(it));
        older.filter(|_| first != second)?.canonicalize().ok()
    });
    let earlier = earlier.collect_set();
    let current = |path: &Path| path.canonicalize().ok().filter(|it| !earlier.contains(it));
    let inputs = Inputs::new(file.clone(), overrides);
    let started = inputs.programs().iter();
    let started = started.filter(|program| current(&program.executable).is_some());
    let named = HostNeeds::of(file, overrides).files.into_iter();
    let all = started.flat_map(loaded_files).chain(named);
    all.filter_map(|path| current(&path)).collect_set()
}

/// Compares the sources of `program` with their contents at its build, and remembers those that it learns.
fn compare(program: &Path, root: &Path) -> Option<StaleProgram> {
    let sources = sources::of(program, root);
    if sources.is_empty() {
        return None;
    }
    let built_at = modified(program)?;
    let mut as_built = AsBuilt::load(program, built_at);
    let known_before = as_built.sources.len();
    let (mut changed, mut doubtful) = (None, None);
    for (source, recorded) in &sources {
        let Ok(bytes) = fs::read(source) else {
            continue;
        };
        let hash: [u8; 16] = Md5::digest(bytes).into();
        let present = hex::encode(hash);
        // GNU's assembler stores a hash in reverse order.
        let is_as_recorded = recorded.map(|md5| md5 == hash || md5.iter().rev().eq(&hash));
        let is_as_remembered = as_built.sources.get(source).map(|then| *then == present);
        let is_newer = modified(source) > Some(built_at);
        match (is_as_remembered, is_as_recorded, is_newer) {
            (Some(true), _, _) | (_, Some(true), _) => {}
            (Some(false), _, _) | (None, Some(false), true) => changed = changed.or(Some(source)),
            (None, Some(false), false) | (None, None, true) => doubtful = doubtful.or(Some(source)),
            (None, None, false) => _ = as_built.sources.insert(source.clone(), present),
        }
    }
    if as_built.sources.len() > known_before {
        as_built.save();
    }
    let source = changed.or(doubtful)?;
    Some(StaleProgram::new(program, source, changed.is_some()))
}

fn modified(path: &Path) -> Option<SystemTime> {
    path.metadata().ok()?.modified().ok()
}
