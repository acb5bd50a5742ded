//! Selects what a test keeps of the environment that Cargo or nextest has prepared for it.

use super::Program;
use memchr::memmem;
use std::{env, fs, path::Path, process::Command};

const LIBRARY_PATH: &str = "LD_LIBRARY_PATH";

/// The beginnings of the variables that describe the package. An outer Cargo may have set the same values.
const PACKAGE: [&str; 4] = ["CARGO_BIN_EXE_", "CARGO_MANIFEST_", "CARGO_PKG_", "OUT_DIR"];

/// The variables that describe the host or the recording shell, and the beginnings of further ones.
const HOST: [&str; 13] = [
    "CARGO",
    "CARGO_HOME",
    "CARGO_MAKEFLAGS",
    "HOME",
    "OLDPWD",
    "PATH",
    "PWD",
    "RUST_RECURSION_COUNT",
    "SHLVL",
    "TEMP",
    "TMP",
    "TMPDIR",
    "_",
];
const HOST_PREFIXES: [&str; 4] = [
    "CARGO_TARGET_X86_64_",
    "NEXTEST_LD_",
    "RUSTUP_",
    "SSL_CERT_",
];

/// Makes `cargo` start its test binaries through the command `runner`.
pub(super) fn set_runner(cargo: &mut Command, runner: &str) {
    for libc in ["GNU", "MUSL"] {
        cargo.env(
            format!("CARGO_TARGET_X86_64_UNKNOWN_LINUX_{libc}_RUNNER"),
            runner,
        );
    }
}

/// Reduces the recorded variables to those that the runner has added, such as the table `[env]`.
pub(super) fn keep_own_variables(program: &mut Program) {
    let search_path = program.env.remove(LIBRARY_PATH).unwrap_or_default();
    program.env.retain(|name, value| {
        let starts_with = |all: &[&str]| all.iter().any(|prefix| name.starts_with(prefix));
        let is_inherited = env::var(name).is_ok_and(|own| own == *value);
        let is_of_host = HOST.contains(&name.as_str())
            || starts_with(&HOST_PREFIXES)
            || name.to_ascii_uppercase().ends_with("_PROXY");
        starts_with(&PACKAGE) || !(is_inherited || is_of_host)
    });
    keep_libraries(program, &search_path);
}

/// Keeps the directories with a shared library that the test names. Most tests name none, and their
/// system files then do not depend on the place of the toolchain.
fn keep_libraries(program: &mut Program, search_path: &str) {
    let binary = fs::read(program.dir.join(&program.binary)).unwrap_or_default();
    let inherited = env::var(LIBRARY_PATH).unwrap_or_default();
    let is_inherited = |dir: &&str| inherited.split(':').any(|own| own == *dir);
    let is_needed = |dir: &&str| {
        let entries = fs::read_dir(dir).into_iter().flatten().flatten();
        let mut names = entries.filter_map(|entry| entry.file_name().into_string().ok());
        Path::new(dir).is_absolute()
            && names.any(|name| {
                (name.ends_with(".so") || name.contains(".so."))
                    && memmem::find(&binary, name.as_bytes()).is_some()
            })
    };
    // The runner puts its own directories first.
    let added = search_path.strip_suffix(&inherited).unwrap_or(search_path);
    let needed = Vec::from_iter(added.split(':').filter(is_needed));
    if !needed.is_empty() {
        let kept = search_path
            .split(':')
            .filter(|dir| needed.contains(dir) || is_inherited(dir))
            // A directory is mounted only at its real path.
            .map(|dir| match fs::canonicalize(dir) {
                Ok(real) if needed.contains(&dir) => real.display().to_string(),
                _ => dir.to_string(),
            });
        program
            .env
            .insert(LIBRARY_PATH.to_string(), Vec::from_iter(kept).join(":"));
        program.libraries = needed.into_iter().map(Into::into).collect();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_test_keeps_the_added_variables_and_the_libraries_that_it_names() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().to_str().unwrap();
        fs::write(dir.path().join("libstd-1.so"), "").unwrap();
        for (binary, expected) in [("libstd-1.so", Some(path)), ("libc.so.6", None)] {
            fs::write(dir.path().join("test"), binary).unwrap();
            let mut program = Program::of(&["test".to_string()], dir.path()).unwrap();
            let search_path = format!("/absent:{path}");
            let added = [
                ("APP_MODE", "added"),
                ("RUSTUP_HOME", "/added"),
                ("TMPDIR", "/added"),
                ("http_proxy", "added"),
                (LIBRARY_PATH, &search_path),
            ];
            program.env.extend(env::vars());
            program
                .env
                .extend(added.map(|(name, value)| (name.into(), value.into())));
            keep_own_variables(&mut program);
            assert_eq!(program.env.remove(LIBRARY_PATH).as_deref(), expected);
            program
                .env
                .retain(|name, _| !PACKAGE.iter().any(|prefix| name.starts_with(prefix)));
            assert_eq!(Vec::from_iter(program.env.keys()), ["APP_MODE"]);
        }
    }
}
