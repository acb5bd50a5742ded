//! The arguments that a command can omit: those that the project supplies, and the latest failure.
//!
//! Arguments are matched by their ids. The command line is parsed twice: once to find out what is
//! missing, and once with those values as defaults.

use crate::{
    invocation::{Invocation, map_commands},
    system_file,
};
use clap::{Arg, Command, builder::Resettable};
use squall_engine::{
    Error, Systems, known,
    project::{self, Subject, UserProject, latest_failure},
    scenario::{find_files, read_source},
    sweep::{PreparedSweep, is_known_list, regressions_dir},
};
use squall_report::CommandLine;
use std::{
    ffi::OsStr,
    path::{Path, PathBuf},
};

/// The commands and ids of the arguments whose usual default is a path in the top directory.
const IN_TOP_DIRECTORY: [(&str, &str); 5] = [
    ("keep", "into"),
    ("night add", "nights"),
    ("night mark-known", "known_failures"),
    ("night page", "histories"),
    ("night page", "out"),
];

/// The commands that work on a failure's plans and samples. They reach the run that a report describes
/// through its original, whereas all others repeat or read that run itself.
const USING_ORIGINAL: [&str; 5] = ["bisect", "explain", "keep", "shrink", "verify"];

/// Makes the arguments optional that may have a default, and states that in their help.
pub(crate) fn optional(program: Command) -> Command {
    map_commands(program, &|name, command| {
        command.mut_args(|arg| {
            let (default, value_name) = match arg.get_id().as_str() {
                "plan" => ("the latest failure", "RUN"),
                "scenario" if arg.is_positional() => ("the project's first scenario", "SCENARIO"),
                "paths" if name != "score" => ("the project's scenarios", "PATHS"),
                _ => return arg,
            };
            let help = arg.get_help().map(ToString::to_string).unwrap_or_default();
            let help = format!("{help} [default: {default}]");
            not_required(arg).value_name(value_name).help(help)
        })
    })
}

fn not_required(arg: Arg) -> Arg {
    arg.required(false)
        .required_unless_present(Resettable::Reset)
}

/// The values of a command's omitted arguments, by id.
#[derive(Default)]
pub(crate) struct Defaults {
    values: Vec<(&'static str, Vec<PathBuf>)>,
    /// The run or scenario that was chosen for the user, as a note.
    pub(crate) choice: Option<String>,
    /// The report directory of the run that was chosen.
    report_dir: Option<PathBuf>,
}

impl Defaults {
    /// Chooses the paths that the command works on, and the directories that it writes to.
    pub(crate) fn of(given: &Invocation, project: Option<&UserProject>) -> Result<Defaults, Error> {
        let mut defaults = Defaults::default();
        let reports = project.map_or(Path::new("reports"), |it| &it.file.reports);
        if given.lacks("plan") {
            let reports = given.paths("reports").pop().unwrap_or(reports.into());
            let failure = latest_failure(&reports, given.name == "check")?;
            defaults.report_dir = Some(failure.dir);
            let run = if USING_ORIGINAL.contains(&given.name.as_str()) {
                failure.original
            } else {
                failure.described
            };
            let shown = CommandLine::quote(&run);
            defaults.choice = Some(format!("using the latest failure, {shown}"));
            defaults.values.push(("plan", vec![run]));
        }
        // The regressions guard the real system, which a sweep with a planted bug does not test.
        let plants_bug = given.name == "sweep" && given.has("bug") && given.has("paths");
        if plants_bug && given.lacks("no_regressions") && regressions_dir().is_some() {
            let note = "with --bug, only the named paths run, and no other regressions";
            defaults.choice = Some(note.to_string());
            defaults
                .values
                .push(("no_regressions", vec!["true".into()]));
        }
        let Some(project) = project else {
            return Ok(defaults);
        };
        let (name, file) = (given.name.as_str(), &project.file);
        let mut set = |id, values| defaults.values.push((id, values));
        set("reports", vec![reports.into()]);
        if file.cheap_repeats {
            set("cheap_repeats", vec!["true".into()]);
        }
        for (_, id) in IN_TOP_DIRECTORY.iter().filter(|it| it.0 == name) {
            set(id, given.usual(id).iter().map(project::path).collect());
        }
        match name {
            _ if given.accepts("sweeps") => set("sweeps", vec![reports.join("latest")]),
            // Otherwise, the job chooses among the directories below `scenarios`.
            _ if given.accepts("scenarios") && file.scenarios != [project::path("scenarios")] => {
                set("scenarios", file.scenarios.clone())
            }
            "sweep" | "tune" if given.lacks("paths") && !given.has("resume") => {
                set("paths", existing_scenarios(project)?.to_vec())
            }
            "lint" if given.lacks("paths") => {
                let list = Some(project::path(known::DEFAULT_FILE)).filter(|it| it.exists());
                let scenarios = existing_scenarios(project)?.iter().chain(&file.system);
                set(
                    "paths",
                    scenarios
                        .cloned()
                        .chain(regressions_dir())
                        .chain(list)
                        .collect(),
                )
            }
            "run" | "plan" | "record" if given.lacks("scenario") => {
                let scenario = first_scenario(project)?;
                let shown = CommandLine::quote(&scenario);
                set("scenario", vec![scenario]);
                defaults.choice = Some(format!("using the scenario {shown}"));
            }
            _ => {}
        }
        Ok(defaults)
    }

