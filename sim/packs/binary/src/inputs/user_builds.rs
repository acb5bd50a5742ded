//! Warns about a program that the user has built, and whose sources have been edited since.
//!
//! The build is unknown, so a source is a file of the project whose name occurs in the program.
//! That is a guess, so it stops no command but `verify`, which has a flag to overrule it.

use super::Inputs;
use crate::{file::SystemFile, nodes::programs::Overrides};
use memchr::memmem;
use squall_collections::Collect;
use squall_run::BuildInputs;
use std::{
    collections::BTreeSet,
    fs,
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

/// Returns a warning if a program in the project of `file` is older than one of its sources.
pub fn stale_program_warning(file: &SystemFile, overrides: &Overrides) -> Option<String> {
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
    let programs = inputs.programs().iter().map(|it| &it.executable);
    let programs = programs.flat_map(|it| it.canonicalize()).collect_set();
    let current = std::env::current_dir().unwrap_or_default();
    let [built, source] = find_stale(root.unwrap_or(&base), programs)?.map(|path| {
        let path = path.strip_prefix(&current).unwrap_or(&path);
        squall_input::escape(&path.to_string_lossy()).to_string()
    });
    Some(format!(
        "{source} is newer than {built}, so the result may describe old code. Build it again"
    ))
}

/// Returns a built file below `root` that `programs` may run, and a newer source of it.
fn find_stale(root: &Path, mut programs: BTreeSet<PathBuf>) -> Option<[PathBuf; 2]> {
    let runs_java = programs.iter().any(|it| it.ends_with("java"));
    let files = Vec::from_iter(files_below(root).take(FILES_MAX));
    programs.retain(|it| it.starts_with(root) && is_executable_binary(it));
    if programs.is_empty() {
        // A script or a runner may start any program of the project.
        programs.extend(files.iter().filter(|it| is_executable_binary(it)).cloned());
    }
    let having = |extensions: &[&str]| {
        let all = files
            .iter()
            .filter(|it| extensions.contains(&extension(it)));
        Vec::from_iter(all.map(PathBuf::as_path))
    };
    let libraries = having(&["so"]);
    let mut built = Vec::from_iter(programs.iter().map(PathBuf::as_path));
    built.extend(programs.iter().flat_map(|it| named_in(it, &libraries)));
    built.extend(having(&JAVA_OUTPUTS).into_iter().filter(|_| runs_java));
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
        let header = code.find_map(|it| included_by(it, &newer))?;
        Some([output, header].map(PathBuf::from))
    };
    let stale = built.iter().find_map(|&output| {
        let time = Some(modified(output)?);
        let newer = Vec::from_iter(sources.iter().filter(|it| it.1 > time).map(|it| it.0));
        // Cargo lists the sources of a program beside it.
        let list = fs::read_to_string(output.with_extension("d")).ok();
        let source = match list.filter(|it| it.contains(&*root.to_string_lossy())) {
            Some(list) => (newer.into_iter())
                .find(|it| list.contains(&it.to_string_lossy().replace(' ', "\\ "))),
            None => (named_in(output, &newer).into_iter())
                .max_by_key(|it| modified(it))
                .filter(|it| !is_replaced(output, it)),
        };
        Some([output, source?].map(PathBuf::from))
    });
    stale.or_else(stale_by_header)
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

/// Returns those `files` whose names occur in `output`.
fn named_in<'f>(output: &Path, files: &[&'f Path]) -> Vec<&'f Path> {
    let Some(Ok(bytes)) = (!files.is_empty()).then(|| fs::read(output)) else {
        return Vec::new();
    };
    // Only the names of an archive's members are not compressed.
    let is_archive = extension(output) == "jar";
    let kind = |file: &'f Path| if is_archive { "class" } else { extension(file) };
    let is_in_name =
        |byte: &u8| byte.is_ascii_alphanumeric() || !byte.is_ascii() || b"_-.".contains(byte);
    let mut names = BTreeSet::new();
    for kind in files.iter().map(|it| kind(it)).collect_set() {
        for end in memmem::find_iter(&bytes, &format!(".{kind}")) {
            // Rust's strings and the names in an archive have no terminator.
            let next = bytes.get(end + 1 + kind.len());
            if !is_archive && kind != "rs" && next.is_some_and(u8::is_ascii_alphanumeric) {
                continue;
            }
            let stem = bytes[..end].rsplit(|it| !is_in_name(it)).next();
            names.insert((stem, kind));
        }
    }
    let stem = |file: &'f Path| file.file_stem().map(|it| it.as_encoded_bytes());
    let all = files.iter().copied();
    all.filter(|it| names.contains(&(stem(it), kind(it))))
        .collect()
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
                ("server", "\0src/store.c\0client.conf\0liblog.so.1\0"),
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
            assert_eq!(find_stale(dir.path(), [at(program)].into()), None);
            fs::write(at(edited), "new").unwrap();
            let found = find_stale(dir.path(), [at(program)].into());
            assert_eq!(found, stale.map(|it| [at(it), at(edited)]), "{edited}");
        }
    }
}
