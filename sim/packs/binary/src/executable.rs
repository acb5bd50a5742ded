//! Finds and checks the executables that a system file names.

use std::{
    ffi::OsStr,
    fs::File,
    io::Read,
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
};

/// Returns the absolute path of the executable `name`. A name without a `/` is searched for in
/// `search_path`, and any other is relative to `dir`. An error describes the problem.
pub(crate) fn find(name: &Path, dir: &Path, search_path: &OsStr) -> Result<PathBuf, String> {
    let path = if name.as_os_str().as_encoded_bytes().contains(&b'/') {
        dir.join(name)
    } else {
        let mut candidates = std::env::split_paths(search_path).map(|dir| dir.join(name));
        let found = candidates.find(|path| is_executable(path));
        found.ok_or_else(|| format!("`{}` is not in PATH", name.display()))?
    };
    let unreadable = |error| format!("cannot read {}: {error}", path.display());
    let absolute = path.canonicalize().map_err(unreadable)?;
    if !is_executable(&absolute) {
        return Err(format!("{} is not an executable file", path.display()));
    }
    let mut magic = Vec::new();
    let read = File::open(&absolute).and_then(|file| file.take(4).read_to_end(&mut magic));
    read.map_err(unreadable)?;
    if magic != b"\x7fELF" {
        return Err(format!(
            "{} is not an ELF executable, and scripts cannot be nodes",
            path.display()
        ));
    }
    Ok(absolute)
}

fn is_executable(path: &Path) -> bool {
    path.metadata()
        .is_ok_and(|meta| meta.is_file() && meta.permissions().mode() & 0o111 != 0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs::{self, Permissions};

    #[test]
    fn finds_only_elf_executables() {
        let temporary = tempfile::tempdir().unwrap();
        let dir = temporary.path().canonicalize().unwrap();
        for (name, contents, mode) in [
            ("server", "\x7fELF", 0o755),
            ("script", "#!/bin/sh", 0o755),
            ("data", "\x7fELF", 0o644),
        ] {
            fs::write(dir.join(name), contents).unwrap();
            fs::set_permissions(dir.join(name), Permissions::from_mode(mode)).unwrap();
        }
        let beside = |name: &str| find(name.as_ref(), &dir, "/nonexistent".as_ref());
        assert_eq!(beside("./server"), Ok(dir.join("server")));
        assert_eq!(
            find("server".as_ref(), "/".as_ref(), dir.as_os_str()),
            Ok(dir.join("server"))
        );
        for (name, problem) in [
            ("server", "is not in PATH"),
            ("./script", "is not an ELF executable"),
            ("./data", "is not an executable file"),
            ("./absent", "cannot read"),
        ] {
            let error = beside(name).unwrap_err();
            assert!(error.contains(problem), "{name}: {error}");
        }
    }
}
