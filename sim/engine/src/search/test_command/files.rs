//! Writes the system file and the scenarios of a test command.

mod build;
mod date;
mod mentions;
mod paths;
mod scenarios;
mod variables;

use super::{
    omissions::{Kept, LABEL_MAX, Omitted},
    options::{RACE_DIVISOR, TestCommand},
    runner::Runner,
    toolchain::{Program, Wanted},
};
use crate::{Error, search::sweep::seed_from_text};
use paths::{beside_copy, between, in_copy, is_in_project, project_root, relative, text_of};
use serde_json::{Map, Value, json};
use squall_collections::Collect;
use squall_input::{atomic, secrets::Secrets};
use squall_scenario::format_duration;
use std::{
    fs,
    path::{Path, PathBuf},
};
use variables::{Shell, Variables, is_system, may_be_secret, python_of, withhold_credentials};

pub(crate) const UNDISTURBED: &str = "undisturbed";
pub(crate) const SCHEDULES: &str = "schedules";
pub(crate) const CRASHES: &str = "crashes";

const DEFAULT_ENV: [(&str, &str); 3] = [
    ("PATH", "/usr/local/bin:/usr/bin:/bin"),
    ("PYTHONDONTWRITEBYTECODE", "1"),
    ("TMPDIR", "/tmp"),
];

/// The files that describe one program of a [`TestCommand`].
#[derive(Clone, Debug)]
pub struct TestFiles {
    pub(crate) command: TestCommand,
    pub(crate) label: String,
    pub(crate) name: String,
    dir: PathBuf,
    variables: Variables,
    pub(crate) runner: Option<Runner>,
    /// The names of the system file's `test.cases`, and those of the disabled tests.
    pub(crate) cases: Vec<String>,
    pub(crate) skipped: Vec<String>,
    /// True if the user's command runs all tests of the program in one process.
    pub(crate) shares_process: bool,
    /// The files of the same program, built with `-race`.
    pub(crate) race: Option<Box<TestFiles>>,
    /// True in those files.
    pub(crate) detects_races: bool,
    /// True for a command that is divided into other programs, but has regressions as a whole.
    pub(crate) has_only_regressions: bool,
    pub(crate) notes: Vec<String>,
    pub(crate) omissions: Vec<Omitted>,
}

impl TestCommand {
    /// Builds the command's programs if it is `go test` or `cargo test`, and writes the files of each
    /// below `reports`.
    pub fn write_files(&self, reports: &Path) -> Result<Vec<TestFiles>, Error> {
        self.write_builds(reports, false)
    }

    /// Like [`write_files`](Self::write_files). `with_race` also builds Go tests with `-race`.
    pub fn write_builds(&self, reports: &Path, with_race: bool) -> Result<Vec<TestFiles>, Error> {
        let command = self.with_secrets().map_err(Error::Usage)?;
        command.write_programs(reports, with_race)
    }

    fn write_programs(&self, reports: &Path, with_race: bool) -> Result<Vec<TestFiles>, Error> {
        let current = std::env::current_dir().map_err(Error::io(Path::new(".")))?;
        let scratch = tempfile::tempdir().map_err(Error::io(&std::env::temp_dir()))?;
        let regressions = Kept::all()?;
        let kept = Vec::from_iter(regressions.iter().map(|kept| kept.system.clone()));
        let shell = Shell::read(self, &current);
        let mut all: Vec<TestFiles> = Vec::new();
        let whole = Program::of(&self.words, &current)?;
        let single_tests = self.check.is_none();
        let has_race_runs = self.seeds.end.saturating_sub(self.seeds.start) >= RACE_DIVISOR
            || kept.iter().any(|name| name.ends_with("-race"));
        let race = with_race && single_tests && has_race_runs;
        for mut program in build::build(&whole, Wanted { single_tests, race }, scratch.path())? {
            program.require_tests()?;
            let mut name = self.system_name(&program, &kept);
            // A crate's library and its binary have the same name.
            let twins = all
                .iter()
                .filter(|other| other.name.starts_with(&name))
                .count();
            name.extend((twins > 0).then(|| format!("-{}", twins + 1)));
            if ["make", "gmake", "cargo"].contains(&whole.label()) {
                withhold_credentials(&mut program, self);
            }
            let mut files = self.write_program(&program, name, &shell, reports)?;
            if let Some(race) = &program.race {
                let mut race =
                    self.write_program(race, format!("{}-race", files.name), &shell, reports)?;
                race.detects_races = true;
                files.race = Some(race.into());
            }
            all.push(files);
        }
        let name = self.system_name(&whole, &kept);
        if single_tests && kept.contains(&name) && all.iter().all(|other| other.name != name) {
            all.push(TestFiles {
                has_only_regressions: true,
                ..self.write_program(&whole, name, &shell, reports)?
            });
        }
        add_unused_regressions(&mut all, &regressions);
        Ok(all)
    }

