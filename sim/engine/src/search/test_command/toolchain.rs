//! Finds the programs of a command. `go test` and `cargo test` run natively, with a runner that
//! records each test binary instead of starting it.

mod cargo;
mod ctest;
mod doc_tests;
mod junit;
mod make;
mod nextest;
mod sources;

pub(super) use sources::files_below;

use super::{omissions::Omitted, runner::Runner};
use crate::Error;
use serde::de::DeserializeOwned;
use squall_collections::DynSort;
use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

/// Go removes its binaries afterwards, so they are copied.
const RECORDER: &str = r#"set -e
to=$(mktemp -d "${0%/*}/call.XXXXXX")
printf '%s\0' "$(pwd -P)" "$@" >"$to/words"
cat /proc/$$/environ >"$to/env"
case $1 in *.test) cp "$1" "$to/binary" ;; esac
"#;

/// One program to simulate.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Program {
    pub(super) dir: PathBuf,
    pub(super) binary: String,
    pub(super) args: Vec<String>,
    pub(super) env: BTreeMap<String, String>,
    /// The directories with the shared libraries that the build has provided.
    pub(super) libraries: Vec<PathBuf>,
    /// A temporary copy of a binary that no longer exists.
    pub(super) copy: Option<PathBuf>,
    /// The files from which a toolchain has built the binary, if one has. The name `*SUFFIX` stands
    /// for the list of such names in its directory.
    pub(super) sources: BTreeSet<PathBuf>,
    /// Those of the sources whose edits the toolchain notices only by their modification times.
    pub(super) dated_sources: BTreeSet<PathBuf>,
    /// The times at which the toolchain last built each of the parts that it dates.
    pub(super) build_times: BTreeSet<std::time::SystemTime>,
    /// This Go test, built with `-race`.
    pub(super) race: Option<Box<Program>>,
    /// The tests that have arguments of their own.
    pub(super) cases: Vec<Case>,
    /// The names of further tests that are disabled.
    pub(super) skipped: Vec<String>,
    /// True if the user's command gives each test its own process.
    pub(super) isolates_tests: bool,
    /// Remarks for the report.
    pub(super) notes: Vec<String>,
    /// The checks of the user's command that no program has.
    pub(super) omissions: Vec<Omitted>,
}

/// A test with arguments of its own.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Case {
    pub(super) name: String,
    pub(super) args: Vec<String>,
}

impl Program {
    /// Describes the command `words` in `dir`.
    pub(super) fn of(words: &[String], dir: &Path) -> Result<Program, Error> {
        let missing = || Error::Usage("name the command to test after `--`".to_string());
        let (binary, args) = words.split_first().ok_or_else(missing)?;
        Ok(Program {
            dir: dir.to_path_buf(),
            binary: binary.clone(),
            args: args.to_vec(),
            ..Program::default()
        })
    }

    /// Returns the framework that lists and selects the program's tests, if it has one.
    pub(super) fn runner(&self) -> Option<Runner> {
        let found = || which::which_in(&self.binary, std::env::var_os("PATH"), &self.dir).ok();
        let path = self
            .copy
            .clone()
            .or_else(found)
            .filter(|_| self.cases.is_empty())?;
        Runner::of(&path, &self.args)
    }

    /// Returns a command, without arguments, that runs the program outside the simulation.
    fn native(&self) -> Command {
        let mut command = Command::new(&self.binary);
        command.current_dir(&self.dir).envs(&self.env);
        command
    }

    /// Fails if a Go test binary would only list its tests.
    pub(super) fn require_tests(&self) -> Result<(), Error> {
        if self.args.iter().any(|arg| arg.starts_with("-test.list")) {
            Err(Error::Usage(
                "`-list` runs no tests: use `-run`".to_string(),
            ))
        } else {
            Ok(())
        }
    }

    /// Returns the binary's file name, without the hash that Cargo appends.
    pub(super) fn label(&self) -> &str {
        let name = self.binary.rsplit('/').next().unwrap_or_default();
        let is_hash =
            |suffix: &str| suffix.len() == 16 && suffix.bytes().all(|b| b.is_ascii_hexdigit());
        name.rsplit_once('-')
            .filter(|(_, suffix)| is_hash(suffix))
            .map_or(name, |(stem, _)| stem)
    }
}

