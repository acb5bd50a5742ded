//! Finds a program that the user has built, and whose sources have been edited since.
//!
//! The build is unknown, so a source is a file of the project whose name occurs in the program.
//! That is a guess, so it makes a result unknown, and never a failure.

use super::{Inputs, checkout::SinceBuild};
use crate::{HostNeeds, file::SystemFile, nodes::programs::Overrides};
use memchr::memmem;
use squall_collections::{Collect, DynSort};
use squall_run::BuildInputs;
use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    fmt, fs,
    os::unix::fs::{FileExt, MetadataExt},
    path::{Path, PathBuf},
    time::SystemTime,
};
use walkdir::{DirEntry, WalkDir};

const SOURCES: [&str; 10] = [
    "c", "cc", "cpp", "cxx", "go", "java", "kt", "rs", "scala", "zig",
];

const HEADERS: [&str; 3] = ["h", "hh", "hpp"];

const JAVA_OUTPUTS: [&str; 2] = ["class", "jar"];

/// The most files of a project that are examined.
const FILES_MAX: usize = 50_000;

/// The size of the largest script that is searched for the names of programs.
const SCRIPT_MAX: u64 = 1 << 20;

/// A program that is older than one of its sources. It displays as that fact and its fix.
#[derive(Clone, Debug)]
pub struct StaleProgram {
    built: String,
    source: String,
    /// True if the system file, or a script that it names, refers to the program. Otherwise, it is
    /// only a program of the project that a script may start.
    pub is_referenced: bool,
}

impl fmt::Display for StaleProgram {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let StaleProgram { built, source, .. } = self;
        write!(
            f,
            "{source} is newer than {built}, so the result may describe old code. Build it again, \
             or `touch` it if it is up to date"
        )
    }
}

/// Returns a program in the project of `file` that is older than one of its sources, if there is one.
pub fn stale_program(file: &SystemFile, overrides: &Overrides) -> Option<StaleProgram> {
    let dir = file.dir.join(".").canonicalize().ok()?;
    // `squall test` has an exact list for what it builds.
    if BuildInputs::read(&dir)
        .ok()?
        .is_some_and(|it| !it.files.is_empty())
    {
        return None;
    }
    let base = file.test_project().unwrap_or(dir).canonicalize().ok()?;
    let root = base.ancestors().find(|it| it.join(".git").exists());
    let is_cmake_project = |dir: &&Path| dir.join("CMakeLists.txt").exists();
    let root = root.or(base.parent().filter(is_cmake_project));
    let inputs = Inputs::new(file.clone(), overrides);
    let executables = inputs.programs().iter().map(|program| &program.executable);
    let executables = executables
        .flat_map(|path| path.canonicalize())
        .collect_set();
    let current = std::env::current_dir().unwrap_or_default();
    let root = root.unwrap_or(&base);
    let files = Vec::from_iter(files_below(root).take(FILES_MAX));
    let mut programs = Programs::of(root, executables, &files);
    let mut unreferenced = programs.clone();
    if programs.is_guess {
        let references = References::of(file, overrides);
        programs
            .paths
            .retain(|program| references.contains(program));
    }
    unreferenced
        .paths
        .retain(|program| !programs.paths.contains(program));
    let referenced = find_stale(root, &programs, &files);
    let is_referenced = referenced.is_some();
    let found = referenced.or_else(|| find_stale(root, &unreferenced, &files))?;
    let [built, source] = found.map(|path| {
        let path = path.strip_prefix(&current).unwrap_or(&path);
        squall_input::escape(&path.to_string_lossy()).to_string()
    });
    Some(StaleProgram {
        built,
        source,
        is_referenced,
    })
}

/// The built files of a project that a system may run.
#[derive(Clone)]
struct Programs {
    paths: BTreeSet<PathBuf>,
    /// True if the system starts none of them directly.
    is_guess: bool,
}

impl Programs {
    /// Returns the programs in `paths` below `root`, or else all programs among `files`, since a script or a
    /// runner may start any. With Java, it adds the classes and archives.
    fn of(root: &Path, mut paths: BTreeSet<PathBuf>, files: &[PathBuf]) -> Programs {
        let runs_java = paths.iter().any(|path| path.ends_with("java"));
        paths.retain(|path| path.starts_with(root) && is_executable_binary(path));
        let is_guess = paths.is_empty();
        let may_run = |file: &&PathBuf| {
            (runs_java && JAVA_OUTPUTS.contains(&extension(file)))
                || (is_guess && is_executable_binary(file))
        };
        paths.extend(files.iter().filter(may_run).cloned());
        Programs { paths, is_guess }
    }
}

/// The files that a system file names, and the text of those that may be scripts.
struct References {
    files: BTreeSet<PathBuf>,
    scripts: Vec<Vec<u8>>,
}