    fn write_program(
        &self,
        program: &Program,
        name: String,
        shell: &Shell,
        reports: &Path,
    ) -> Result<TestFiles, Error> {
        let variables = shell.variables_of(self, program);
        let files = TestFiles {
            command: self.clone(),
            label: program.label().to_string(),
            dir: reports.join("tests").join(name.clone() + &variables.suffix),
            variables,
            name,
            runner: self.check.is_none().then(|| program.runner()).flatten(),
            cases: program.cases.iter().map(|case| case.name.clone()).collect(),
            skipped: program.skipped.clone(),
            shares_process: !program.isolates_tests,
            race: None,
            detects_races: false,
            has_only_regressions: false,
            notes: program.notes.clone(),
            omissions: program.omissions.clone(),
        };
        files.write(program, reports)?;
        files.write_build_inputs(program)?;
        Ok(files)
    }

    /// Returns a name that is the same in every checkout and build, so that regressions keep applying.
    /// Other settings give another name, so that earlier runs keep their system file.
    ///
    /// Earlier releases hashed absolute paths into the project as they were written, and the values
    /// of all variables. That name is used
    /// if it is among `kept`, the names that regressions have.
    fn system_name(&self, program: &Program, kept: &[String]) -> String {
        let literal = self.hashed_name(program, &String::clone);
        let mut public = self.clone();
        let secrets = public
            .env
            .iter_mut()
            .filter(|(name, value)| may_be_secret(name, value));
        secrets.for_each(|(_, value)| value.clear());
        if kept.iter().any(|name| name.starts_with(&literal)) {
            literal
        } else {
            public.hashed_name(program, &|path| in_copy(path, project_root(&program.dir)))
        }
    }

    fn hashed_name(&self, program: &Program, portable: &dyn Fn(&String) -> String) -> String {
        let workdir = relative(&program.dir, project_root(&program.dir));
        let times = [self.timeout, self.max_stall].map(format_duration);
        let binary = self.words[0]
            .rsplit_once('/')
            .map(|(dir, _)| dir)
            .filter(|dir| !dir.starts_with('/'));
        let key = json!([
            binary,
            Vec::from_iter(self.words[1..].iter().map(portable)),
            workdir,
            self.check.as_ref().map(portable),
            self.prepare.as_ref().map(portable),
            self.env
                .iter()
                .map(|(name, value)| (name, portable(value)))
                .collect_map(),
            self.is_like_ext4,
            times
        ]);
        let label = program
            .label()
            .replace(|c: char| !c.is_ascii_alphanumeric(), "-");
        format!(
            "{:.LABEL_MAX$}-{:06x}",
            label.trim_start_matches('-'),
            seed_from_text(&format!("{key}{}", self.cpu_model.as_deref().unwrap_or(""))) >> 16
        )
        .trim_start_matches('-')
        .to_string()
    }
}

/// Gives each program the regressions that were kept for it, but that none of `all` will run.
fn add_unused_regressions(all: &mut [TestFiles], regressions: &[Kept]) {
    let builds = all
        .iter()
        .flat_map(|files| [files].into_iter().chain(files.race.as_deref()));
    let used = builds.map(|files| files.name.clone()).collect_set();
    for files in all {
        let unused = regressions
            .iter()
            .filter(|kept| !used.contains(&kept.system));
        let omissions = unused.filter_map(|kept| kept.omission_from(&files.name));
        files.omissions.extend(omissions);
    }
}