    /// Returns the scenarios, plans or saved run that the command works on.
    pub(crate) fn inputs(&self, given: &Invocation) -> Vec<PathBuf> {
        let of = |id: &str| match self.values.iter().find(|it| it.0 == id) {
            Some((_, values)) if given.lacks(id) => values.clone(),
            _ => given.paths(id),
        };
        ["plan", "scenario", "paths", "scenarios"]
            .into_iter()
            .flat_map(of)
            .collect()
    }

    /// Adds the project's system file, and returns it, unless the command tests another system.
    pub(crate) fn choose_system(
        &mut self,
        given: &Invocation,
        project: &UserProject,
        builtin: &Systems,
    ) -> Option<PathBuf> {
        let file = project.file.system.as_ref()?;
        let is_needless = given.has("run_programs")
            || !(given.lacks("system") && given.accepts("node_binary") || given.name == "new")
            || (given.name == "export" && !given.has("portable") && !given.has("standalone"));
        if is_needless {
            return None;
        }
        let source = read_source(file).unwrap_or_default();
        let value = |key| squall_scenario::top_level_text(&source, key);
        let inputs = self.inputs(given);
        let is_for_other = match (given.accepts("plan"), given.name.as_str()) {
            (true, _) => Subject::of(&inputs[0]).is_some_and(|run| {
                run.is_plan && value("name").is_some_and(|name| run.system_file != Some(name))
            }),
            (_, "sweep") if given.has("resume") => {
                let dir = given
                    .paths("resume")
                    .pop()
                    .filter(|it| *it != Path::new(""));
                let reports = given.paths("reports").pop();
                let latest = || {
                    reports
                        .unwrap_or(project.file.reports.clone())
                        .join("latest")
                };
                PreparedSweep::resumed_system_options(&dir.unwrap_or_else(latest)).is_empty()
            }
            // `lint` then reports the errors of the file like those of any other.
            (_, "lint") if matches!(system_file::lint(file), Some(Err(_))) => {
                let is_file = |it: &PathBuf| it.canonicalize().ok() == file.canonicalize().ok();
                find_files(&inputs).is_ok_and(|all| all.iter().any(is_file))
            }
            // A system file replaces the built-in system that has the name of its protocol.
            _ => all_subjects(&inputs, |it| {
                if it.is_plan {
                    it.system_file.is_none()
                } else {
                    names_built_in(it, builtin) && it.system != value("protocol")
                }
            }),
        };
        if is_for_other {
            return None;
        }
        self.values.push(("system", vec![file.clone()]));
        Some(file.clone())
    }

    /// Returns the system file of the sweep whose failure was chosen, if the command lacks one. It is
    /// only shown, because a saved run must not start programs.
    pub(crate) fn system_of_latest_failure(&self, given: &Invocation) -> Option<PathBuf> {
        let needs_system =
            given.lacks("system") && (given.name != "export" || given.has("standalone"));
        let dir = self.report_dir.as_ref().filter(|_| needs_system)?;
        let options = PreparedSweep::resumed_system_options(dir);
        let (_, file) = options.into_iter().find(|(name, _)| name == "--system")?;
        Some(file.into())
    }

    /// Returns `program` with these defaults for the command `name`.
    pub(crate) fn apply(&self, program: Command, name: &str) -> Command {
        let with_default = |arg: Arg| {
            let Some((_, values)) = self.values.iter().find(|it| arg.get_id() == it.0) else {
                return arg;
            };
            // clap's defaults are `'static`.
            let leak = |path: &PathBuf| -> &'static OsStr {
                Box::leak(path.clone().into_os_string().into_boxed_os_str())
            };
            not_required(arg).default_values(values.iter().map(leak))
        };
        map_commands(program, &|other, command| {
            if other == name {
                command.mut_args(with_default)
            } else {
                command
            }
        })
    }
}

/// Returns whether `subject` names one of the `builtin` systems that needs no system file.
pub(crate) fn names_built_in(subject: &Subject, builtin: &Systems) -> bool {
    let pack = subject.system.as_ref().and_then(|it| builtin.get(it).ok());
    subject.system_file.is_none() && pack.is_some_and(|pack| !pack.catalog().needs_system_file)
}

/// Returns whether `inputs` have scenarios or plans, all of which satisfy `test`.
pub(crate) fn all_subjects(inputs: &[PathBuf], test: impl Fn(&Subject) -> bool) -> bool {
    let files = match inputs {
        [run] if run.join("plan.yaml").exists() => vec![run.clone()],
        _ => find_files(inputs).unwrap_or_default(),
    };
    !files.is_empty()
        && files
            .iter()
            .all(|it| Subject::of(it).is_some_and(|it| test(&it)))
}

fn existing_scenarios(project: &UserProject) -> Result<&[PathBuf], Error> {
    match project.file.scenarios.iter().find(|path| !path.exists()) {
        None => Ok(&project.file.scenarios),
        Some(path) => Err(Error::invalid_file(
            &project::path(squall_init::PROJECT_FILE),
            format!(
                "{} does not exist: create it, or change `scenarios`",
                path.display()
            ),
        )),
    }
}

/// Returns the project's first scenario that is neither a canary nor a plan.
fn first_scenario(project: &UserProject) -> Result<PathBuf, Error> {
    let is_ordinary = |path: &PathBuf| {
        !is_known_list(path)
            && system_file::lint(path).is_none()
            && Subject::of(path).is_some_and(|it| !it.is_plan && !it.is_canary)
    };
    let files = find_files(existing_scenarios(project)?)?;
    files.into_iter().find(is_ordinary).ok_or_else(|| {
        Error::Usage(format!(
            "the project has no scenario other than canaries and plans: name a file, or write one \
             with `{}`",
            squall_report::command("new FILE")
        ))
    })
}