impl References {
    fn of(file: &SystemFile, overrides: &Overrides) -> References {
        let named = HostNeeds::of(file, overrides).files.into_iter();
        let files = named.flat_map(|path| path.canonicalize()).collect_set();
        let is_script = |path: &&PathBuf| {
            let is_small = |found: fs::Metadata| found.is_file() && found.len() <= SCRIPT_MAX;
            path.metadata().is_ok_and(is_small) && !is_executable_binary(path)
        };
        let scripts = files.iter().filter(is_script).flat_map(fs::read).collect();
        References { files, scripts }
    }

    /// Returns true if `program` is one of the files, or its name is a word in a script. Java finds its
    /// classes by itself, so those always count.
    fn contains(&self, program: &Path) -> bool {
        let name = program.file_name().unwrap_or_default().as_encoded_bytes();
        let has_name = |script: &Vec<u8>| {
            script
                .split(|byte| !is_in_name(byte))
                .any(|word| word == name)
        };
        self.files.contains(program)
            || JAVA_OUTPUTS.contains(&extension(program))
            || self.scripts.iter().any(has_name)
    }
}

fn is_in_name(byte: &u8) -> bool {
    byte.is_ascii_alphanumeric() || !byte.is_ascii() || b"_-.".contains(byte)
}

/// Returns one of `programs` or of their libraries, and a source among `files` that was edited later.
fn find_stale(root: &Path, programs: &Programs, files: &[PathBuf]) -> Option<[PathBuf; 2]> {
    let programs = &programs.paths;
    let having = |extensions: &[&str]| {
        let all = files
            .iter()
            .filter(|it| extensions.contains(&extension(it)));
        Vec::from_iter(all.map(PathBuf::as_path))
    };
    let libraries = having(&["so"]);
    let mut built = Vec::from_iter(programs.iter().map(PathBuf::as_path));
    let native = programs
        .iter()
        .filter(|program| !JAVA_OUTPUTS.contains(&extension(program)));
    built.extend(native.flat_map(|program| named_in(program, &libraries)));
    let sources = Vec::from_iter(having(&SOURCES).into_iter().map(|it| (it, modified(it))));
    // Java projects keep the archives of their earlier versions.
    let is_replaced = |output: &Path, source: &Path| {
        let mut archives = built.iter().filter(|it| extension(it) == "jar");
        extension(output) == "jar"
            && archives
                .any(|it| modified(it) >= modified(source) && !named_in(it, &[source]).is_empty())
    };
    // Only debug information names headers, so any counts that is included and newer than the last build.
    let stale_by_header = || {
        let output = *built.iter().max_by_key(|it| modified(it))?;
        let newer = having(&HEADERS).into_iter();
        let newer = Vec::from_iter(newer.filter(|it| modified(it) > modified(output)));
        if newer.is_empty() || named_in(output, &having(&SOURCES)).is_empty() {
            return None;
        }
        let mut code = having(&SOURCES).into_iter().chain(having(&HEADERS));
        let edited = Vec::from_iter(edited_since(root, output, newer));
        let header = code.find_map(|it| included_by(it, &edited))?;
        Some([output, header].map(PathBuf::from))
    };
    let stale = built.iter().find_map(|&output| {
        let time = Some(modified(output)?);
        let newer = Vec::from_iter(sources.iter().filter(|it| it.1 > time).map(|it| it.0));
        // Cargo lists the sources of a program beside it.
        let list = fs::read_to_string(output.with_extension("d")).ok();
        let mut own = match list.filter(|it| it.contains(&*root.to_string_lossy())) {
            Some(list) => {
                let is_listed =
                    |source: &&Path| list.contains(&source.to_string_lossy().replace(' ', "\\ "));
                newer.into_iter().filter(is_listed).collect()
            }
            None => {
                let mut named = named_in(output, &newer);
                named.retain(|source| is_likeliest(output, source, files));
                named
            }
        };
        own.retain(|source| !is_replaced(output, source));
        own.dyn_sort_by_key(|source| Reverse(modified(source)));
        let source = edited_since(root, output, own).next()?;
        Some([output, source].map(PathBuf::from))
    });
    stale.or_else(stale_by_header)
}

/// Returns whether no other of the `files` with the name of `source` fits `output` better. A file fits if
/// the program also names its directory, or else by its distance.
fn is_likeliest(output: &Path, source: &Path, files: &[PathBuf]) -> bool {
    let is_namesake = |file: &&PathBuf| file.file_name() == source.file_name() && *file != source;
    let others = Vec::from_iter(files.iter().filter(is_namesake));
    if others.is_empty() {
        return true;
    }
    let bytes = fs::read(output).unwrap_or_default();
    let fit = |file: &Path| {
        let depth = file.iter().count();
        let ending = PathBuf::from_iter(file.iter().skip(depth.saturating_sub(2)));
        let is_named = memmem::find(&bytes, ending.as_os_str().as_encoded_bytes()).is_some();
        let shared = file
            .iter()
            .zip(output)
            .take_while(|(own, other)| own == other);
        (is_named, shared.count(), Reverse(depth))
    };
    others.into_iter().all(|other| fit(other) <= fit(source))
}