/// Escapes text in which a system file would replace placeholders.
fn literal(text: &str) -> String {
    text.replace('{', "{{").replace('}', "}}")
}

/// Puts a variable in place of each of `secrets` in the texts of `value`.
fn add_variables(value: &mut Value, secrets: &Secrets) {
    match value {
        Value::String(text) => *text = secrets.add_variables(text),
        Value::Array(items) => items.iter_mut().for_each(|it| add_variables(it, secrets)),
        Value::Object(fields) => fields
            .values_mut()
            .for_each(|it| add_variables(it, secrets)),
        _ => {}
    }
}

/// Returns a program's name as a system file in the canonical directory `base` must give it.
fn locate(binary: &str, dir: &Path, base: &Path) -> Result<String, Error> {
    let problem = match (
        which::which_in(binary, std::env::var_os("PATH"), dir),
        binary.contains('/'),
    ) {
        (Ok(_), true) => {
            let path = dir.join(binary);
            return if binary.starts_with('/') && !is_in_project(&path, project_root(dir)) {
                Ok(binary.to_string())
            } else {
                between(base, &path)
            };
        }
        (Ok(_), false) => return Ok(binary.to_string()),
        (Err(_), true) => "it is not an executable file",
        (Err(_), false) => {
            "it is not in PATH. For a file in this directory, put `./` before its name"
        }
    };
    Err(Error::Usage(format!(
        "cannot run `{}`: {problem}",
        binary.escape_debug()
    )))
}

/// Returns the words that run a shell command. A simple one needs no shell, and so finds its program
/// even in a home directory or a virtual environment.
fn shell_words(text: &str, dir: &Path, base: &Path) -> Vec<String> {
    let portable = |text: &str| in_copy(text, project_root(dir));
    let is_simple = text
        .chars()
        .all(|c| c.is_alphanumeric() || " _-./=:,+".contains(c));
    let mut words = text.split_whitespace();
    match words
        .next()
        .filter(|_| is_simple)
        .and_then(|word| locate(word, dir, base).ok())
    {
        Some(program) => [program].into_iter().chain(words.map(portable)).collect(),
        None => vec![
            "/bin/sh".to_string(),
            "-c".to_string(),
            literal(&portable(text)),
        ],
    }
}

/// Formats a mapping as YAML, which allows fewer characters in its strings than JSON does.
fn to_yaml(document: &Value) -> String {
    let entries = document
        .as_object()
        .into_iter()
        .flatten()
        .filter(|(_, value)| !value.is_null());
    let text = String::from_iter(entries.map(|(key, value)| format!("{key}: {value}\n")));
    let escape = |c: char| match c {
        '\x7f'..='\u{ffff}' if !c.is_alphanumeric() => format!("\\u{:04x}", u32::from(c)),
        _ => c.to_string(),
    };
    text.chars().map(escape).collect()
}

impl TestFiles {
    /// Returns the name of the program, with control characters escaped.
    pub fn label(&self) -> String {
        squall_report::escape_line(&self.label)
    }

    /// Returns the path of the system file.
    pub fn system_file(&self) -> PathBuf {
        self.path("system")
    }

    pub(crate) fn path(&self, part: &str) -> PathBuf {
        self.dir.join(format!("{part}.yaml"))
    }

    pub(crate) fn scenario_name(&self, part: &str) -> String {
        format!("{}-{part}", self.name)
    }

    fn write(&self, program: &Program, reports: &Path) -> Result<(), Error> {
        if program.copy.is_none() {
            // A command that cannot run leaves no directory behind.
            locate(&program.binary, &program.dir, &program.dir)?;
        }
        fs::create_dir_all(&self.dir).map_err(Error::io(&self.dir))?;
        if let Some(copy) = &program.copy {
            let path = self.dir.join(&self.label);
            atomic::copy_program(copy, &path).map_err(Error::io(&path))?;
        }
        self.write_yaml("system", &to_yaml(&self.system(program, reports)?))?;
        let crashes = self.command.check.as_ref().map(|_| CRASHES);
        let mut parts = [UNDISTURBED, SCHEDULES].into_iter().chain(crashes);
        parts.try_for_each(|part| self.write_scenario(part, None))
    }

