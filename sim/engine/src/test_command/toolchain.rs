//! Finds the programs of a command. `go test` and `cargo test` run natively, with a runner that
//! records each test binary instead of starting it.

use crate::Error;
use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

/// Go removes its binaries afterwards, so they are copied.
const RECORDER: &str = r#"set -e
to=$(mktemp -d "${0%/*}/call.XXXXXX")
printf '%s\0' "$(pwd -P)" "$@" >"$to/words"
env -0 | grep -zE '^(CARGO_(MANIFEST|PKG|BIN_EXE)_|OUT_DIR=)' >"$to/env" || true
case $1 in *.test) cp "$1" "$to/binary" ;; esac
"#;

/// The beginnings of the options with which `cargo test` leaves out documentation tests.
const CARGO_TARGETS: [&str; 6] = [
    "--lib",
    "--bin",
    "--example",
    "--test",
    "--bench",
    "--all-targets",
];

/// One program to simulate.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Program {
    pub(super) dir: PathBuf,
    pub(super) binary: String,
    pub(super) args: Vec<String>,
    pub(super) env: BTreeMap<String, String>,
    /// A temporary copy of a binary that no longer exists.
    pub(super) copy: Option<PathBuf>,
}

impl Program {
    /// Fails if a Go test binary would only list its tests.
    pub(super) fn require_tests(&self) -> Result<(), Error> {
        match self.args.iter().any(|it| it.starts_with("-test.list")) {
            true => Err(Error::Usage(
                "`-list` runs no tests: use `-run`".to_string(),
            )),
            false => Ok(()),
        }
    }

    /// Returns the binary's file name, without the hash that Cargo appends.
    pub(super) fn label(&self) -> &str {
        let name = self.binary.rsplit('/').next().unwrap_or_default();
        let is_hash = |it: &str| it.len() == 16 && it.bytes().all(|b| b.is_ascii_hexdigit());
        name.rsplit_once('-')
            .filter(|it| is_hash(it.1))
            .map_or(name, |it| it.0)
    }
}

/// Returns the programs that the command `words` runs in `dir`. `scratch` is an empty directory.
pub(super) fn programs(
    words: &[String],
    dir: &Path,
    scratch: &Path,
) -> Result<Vec<Program>, Error> {
    let Some((binary, args)) = words.split_first() else {
        return Err(Error::Usage(
            "name the command to test after `--`".to_string(),
        ));
    };
    let (tool, recorder) = (
        binary.rsplit('/').next().unwrap_or_default(),
        scratch.join("record"),
    );
    let (mut command, runner) = (Command::new(binary), format!("sh {}", recorder.display()));
    let options = args
        .iter()
        .take_while(|it| it.starts_with(['+', '-']))
        .count();
    let (head, rest) = args.split_at(args.len().min(options + 1));
    command.args(head);
    match (tool, head.last().map(String::as_str)) {
        ("go", Some("test")) => _ = command.args(["-exec", &runner]),
        ("cargo", Some("test" | "t")) => configure_cargo(&mut command, rest, &runner)?,
        ("go" | "cargo", _) => {
            return Err(Error::Usage(format!(
                "`{tool}` itself cannot be simulated: use `{tool} test`, or run `{tool} build` and name \
             the binary after `--`"
            )));
        }
        _ => {
            return Ok(vec![Program {
                dir: dir.to_path_buf(),
                binary: binary.clone(),
                args: args.to_vec(),
                env: BTreeMap::new(),
                copy: None,
            }]);
        }
    }
    fs::write(&recorder, RECORDER).map_err(Error::io(&recorder))?;
    let output = command
        .args(rest)
        .stderr(Stdio::inherit())
        .output()
        .map_err(Error::io(Path::new(binary)))?;
    let calls = fs::read_dir(scratch)
        .map_err(Error::io(scratch))?
        .flatten()
        .map(|it| it.path());
    let mut all = calls
        .filter(|it| it.is_dir())
        .map(|it| recorded(&it))
        .collect::<Result<Vec<_>, _>>()?;
    if !output.status.success() || all.is_empty() {
        let problem = if output.status.success() {
            "had no test binary to run"
        } else {
            "could not build the tests"
        };
        let lines = String::from_iter(
            String::from_utf8_lossy(&output.stdout)
                .lines()
                .map(|it| format!("\n  | {}", squall_report::escape_line(it))),
        );
        return Err(Error::Usage(format!("`{tool} test` {problem}{lines}")));
    }
    all.sort();
    Ok(all)
}

fn configure_cargo(cargo: &mut Command, args: &[String], runner: &str) -> Result<(), Error> {
    let mut own = args.iter().take_while(|it| *it != "--");
    if own.clone().any(|it| it == "--doc") {
        return Err(Error::Usage(
            "documentation tests cannot be simulated: remove `--doc`".to_string(),
        ));
    }
    if !own.any(|arg| CARGO_TARGETS.iter().any(|it| arg.starts_with(it))) {
        cargo.arg("--tests");
    }
    for libc in ["GNU", "MUSL"] {
        cargo.env(
            format!("CARGO_TARGET_X86_64_UNKNOWN_LINUX_{libc}_RUNNER"),
            runner,
        );
    }
    Ok(())
}

fn recorded(call: &Path) -> Result<Program, Error> {
    let read = |name| fs::read_to_string(call.join(name)).map_err(Error::io(call));
    let (words, env) = (read("words")?, read("env")?);
    let mut words = words.split_terminator('\0').map(String::from);
    let env = env.split('\0').filter_map(|it| it.split_once('='));
    Ok(Program {
        dir: words.next().unwrap_or_default().into(),
        binary: words.next().unwrap_or_default(),
        args: words.collect(),
        env: env
            .map(|(name, value)| (name.to_string(), value.to_string()))
            .collect(),
        copy: Some(call.join("binary")).filter(|it| it.exists()),
    })
}