/// Returns those of the `sources`, which are newer than `output`, whose time does not come from git alone.
fn edited_since<'f>(
    root: &Path,
    output: &Path,
    sources: Vec<&'f Path>,
) -> impl Iterator<Item = &'f Path> {
    let built = modified(output).filter(|_| !sources.is_empty());
    let history = built.and_then(|time| SinceBuild::read(root, output, time));
    let is_rewritten = move |source: &Path| {
        history
            .as_ref()
            .is_some_and(|git| git.has_only_rewritten(source))
    };
    sources
        .into_iter()
        .filter(move |source| !is_rewritten(source))
}

fn is_executable_binary(path: &Path) -> bool {
    let mut magic = [0; 4];
    path.metadata()
        .is_ok_and(|it| it.is_file() && it.len() > 0 && it.mode() & 0o100 != 0)
        && fs::File::open(path).is_ok_and(|it| it.read_exact_at(&mut magic, 0).is_ok())
        && magic == *b"\x7fELF"
}

/// Returns one of the `headers` whose name ends an `#include` of the file `source`.
fn included_by<'f>(source: &Path, headers: &[&'f Path]) -> Option<&'f Path> {
    let text = fs::read(source).ok()?;
    let has = |name: &str| memmem::find(&text, name.as_bytes()).is_some();
    headers.iter().copied().find(|it| {
        let name = it.file_name().unwrap_or_default().to_string_lossy();
        has(&format!("{name}\"")) || has(&format!("{name}>"))
    })
}

/// Returns those `files` whose names occur in `output`, unless it has them only in other directories.
fn named_in<'f>(output: &Path, files: &[&'f Path]) -> Vec<&'f Path> {
    let Some(Ok(bytes)) = (!files.is_empty()).then(|| fs::read(output)) else {
        return Vec::new();
    };
    // Only the names of an archive's members are not compressed.
    let is_archive = extension(output) == "jar";
    let kind = |file: &'f Path| if is_archive { "class" } else { extension(file) };
    let mut names = BTreeMap::<_, BTreeSet<_>>::new();
    for kind in files.iter().map(|it| kind(it)).collect_set() {
        for end in memmem::find_iter(&bytes, &format!(".{kind}")) {
            // Rust's strings and the names in an archive have no terminator.
            let next = bytes.get(end + 1 + kind.len());
            if !is_archive && kind != "rs" && next.is_some_and(u8::is_ascii_alphanumeric) {
                continue;
            }
            let mut words = bytes[..end].rsplit(|byte| !is_in_name(byte));
            let stem = words.next().unwrap_or_default();
            let has_dir = bytes[..end - stem.len()].ends_with(b"/");
            // Cargo names a source with its directory. Go has type names such as `tls.rsaKey`.
            if kind == "rs" && !has_dir {
                continue;
            }
            let dirs = names.entry((Some(stem), kind)).or_default();
            dirs.insert(words.next().filter(|_| has_dir));
        }
    }
    let stem = |file: &'f Path| file.file_stem().map(|it| it.as_encoded_bytes());
    let is_named = |file: &&'f Path| {
        let Some((dirs, dir)) = names.get(&(stem(file), kind(file))).zip(file.parent()) else {
            return false;
        };
        if let Some(module) = go_module(file) {
            // A Go program lists its modules, and has the full path of a file that was built alone.
            let has = |text: &[u8]| memmem::find(&bytes, text).is_some();
            return has(format!("\t{module}\t").as_bytes())
                || has(file.as_os_str().as_encoded_bytes());
        }
        // The top of a project may have had another name during the build.
        let is_top = output.starts_with(dir);
        let own = dir.file_name().map(|name| name.as_encoded_bytes());
        let fits =
            |named: &Option<&[u8]>| matches!(named, None | Some(b"." | b"..")) || *named == own;
        is_top || extension(file) == "so" || dirs.iter().any(fits)
    };
    files.iter().copied().filter(is_named).collect()
}

/// Returns the name of the module of `file`, if that is a Go source in one.
fn go_module(file: &Path) -> Option<String> {
    let mut dirs = file.ancestors().filter(|_| extension(file) == "go");
    let text = dirs.find_map(|dir| fs::read_to_string(dir.join("go.mod")).ok())?;
    let line = text.lines().find_map(|line| line.strip_prefix("module"))?;
    Some(
        line.split_whitespace()
            .next()?
            .trim_matches('"')
            .to_string(),
    )
}

