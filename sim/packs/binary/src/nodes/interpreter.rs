//! Makes scripts and Python installations run in a simulation as they do on the host.

use crate::nodes::executable::{self, Executable};
use squall_supervisor::{INSTALL_DIR, Program, host};
use std::{
    ffi::OsStr,
    path::{Path, PathBuf},
};

/// The path at which an interpreter sees the directory of its script.
pub(super) const SCRIPT_DIR: &str = "/opt/script";

/// The path at which Python sees its virtual environment.
const VENV_DIR: &str = "/opt/venv";

/// Returns whether a program sees the host's `path` at the same place.
pub(crate) fn is_system_path(path: &Path) -> bool {
    let dirs = ["/bin", "/lib", "/lib64", "/sbin", "/usr"];
    dirs.iter().any(|dir| path.starts_with(dir))
}

fn is_python(executable: &Executable) -> bool {
    let name = executable.real.file_name().unwrap_or_default();
    name.as_encoded_bytes().starts_with(b"python")
}

/// Returns the program that runs `found`.
///
/// A script's interpreter becomes the executable if it is Python, or if the simulation could not
/// see it, as with an installation in a home directory. If `is_test`, the caller mounts the
/// installation behind a virtual environment, which can then run unchanged.
pub(crate) fn program(
    found: &Executable,
    dir: &Path,
    search_path: &OsStr,
    is_test: bool,
) -> Result<Program, String> {
    let Some(line) = &found.interpreter else {
        return Ok(native(found, is_test));
    };
    let (name, argument) = match line.split_once(char::is_whitespace) {
        Some((env, name)) if env.ends_with("/env") => (name.trim(), None),
        Some((name, argument)) => (name, Some(argument.trim())),
        None => (line.as_str(), None),
    };
    // `env` has options here, which it must interpret itself.
    if name.contains(char::is_whitespace) {
        return Ok(Program::new(&found.path));
    }
    let interpreter = executable::find(name.as_ref(), dir, search_path).map_err(|problem| {
        format!(
            "the interpreter of {} is unusable: {problem}",
            found.path.display()
        )
    })?;
    let is_visible = is_system_path(&interpreter.path) && !is_python(&interpreter);
    if is_visible || interpreter.interpreter.is_some() {
        return Ok(Program::new(&found.path));
    }
    // A script in `PREFIX/bin` commonly loads the rest of its package from `PREFIX`.
    let mut root = found.real.parent().unwrap_or(&found.real);
    root = root
        .parent()
        .filter(|_| root.ends_with("bin"))
        .unwrap_or(root);
    let script = found.real.strip_prefix(root).unwrap_or(&found.real);
    let mut program = native(&interpreter, is_test);
    program.args.extend(argument.map(str::to_string));
    program
        .args
        .push(format!("{SCRIPT_DIR}/{}", script.display()));
    program.mounts.push((SCRIPT_DIR.into(), root.into()));
    Ok(program)
}

/// Returns the program that runs an ELF executable.
fn native(found: &Executable, is_test: bool) -> Program {
    if !is_python(found) {
        return Program::new(&found.path);
    }
    let mut program = Program::new(&found.real);
    // Python buffers output to a pipe, which would hide the lines that `ready` waits for.
    program.env.push(("PYTHONUNBUFFERED".into(), "1".into()));
    let prefix = |path: &Path| path.ancestors().nth(2).unwrap_or(path).to_path_buf();
    let venv = prefix(&found.path);
    if let Some(config) = host::read_to_string(&venv.join("pyvenv.cfg")).ok()
        && let Some(version) = entry_starting_with(&venv.join("lib"), "python")
    {
        // A copy of the interpreter would look for its library at a path of the host.
        if found.real.starts_with(&venv)
            && let Some(base) = base_interpreter(&config, &version)
        {
            program.executable = base;
        }
        if is_test {
            let lib = prefix(&program.executable).join("lib");
            if has_own_library(&lib) {
                program
                    .env
                    .push(("LD_LIBRARY_PATH".into(), lib.display().to_string()));
            }
            program.executable.clone_from(&found.path);
            return program;
        }
        let packages = format!("{VENV_DIR}/lib/{version}/site-packages");
        program.env.push(("PYTHONPATH".into(), packages));
        // This makes Python read `pyvenv.cfg`, whose paths only an installation of the system keeps.
        if is_system_path(&program.executable) {
            let own = format!("{VENV_DIR}/bin/python3");
            program.env.push(("PYTHONEXECUTABLE".into(), own));
        }
        program.mounts.push((VENV_DIR.into(), venv));
    }
    if has_own_library(&prefix(&program.executable).join("lib")) {
        let lib = format!("{INSTALL_DIR}/lib");
        program.env.push(("LD_LIBRARY_PATH".into(), lib));
    }
    program
}

/// Returns whether `lib` has a library that its interpreter finds only at its place on the host.
fn has_own_library(lib: &Path) -> bool {
    !is_system_path(lib) && entry_starting_with(lib, "libpython").is_some()
}

/// Returns the interpreter called `name` from which a virtual environment was created.
fn base_interpreter(config: &str, name: &str) -> Option<PathBuf> {
    let mut settings = config.lines().filter_map(|line| line.split_once('='));
    let (_, home) = settings.find(|(key, _)| key.trim() == "home")?;
    host::canonicalize(&Path::new(home.trim()).join(name)).ok()
}

pub(crate) fn entry_starting_with(dir: &Path, prefix: &str) -> Option<String> {
    let names = host::list(dir).ok()?.into_iter();
    names.filter(|name| name.starts_with(prefix)).max()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::nodes::executable::tests::tree;

    #[test]
    fn a_script_runs_in_the_virtual_environment_that_is_on_the_path() {
        let (_guard, dir) = tree(&[
            ("base/bin/python3.12", "\x7fELF"),
            ("venv/pyvenv.cfg", ""),
            ("venv/bin/activate", ""),
            ("venv/lib/python3.12/site-packages/a.py", ""),
            ("app/main.py", "#!/usr/bin/env python3\n"),
            ("app/run.sh", "#!/bin/sh\n"),
            ("app/other", "#!/usr/bin/env absent\n"),
        ]);
        let python = dir.join("base/bin/python3.12");
        std::os::unix::fs::symlink(&python, dir.join("venv/bin/python3")).unwrap();
        let search_path = dir.join("venv/bin").into_os_string();
        let of = |name: &str| {
            let found = executable::find(name.as_ref(), &dir, &search_path).unwrap();
            program(&found, &dir, &search_path, false)
        };
        let main = of("app/main.py").unwrap();
        assert_eq!(main.executable, python);
        assert_eq!(main.args, ["/opt/script/main.py"]);
        assert_eq!(main.env[1].1, "/opt/venv/lib/python3.12/site-packages");
        let mounts = [(VENV_DIR, "venv"), (SCRIPT_DIR, "app")];
        assert_eq!(
            main.mounts,
            mounts.map(|(at, name)| (at.into(), dir.join(name)))
        );
        assert_eq!(of("app/run.sh"), Ok(Program::new(dir.join("app/run.sh"))));
        assert!(
            of("app/other")
                .unwrap_err()
                .contains("`absent` is not in PATH")
        );
    }
}