/// The ways in which a command may be divided and built.
#[derive(Clone, Copy)]
pub(super) struct Wanted {
    pub(super) single_tests: bool,
    pub(super) race: bool,
}

/// Returns the programs that `command` runs. Their copies are below the temporary directory `scratch`.
pub(super) fn programs(
    command: &Program,
    wanted: Wanted,
    scratch: &Path,
) -> Result<Vec<Program>, Error> {
    let tool = command.label();
    let args = &command.args;
    let options = args
        .iter()
        .take_while(|arg| arg.starts_with(['+', '-']))
        .count();
    let (head, rest) = args.split_at(args.len().min(options + 1));
    let native = || {
        let mut native = command.native();
        native.args(head).stderr(Stdio::inherit());
        native
    };
    let mut all = match (tool, head.last().map(String::as_str)) {
        ("go", Some("test")) => {
            sources::with_go(go_programs(&native, rest, wanted, scratch)?, command)
        }
        ("cargo", Some("test" | "t")) => {
            let mut built = record(tool, scratch, cargo::keep_own_variables, |runner| {
                let mut cargo = native();
                configure_cargo(&mut cargo, rest, runner)?;
                cargo.args(rest);
                Ok(cargo)
            })?;
            if wanted.single_tests && doc_tests::are_selected(rest) {
                built[0]
                    .omissions
                    .extend(doc_tests::omission(&native, rest));
            }
            sources::with_cargo(built)
        }
        ("cargo", Some("nextest"))
            if rest.first().is_some_and(|arg| arg == "run" || arg == "r") =>
        {
            sources::with_cargo(nextest::programs(native(), &rest[1..], scratch)?)
        }
        ("go" | "cargo", _) => {
            return Err(Error::Usage(format!(
                "`{tool}` itself cannot be simulated: use `{tool} test`, or run `{tool} build` and name \
                 the binary after `--`"
            )));
        }
        ("mvn" | "mvnw" | "gradle" | "gradlew", _) => {
            return Err(Error::Usage(format!(
                "`{tool}` itself cannot be simulated: compile the tests with it, and name `java -cp \
                 CLASSPATH org.junit.platform.console.ConsoleLauncher --scan-classpath` after `--`"
            )));
        }
        ("make" | "gmake", _) => make_programs(command, wanted, scratch)?,
        ("ctest", _) if wanted.single_tests => ctest::programs(command)?,
        ("java", _) if wanted.single_tests => vec![Program {
            cases: junit::cases(command),
            ..command.clone()
        }],
        _ => vec![command.clone()],
    };
    for program in &mut all {
        program.env.extend(command.env.clone());
        program
            .race
            .iter_mut()
            .for_each(|race| race.env.extend(command.env.clone()));
    }
    Ok(all)
}

fn make_programs(make: &Program, wanted: Wanted, scratch: &Path) -> Result<Vec<Program>, Error> {
    let commands = make::commands(make, scratch)?;
    let mut all = Vec::new();
    for command in &commands {
        let mut own = programs(command, wanted, scratch)?;
        if let Some(first) = own.first_mut() {
            let line = format!("{} {}", command.binary, command.args.join(" "));
            first
                .notes
                .push(format!("Squall tested `{line}` in place of make"));
        }
        all.extend(own);
    }
    all.extend(commands.is_empty().then(|| make.clone()));
    Ok(all)
}

/// Builds Go's test binaries, and those with `-race` unless the user has decided on that flag.
fn go_programs(
    go_test: &dyn Fn() -> Command,
    args: &[String],
    wanted: Wanted,
    scratch: &Path,
) -> Result<Vec<Program>, Error> {
    let build = |with_race: bool| {
        record("go", scratch, detach_from_go, |runner| {
            let mut go = go_test();
            if with_race {
                go.args(["-race", "-vet=off"]).stderr(Stdio::piped());
            }
            go.args(["-exec", runner]).args(args);
            Ok(go)
        })
    };
    let mut all = build(false)?;
    let flags = std::env::var("GOFLAGS").unwrap_or_default();
    let mut given = args.iter().map(String::as_str).chain(flags.split(' '));
    if !wanted.race || given.any(|arg| matches!(arg.split('=').next(), Some("-race" | "--race"))) {
        return Ok(all);
    }
    match build(true) {
        Ok(builds) => {
            for program in &mut all {
                let same = builds.iter().find(|build| build.dir == program.dir);
                program.race = same.cloned().map(Box::new);
            }
        }
        Err(_) => all[0].omissions.push(Omitted::race_detector()),
    }
    Ok(all)
}