    fn write_yaml(&self, part: &str, text: &str) -> Result<(), Error> {
        let advice = match part {
            "system" => "# Its paths are relative to this directory, so adjust them in a copy.\n",
            _ => "",
        };
        let text = format!(
            "# Written by `squall test`. Copy this file before you change it.\n{advice}{text}"
        );
        atomic::write(&self.path(part), text).map_err(Error::io(&self.path(part)))
    }

    fn system(&self, program: &Program, reports: &Path) -> Result<Value, Error> {
        let command = &self.command;
        let root = project_root(&program.dir);
        let base = self.dir.canonicalize().map_err(Error::io(&self.dir))?;
        let binary = match program.copy {
            Some(_) => format!("./{}", self.label),
            None => locate(&program.binary, &program.dir, &base)?,
        };
        let portable = |text: &str| literal(&in_copy(text, root));
        let timeout = format_duration(command.timeout);
        let run = |text: &String| json!({ "run": shell_words(text, &program.dir, &base), "timeout": timeout });
        let given = program
            .env
            .iter()
            .chain(&self.variables.stored)
            .map(|(name, value)| (name.as_str(), value.as_str()));
        let env = DEFAULT_ENV
            .into_iter()
            .chain(given)
            .map(|(name, value)| (name.to_string(), portable(value).into()));
        let cases = program.cases.iter().map(|case| {
            let args = Vec::from_iter(case.args.iter().map(|arg| in_copy(arg, root)));
            json!({ "name": case.name, "args": args })
        });
        let outputs = ["runs", "tests", "latest"].map(|name| reports.join(name));
        let excluded = outputs.iter().filter_map(|output| relative(output, root));
        let mut mounts = Map::new();
        let libraries = program
            .libraries
            .iter()
            .filter(|library| !is_system(library));
        for path in command.mounts.iter().chain(libraries) {
            let real = path.canonicalize().map_err(Error::io(path))?;
            if is_in_project(&real, root) {
                continue;
            }
            let source = if path.is_relative() {
                between(&base, &real)?
            } else {
                text_of(&real)?
            };
            let beside = beside_copy(&real, root).filter(|_| path.is_relative());
            for at in beside.into_iter().chain([text_of(&real)?]) {
                mounts.insert(at, source.clone().into());
            }
        }
        let python = python_of(program).map(|python| {
            if is_in_project(&python, root) {
                between(&base, &python)
            } else {
                text_of(&python)
            }
        });
        let visible = [root]
            .into_iter()
            .chain(command.mounts.iter().map(PathBuf::as_path));
        let mut system = json!({
            "format": 1,
            "name": self.name,
            "binary": binary,
            "args": Vec::from_iter(program.args.iter().map(|arg| portable(arg))),
            "env": Map::from_iter(env),
            "mounts": mounts,
            "cpus": 4,
            "date": date::choose(&self.system_file(), visible),
            "cpu_model": command.cpu_model,
            "disk": { "atomic_sectors": command.is_like_ext4, "journaled_names": command.is_like_ext4 },
            "test": {
                "project": between(&base, root)?,
                "workdir": relative(&program.dir, root),
                "exclude": Vec::from_iter(excluded),
                "timeout": format_duration(command.timeout + command.lateness()),
                "runner": self.runner,
                "cases": Vec::from_iter(cases),
                "max_stall": format_duration(command.max_stall),
            },
            "prepare": command.prepare.as_ref().map(run),
            "checks": command.check.as_ref().map(|check| json!({ "check": run(check) })),
            // Tests crash their children on purpose, and report the result in their exit code.
            "expected_failures": [{ "kind": "child-crash" }],
        });
        if let Some(python) = python {
            system["test"]["python"] = python?.into();
        }
        if !self.variables.inherited.is_empty() {
            system["test"]["inherit"] = self.variables.inherited.clone().into();
        }
        for key in ["args", "env", "prepare", "checks", "test"] {
            add_variables(&mut system[key], &command.secrets);
        }
        Ok(system)
    }
}
