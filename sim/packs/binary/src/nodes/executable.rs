//! Finds and checks the executables that a system file names.

use memchr::memmem;
use squall_supervisor::host;
use std::{
    ffi::OsStr,
    fs::File,
    io::Read,
    os::unix::fs::FileExt,
    path::{Path, PathBuf},
};

/// The length of the longest `#!` line that Linux reads.
const HEADER_LEN: u64 = 256;

/// The version managers whose shims can be resolved without running them, each with the variable
/// and the file that select a version.
const VERSION_MANAGERS: [(&str, &str, &str); 3] = [
    ("pyenv", "PYENV_VERSION", ".python-version"),
    ("rbenv", "RBENV_VERSION", ".ruby-version"),
    ("nodenv", "NODENV_VERSION", ".node-version"),
];

/// An ELF executable or a script.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Executable {
    /// The absolute path. Its last component may be a link, because some programs behave according
    /// to their name.
    pub(crate) path: PathBuf,
    /// The path with all links resolved.
    pub(crate) real: PathBuf,
    /// For a script, the text after `#!`.
    pub(crate) interpreter: Option<String>,
}

/// Finds the executable `name`. A name without a `/` is searched for in `search_path`, and any
/// other is relative to `dir`. An error describes the problem.
pub(crate) fn find(name: &Path, dir: &Path, search_path: &OsStr) -> Result<Executable, String> {
    if name.as_os_str().as_encoded_bytes().contains(&b'/') {
        let path = dir.join(name);
        return inspect(&resolve_shim(&path, dir)?.unwrap_or(path));
    }
    let candidates = std::env::split_paths(search_path).map(|dir| expand_home(dir).join(name));
    for path in candidates.filter(|path| path != name && is_executable(path)) {
        match resolve_shim(&path, dir)? {
            None => return inspect(&path),
            Some(selected) if is_executable(&selected) => return inspect(&selected),
            // The version manager falls back on the rest of the search path too.
            Some(_) => {}
        }
    }
    let hint = if host::is_file(&dir.join(name)) {
        format!(" (for the file of that name, write `./{}`)", name.display())
    } else {
        String::new()
    };
    Err(format!("`{}` is not in PATH{hint}", name.display()))
}

/// Returns whether `go test` has built the executable `file`, which is at `path`.
pub(crate) fn is_go_test(path: &Path, file: &File) -> bool {
    const BUILD_NOTE: &[u8] = b"\x04\0\0\0Go\0\0";
    const MAIN_FUNCTION: &[u8] = b"\0testing.(*M).Run\0";
    let len = file.metadata().map_or(0, |it| it.len());
    let has = |text: &[u8], limit: u64| {
        let mut bytes = vec![0; len.min(limit) as usize];
        file.read_exact_at(&mut bytes, 0).is_ok() && memmem::find(&bytes, text).is_some()
    };
    let may_be_go = path.extension().is_some_and(|it| it == "test") || has(BUILD_NOTE, 4096);
    may_be_go && has(MAIN_FUNCTION, len)
}

/// Replaces a leading `~`, as shells do in `PATH`.
fn expand_home(dir: PathBuf) -> PathBuf {
    let rest = dir.strip_prefix("~").ok();
    let expanded = rest.and_then(|rest| Some(Path::new(&host::variable("HOME")?).join(rest)));
    expanded.unwrap_or(dir)
}

fn inspect(path: &Path) -> Result<Executable, String> {
    let unreadable = |error| format!("cannot read {}: {error}", path.display());
    let real = host::canonicalize(path).map_err(unreadable)?;
    if !is_executable(&real) {
        return Err(format!("{} is not an executable file", path.display()));
    }
    let mut header = Vec::new();
    let read = host::open(&real).and_then(|file| file.take(HEADER_LEN).read_to_end(&mut header));
    read.map_err(unreadable)?;
    let interpreter = header.strip_prefix(b"#!").map(|rest| {
        let text = String::from_utf8_lossy(rest);
        text.lines().next().unwrap_or_default().trim().to_string()
    });
    if interpreter.is_none() && !header.starts_with(b"\x7fELF") {
        return Err(format!(
            "{} is neither an ELF executable nor a script that starts with `#!`",
            path.display()
        ));
    }
    let absolute = host::absolute(path).map_err(unreadable)?;
    let dir = host::canonicalize(absolute.parent().unwrap_or(&absolute));
    Ok(Executable {
        path: dir
            .map_err(unreadable)?
            .join(absolute.file_name().unwrap_or_default()),
        real,
        interpreter,
    })
}