/// Removes the shell's variables from a recorded call, and the paths into Go's temporary directory.
fn detach_from_go(program: &mut Program) {
    program.env.clear();
    program.args.retain(|arg| {
        !matches!(
            arg.split_once('='),
            Some(("-test.coverprofile" | "-test.gocoverdir", _))
        )
    });
}

/// Runs the command that `configure` makes from a runner, and returns the programs that it starts,
/// after `adjust` has changed each.
fn record(
    tool: &str,
    scratch: &Path,
    adjust: fn(&mut Program),
    configure: impl FnOnce(&str) -> Result<Command, Error>,
) -> Result<Vec<Program>, Error> {
    let dir = tempfile::tempdir_in(scratch)
        .map_err(Error::io(scratch))?
        .keep();
    let output = configure(&write_script(&dir, RECORDER)?)?.output();
    let output = output.map_err(Error::io(Path::new(tool)))?;
    let mut all = calls_in(&dir)?;
    all.iter_mut().for_each(adjust);
    let problem = match (output.status.success(), all.is_empty()) {
        (true, false) => return Ok(all),
        (true, true) => "had no test binary to run",
        (false, _) => "could not build the tests",
    };
    let lines = String::from_iter(
        String::from_utf8_lossy(&output.stdout)
            .lines()
            .map(|line| format!("\n  | {}", squall_report::escape_line(line))),
    );
    Err(Error::Usage(format!("`{tool} test` {problem}{lines}")))
}

/// Writes a script that records its calls in `dir`, and returns the command that runs it.
fn write_script(dir: &Path, text: &str) -> Result<String, Error> {
    let path = dir.join("record");
    fs::write(&path, text).map_err(Error::io(&path))?;
    Ok(format!("sh {}", path.display()))
}

fn calls_in(dir: &Path) -> Result<Vec<Program>, Error> {
    let entries = fs::read_dir(dir).map_err(Error::io(dir))?.flatten();
    let calls = entries
        .map(|entry| entry.path())
        .filter(|path| path.is_dir());
    let mut all = calls
        .map(|call| recorded(&call))
        .collect::<Result<Vec<_>, _>>()?;
    all.dyn_sort();
    Ok(all)
}

/// Runs the command `name` natively, and parses the list of tests that it prints.
fn read_json<T: DeserializeOwned>(mut command: Command, name: &str) -> Result<T, Error> {
    let failed = |why: &dyn std::fmt::Display| {
        Error::Usage(format!(
            "`{name}` did not list the tests ({why}): check that the command works outside Squall"
        ))
    };
    let output = command
        .stderr(Stdio::inherit())
        .output()
        .map_err(|error| failed(&error))?;
    if output.status.success() {
        serde_json::from_slice(&output.stdout).map_err(|error| failed(&error))
    } else {
        Err(failed(&output.status))
    }
}

fn configure_cargo(cargo: &mut Command, args: &[String], runner: &str) -> Result<(), Error> {
    let mut own = args.iter().take_while(|arg| *arg != "--");
    if own.any(|arg| arg == "--doc") {
        return Err(Error::Usage(
            "documentation tests cannot be simulated: remove `--doc`".to_string(),
        ));
    }
    if doc_tests::are_selected(args) {
        cargo.arg("--tests");
    }
    cargo::set_runner(cargo, runner);
    Ok(())
}

fn recorded(call: &Path) -> Result<Program, Error> {
    let words = fs::read_to_string(call.join("words")).map_err(Error::io(call))?;
    let env = fs::read(call.join("env")).map_err(Error::io(call))?;
    let mut words = words.split_terminator('\0').map(String::from);
    let env = env
        .split(|byte| *byte == 0)
        .filter_map(|variable| str::from_utf8(variable).ok()?.split_once('='));
    Ok(Program {
        dir: words.next().unwrap_or_default().into(),
        binary: words.next().unwrap_or_default(),
        args: words.collect(),
        env: env
            .map(|(name, value)| (name.to_string(), value.to_string()))
            .collect(),
        copy: Some(call.join("binary")).filter(|path| path.exists()),
        ..Program::default()
    })
}
