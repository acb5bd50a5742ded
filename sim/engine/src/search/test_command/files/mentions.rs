//! Finds the names of variables in a project's code.

use memchr::memmem;
use squall_collections::Collect;
use std::{collections::BTreeSet, fs, path::Path};
use walkdir::{DirEntry, WalkDir};

/// The extensions of the files that are searched, besides makefiles.
const EXTENSIONS: &str = "bash bats c cc cjs cmake cpp cs cxx go h hpp java js kt lua mjs mk php pl py rb rs scala sh ts zig";

/// The files that mark a directory of installed or generated code.
const FOREIGN_MARKERS: [&str; 3] = ["CACHEDIR.TAG", "conda-meta", "pyvenv.cfg"];

/// The most directory entries that are visited, and the size in bytes of the largest source file.
const ENTRIES_MAX: usize = 20_000;
const SOURCE_MAX: u64 = 1 << 20;

/// Returns whether `code` has `name` as in `"NAME"`, `$NAME`, `$(NAME)` or `env.NAME`.
pub(super) fn is_in_code(name: &str, code: &[u8]) -> bool {
    memmem::find_iter(code, name).any(|at| {
        let before = &code[..at];
        let after = code.get(at + name.len());
        let starts = ["\"", "'", "`", "$", "${", "$(", "ENV{", "env.", "def "];
        starts
            .iter()
            .any(|start| before.ends_with(start.as_bytes()))
            && after.is_none_or(|byte| !byte.is_ascii_alphanumeric() && *byte != b'_')
    })
}

/// Returns those of `names` that the source files below `dir` have.
pub(super) fn in_sources(names: &[&String], dir: &Path) -> BTreeSet<String> {
    let entries = WalkDir::new(dir).sort_by_file_name().into_iter();
    let entries = entries.filter_entry(|entry| entry.depth() == 0 || !is_foreign(entry));
    let mut found = BTreeSet::new();
    for entry in entries.take(ENTRIES_MAX).flatten().filter(is_source) {
        let code = fs::read(entry.path()).unwrap_or_default();
        found.extend(
            names
                .iter()
                .copied()
                .filter(|name| is_in_code(name, &code))
                .cloned(),
        );
    }
    found
}

/// Returns those of `names` that a program has, which includes the libraries that it was built from.
/// Its strings have no delimiters, so only names of several words count.
pub(super) fn in_program(names: &[&String], path: &Path) -> BTreeSet<String> {
    let bytes = path
        .is_file()
        .then(|| fs::read(path).ok())
        .flatten()
        .unwrap_or_default();
    let has = |name: &&String| {
        if bytes.starts_with(b"#!") {
            is_in_code(name, &bytes)
        } else {
            name.contains('_') && memmem::find(&bytes, name.as_bytes()).is_some()
        }
    };
    names.iter().copied().filter(has).cloned().collect_set()
}

fn is_foreign(entry: &DirEntry) -> bool {
    let name = entry.file_name().to_string_lossy();
    entry.file_type().is_dir()
        && (name.starts_with('.')
            || ["node_modules", "reports", "vendor"].contains(&&*name)
            || FOREIGN_MARKERS
                .iter()
                .any(|marker| entry.path().join(marker).exists()))
}

fn is_source(entry: &DirEntry) -> bool {
    let name = entry.file_name().to_string_lossy();
    let extension = name.rsplit_once('.').map(|(_, extension)| extension);
    (name.ends_with("akefile") || EXTENSIONS.split(' ').any(|known| Some(known) == extension))
        && entry
            .metadata()
            .is_ok_and(|metadata| metadata.is_file() && metadata.len() <= SOURCE_MAX)
}