/// If `path` is the shim of a version manager, returns the path of the program in the version that
/// is selected for `dir`. That path does not exist if the system's version is selected.
///
/// A shim cannot run in a simulation, where its version manager's files are missing.
fn resolve_shim(path: &Path, dir: &Path) -> Result<Option<PathBuf>, String> {
    let shims = path.parent().filter(|parent| parent.ends_with("shims"));
    let (Some(root), Some(name)) = (shims.and_then(Path::parent), path.file_name()) else {
        return Ok(None);
    };
    let root_name = root.file_name().unwrap_or_default().to_string_lossy();
    let manager = root_name.trim_start_matches('.');
    let Some((_, variable, file)) = VERSION_MANAGERS.iter().find(|(name, ..)| *name == manager)
    else {
        return Err(format!(
            "{} is the shim of a version manager, which cannot run in a simulation (find the real \
             program with a command such as `asdf which {}`)",
            path.display(),
            name.display()
        ));
    };
    let dir = host::canonicalize(&dir.join(".")).unwrap_or_default();
    let files = dir.ancestors().map(|dir| dir.join(file));
    let mut files = files.chain([root.join("version")]);
    let selected = host::variable(variable).and_then(|value| value.into_string().ok());
    let selected = selected.or_else(|| files.find_map(|file| host::read_to_string(&file).ok()));
    let selected = selected.unwrap_or_default();
    let installed = root.join("versions");
    let program = |version: &str| latest(&installed, version).join("bin").join(name);
    let mut programs = selected.split([':', ' ', '\n', '\r']).map(program);
    let found = programs.find(|program| is_executable(program));
    Ok(Some(found.unwrap_or_else(|| program("system"))))
}

/// Returns the directory of `version` in `installed`. A prefix such as `3.12` selects its latest
/// release.
fn latest(installed: &Path, version: &str) -> PathBuf {
    let names = host::list(installed).into_iter().flatten();
    let releases = names.filter_map(|name| {
        let numbers = name.strip_prefix(version)?.strip_prefix('.')?.split('.');
        let numbers: Vec<u32> = numbers.map(|n| n.parse().ok()).collect::<Option<_>>()?;
        Some((numbers, installed.join(name)))
    });
    let exact = installed.join(version);
    let release = releases.max().filter(|_| !host::exists(&exact));
    release.map_or(exact, |(_, path)| path)
}

fn is_executable(path: &Path) -> bool {
    host::metadata(path).is_ok_and(|meta| meta.is_file() && meta.mode & 0o111 != 0)
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use std::{fs, os::unix::fs::PermissionsExt};

    /// Creates the files in a temporary directory. Those not named `data` are executable.
    pub(crate) fn tree(files: &[(&str, &str)]) -> (tempfile::TempDir, PathBuf) {
        let temporary = tempfile::tempdir().unwrap();
        let dir = temporary.path().canonicalize().unwrap();
        for (name, contents) in files {
            let (path, mode) = (dir.join(name), if *name == "data" { 0o644 } else { 0o755 });
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(&path, contents).unwrap();
            fs::set_permissions(path, fs::Permissions::from_mode(mode)).unwrap();
        }
        (temporary, dir)
    }

    #[test]
    fn finds_executables_and_scripts() {
        let (_guard, dir) = tree(&[
            ("server", "\x7fELF"),
            ("script", "#! /bin/sh -e\r\nexit"),
            ("text", "exit"),
            ("data", "\x7fELF"),
            (".asdf/shims/node", "#!/bin/sh"),
        ]);
        std::os::unix::fs::symlink("server", dir.join("alias")).unwrap();
        let beside = |name: &str| find(name.as_ref(), &dir, "/nonexistent".as_ref());
        let alias = find("alias".as_ref(), "/".as_ref(), dir.as_os_str()).unwrap();
        assert_eq!(
            (alias.path, alias.real),
            (dir.join("alias"), dir.join("server"))
        );
        assert_eq!(
            beside("./script").unwrap().interpreter.unwrap(),
            "/bin/sh -e"
        );
        for (name, problem) in [
            (
                "server",
                "is not in PATH (for the file of that name, write `./server`)",
            ),
            ("./text", "is neither an ELF executable nor a script"),
            ("./data", "is not an executable file"),
            ("./absent", "cannot read"),
            (".asdf/shims/node", "is the shim of a version manager"),
        ] {
            let error = beside(name).unwrap_err();
            assert!(error.contains(problem), "{name}: {error}");
        }
    }

    #[test]
    fn resolves_a_shim_to_the_selected_version() {
        let (_guard, dir) = tree(&[
            (".nodenv/shims/node", "#!/bin/sh"),
            (".nodenv/version", "system\n"),
            (".nodenv/versions/20.9.0/bin/node", "\x7fELF"),
            (".nodenv/versions/20.10.0/bin/node", "\x7fELF"),
            ("system/node", "\x7fELF"),
            ("project/.node-version", "20\n"),
        ]);
        let search_path = std::env::join_paths([dir.join(".nodenv/shims"), dir.join("system")]);
        let search_path = search_path.unwrap();
        let found = |from: &Path| find("node".as_ref(), from, &search_path).unwrap().path;
        assert_eq!(found(&dir), dir.join("system/node"));
        let selected = dir.join(".nodenv/versions/20.10.0/bin/node");
        assert_eq!(found(&dir.join("project")), selected);
    }
}