/// Returns the files below `root`, apart from hidden ones, caches, installed packages and saved runs.
pub(super) fn files_below(root: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    let is_foreign = |entry: &DirEntry| {
        let path = entry.path();
        let is_known = ["node_modules", "site-packages", "reports/runs"]
            .iter()
            .any(|it| path.ends_with(it));
        entry.file_name().as_encoded_bytes().starts_with(b".")
            || entry.file_type().is_dir() && (is_known || path.join("CACHEDIR.TAG").exists())
    };
    let entries = WalkDir::new(root).min_depth(1).into_iter();
    let entries = entries.filter_entry(move |it| !is_foreign(it)).flatten();
    entries
        .filter(|it| !it.file_type().is_dir())
        .map(DirEntry::into_path)
}

pub(super) fn extension(path: &Path) -> &str {
    path.extension().and_then(|it| it.to_str()).unwrap_or("")
}

pub(super) fn modified(path: &Path) -> Option<SystemTime> {
    path.metadata().ok()?.modified().ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::PermissionsExt;

    #[test]
    fn a_name_in_another_directory_is_not_a_source() {
        let dir = tempfile::tempdir().unwrap();
        let at = |name: &str| dir.path().join(name);
        fs::write(
            at("etcd"),
            "\0/src/raft/node.go\0crypto/tls.rsaKey\0*tls.rsaKey",
        )
        .unwrap();
        let files = ["raft/node.go", "tests/node.go", "tests/tls.rs"].map(at);
        let files = files.each_ref().map(PathBuf::as_path);
        assert_eq!(named_in(&at("etcd"), &files), files[..1]);

        fs::write(at("go.mod"), "module x.org/app\n").unwrap();
        assert!(named_in(&at("etcd"), &files).is_empty());
        fs::write(at("app"), "mod\tx.org/app\t(devel)\0/app/raft/node.go").unwrap();
        assert!(named_in(&at("app"), &files).contains(&files[0]));
    }

    #[test]
    fn of_several_sources_with_one_name_the_named_or_the_nearest_counts() {
        let dir = tempfile::tempdir().unwrap();
        let files = ["kv.c", "examples/kv.c"].map(|name| dir.path().join(name));
        let program = dir.path().join("kv");
        for (contents, expected) in [("kv.c", [true, false]), ("examples/kv.c", [false, true])] {
            fs::write(&program, contents).unwrap();
            let found = files
                .each_ref()
                .map(|file| is_likeliest(&program, file, &files));
            assert_eq!(found, expected);
        }
    }

    #[test]
    fn only_an_edit_of_a_programs_own_source_makes_it_stale() {
        for (program, edited, stale) in [
            ("server", "store.c", Some("server")),
            ("server", "tore.c", None),
            ("server", "client.c", None),
            ("server", "log.cc", Some("liblog.so")),
            ("server", "App.java", None),
            ("/usr/bin/java", "App.java", Some("App.class")),
            ("/usr/bin/java", "Lib.java", Some("lib.jar")),
            ("/usr/bin/sh", "store.c", Some("server")),
            ("client", "any.h", Some("client")),
            ("client", "unused.h", None),
            ("crate", "any.h", None),
            ("crate", "wal.rs", Some("crate")),
            ("crate", "main.rs", None),
        ] {
            let dir = tempfile::tempdir().unwrap();
            let at = |name: &str| dir.path().join(name);
            let list = format!("crate: {}", at("wal.rs").display());
            for (name, text) in [
                ("server", "\0src/store.c\0client.conf\0liblog.so.1"),
                ("client", "\0client.c\0"),
                ("liblog.so", "\0log.cc\0"),
                ("App.class", "\x08App.java"),
                ("lib.jar", "\0org/Lib.classPK"),
                ("crate", "other/main.rs"),
                ("crate.d", &list),
                ("client.c", "#include \"lib/any.h\""),
                (edited, ""),
            ] {
                fs::write(at(name), format!("\x7fELF {text}")).unwrap();
                let mode = if name.contains('.') { 0o644 } else { 0o755 };
                fs::set_permissions(at(name), fs::Permissions::from_mode(mode)).unwrap();
                let file = fs::File::open(at(name)).unwrap();
                file.set_modified(SystemTime::UNIX_EPOCH).unwrap();
            }
            let files = Vec::from_iter(files_below(dir.path()));
            let programs = Programs::of(dir.path(), [at(program)].into(), &files);
            assert_eq!(find_stale(dir.path(), &programs, &files), None);
            fs::write(at(edited), "new").unwrap();
            let found = find_stale(dir.path(), &programs, &files);
            assert_eq!(found, stale.map(|it| [at(it), at(edited)]), "{edited}");
        }
    }
}
