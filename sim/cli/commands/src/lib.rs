//! Squall's command line. Call [`main`] with the systems under test.
//!
//! Each subcommand parses its arguments, calls `squall-engine` and prints the result.

// Its macros apply only to the modules that follow it.
#[macro_use]
mod streams;

#[cfg(feature = "binary")]
mod archive;
mod budget;
mod command_line;
mod commands;
mod defaults;
mod format;
mod groups;
mod harness;
mod help;
mod invocation;
mod limits;
mod outputs;
#[cfg(feature = "binary")]
mod resume;
mod seed_range;
mod sweep_report;
mod system_file;
mod terminal;
mod worker;

pub use command_line::command;
pub use squall_engine::Exit;

use clap::FromArgMatches;
use command_line::{Cli, Command};
use defaults::{Defaults, all_subjects, names_built_in};
use invocation::Invocation;
use squall_engine::{
    Error, Systems, process,
    project::{self, UserProject},
};
use squall_run::Pack;
use std::{path::PathBuf, process::ExitCode, sync::Arc};
use system_file::SystemOptions;

/// The commands that run simulations of the selected system.
const SIMULATING: [&str; 9] = [
    "run", "sweep", "replay", "debug", "shrink", "explain", "keep", "verify", "score",
];

/// The commands that do the same in every project.
const WITHOUT_PROJECT: [&str; 3] = ["init", "examples", "completions"];

/// The reason why a command ends early.
enum Stop {
    /// The arguments are invalid, or they request the help or the version.
    Arguments(clap::Error),
    Failed(Error),
}

impl From<clap::Error> for Stop {
    fn from(error: clap::Error) -> Stop {
        Stop::Arguments(error)
    }
}

impl From<Error> for Stop {
    fn from(error: Error) -> Stop {
        Stop::Failed(error)
    }
}

/// Parses the command line, runs the subcommand with these systems under test, and returns the
/// exit code.
pub fn main(systems: Vec<Arc<dyn Pack>>) -> ExitCode {
    harness::adopt_program_name();
    let result = worker::systems(Systems::new(systems)).map_err(Stop::from);
    let result = result.and_then(|systems| match squall_engine::serve_if_worker(&systems) {
        Some(code) => Ok(code),
        None => run(&systems).map(ExitCode::from),
    });
    let fail = |error: Error| {
        terminal::print_error(&error);
        ExitCode::from(error.code())
    };
    let code = result.unwrap_or_else(|stop| match stop {
        Stop::Arguments(error) if error.use_stderr() => {
            _ = error.print();
            Exit::Usage.into()
        }
        Stop::Arguments(help) => {
            streams::note(help.print());
            Exit::Ok.into()
        }
        Stop::Failed(error) => fail(error),
    });
    streams::check().map_or_else(fail, |()| code)
}

fn run(builtin: &Systems) -> Result<Exit, Stop> {
    let program = command_line::command();
    let given = help::parse(defaults::optional(program.clone()))?;
    let given = Invocation::new(&program, &given);
    let simulates = SIMULATING.contains(&given.name.as_str());
    if simulates && builtin.all().iter().any(|pack| !pack.may_share_process()) {
        process::restart_with_fixed_addresses();
    }
    let (defaults, project_system) = find_defaults(&given, builtin)?;
    let matches = defaults
        .apply(program.clone(), &given.name)
        .try_get_matches_from(groups::arguments())?;
    let mut command = Cli::from_arg_matches(&matches)?.command;
    let complete = Invocation::new(&program, &matches);
    outputs::check(&complete)?;
    let complete = complete.matches;
    let mut options = if given.accepts("node_binary") {
        SystemOptions::from_arg_matches(&complete)?
    } else {
        SystemOptions::default().or_file(project_system)
    };
    if let Command::Night(args) = &mut command {
        args.enter_project(&mut options)?;
    }
    #[cfg(feature = "binary")]
    if let Command::Sweep(args) = &command
        && let Ok(Some(dir)) = args.resume_dir()
    {
        options = resume::system_options(&dir, &given, options)?;
    }
    #[cfg(feature = "binary")]
    let unpacked = archive::enter_if_chosen(&given, &complete, &options, builtin)?;
    #[cfg(not(feature = "binary"))]
    let unpacked = None::<(Systems, ())>;
    let systems = match (&unpacked, given.name.as_str()) {
        (Some((systems, _)), _) => systems.clone(),
        // These commands load the system file themselves.
        (None, "export" | "doctor") => builtin.clone(),
        (None, _) => options.apply(builtin, simulates)?,
    };
    let systems = systems.with_limits(command_line::limits(&given)?);
    if let Command::Run(_) | Command::Sweep(_) = command {
        options.warn_about_host();
        options.check_default_system(&defaults.inputs(&given), builtin)?;
    }
    if let Command::Run(_) | Command::Sweep(_) | Command::Lint(_) = command {
        options.warn_about_ports();
    }
    if simulates {
        options.check_project()?;
        options.warn_about_project();
    }
    let requires_current = matches!(
        command,
        Command::Run(_) | Command::Sweep(_) | Command::Score(_)
    );
    if simulates
        && !requires_current
        && let Some(stale) = options.stale_program()
    {
        eprintln!("warning: {stale}");
    }
    systems.on_cloning_disabled(|reason| {
        eprintln!(
            "note: each run repeats the setup phase, because cloning is not possible: {reason}"
        );
    });
    if !matches!(command, Command::Score(_)) {
        systems.on_measured(|text| eprintln!("{text}"));
    }
    match dispatch(command, &options, &systems, builtin) {
        Err(error) if error.exit() == Exit::NonDeterminism => {
            terminal::print_error(&error);
            let runs_binaries = systems.all().iter().any(|pack| pack.runs_binaries());
            terminal::print_nondeterminism_causes(runs_binaries);
            Ok(Exit::NonDeterminism)
        }
        result => Ok(result?),
    }
}

/// Returns the values of the omitted arguments, and the project's system file if that applies. In
/// the project of a Rust harness, this may instead replace the process with that harness.
fn find_defaults(
    given: &Invocation,
    builtin: &Systems,
) -> Result<(Defaults, Option<PathBuf>), Error> {
    let (run, mut ignored) = (given.paths("plan").pop(), Vec::new());
    let project = if WITHOUT_PROJECT.contains(&given.name.as_str()) {
        None
    } else {
        UserProject::find(run.as_deref(), &mut ignored)?
    };
    project.iter().for_each(|it| project::set_root(&it.root));
    let defaults = Defaults::of(given, project.as_ref());
    // A harness has its own system, which no project replaces.
    let is_squall = builtin
        .all()
        .iter()
        .any(|pack| pack.catalog().needs_system_file);
    let project = project.filter(|_| is_squall);
    if let (Some(project), Ok(defaults)) = (&project, &defaults)
        && let Some(dir) = &project.file.harness
        && harness::is_needed(given)
        && !all_subjects(&defaults.inputs(given), |it| names_built_in(it, builtin))
    {
        return Err(harness::exec(&project.root, dir));
    }
    ignored.iter().for_each(|file| eprintln!("warning: {file}"));
    let mut defaults = defaults?;
    defaults
        .choice
        .iter()
        .for_each(|it| eprintln!("note: {it}"));
    if let Some(file) = project.as_ref().and_then(|it| it.file.system.as_ref()) {
        squall_report::set_project_system(file);
    }
    let system = project.and_then(|it| defaults.choose_system(given, &it, builtin));
    if let (None, Some(file)) = (&system, defaults.system_of_latest_failure(given)) {
        eprintln!(
            "note: it ran with `--system {}`",
            squall_report::CommandLine::quote(file)
        );
    }
    Ok((defaults, system))
}

fn dispatch(
    command: Command,
    options: &SystemOptions,
    systems: &Systems,
    builtin: &Systems,
) -> Result<Exit, Error> {
    match command {
        #[cfg(feature = "binary")]
        Command::Test(args) => commands::test::run(&args, systems),
        Command::Run(args) => commands::run::run(&args, options, systems),
        Command::Sweep(args) => commands::sweep::run(&args, options, systems),
        Command::Replay(args) => commands::replay::run(&args, systems),
        Command::Debug(args) => commands::debug::run(&args, systems),
        Command::Shrink(args) => commands::shrink::run(&args, systems),
        Command::Explain(args) => commands::explain::run(&args, systems),
        Command::Merge(args) => commands::merge::run(&args),
        Command::Night(args) => commands::night::run(&args, options, systems),
        Command::Score(args) => commands::score::run(&args, options, systems),
        Command::Bisect(args) => commands::bisect::run(&args, options, systems),
        Command::Tune(args) => commands::tune::run(&args, systems),
        Command::Export(args) => commands::export::run(&args, options, systems),
        Command::Keep(args) => commands::keep::run(&args, systems),
        Command::Verify(args) => commands::verify::run(&args, options, systems),
        Command::Record(args) => commands::record::run(&args, options, systems),
        Command::Check(args) => commands::check::run(&args, systems),
        Command::Plan(args) => commands::plan::run(&args, systems),
        Command::Lint(args) => commands::lint::run(&args, systems, builtin),
        Command::New(args) => commands::new::run(&args, systems),
        #[cfg(feature = "cluster")]
        Command::Examples(args) => commands::examples::run(&args, systems),
        Command::Init(args) => commands::init::run(&args),
        Command::Schema(args) => commands::schema::run(&args, systems),
        Command::List(args) => commands::list::run(&args, systems, options),
        #[cfg(feature = "cluster")]
        Command::Bench(args) => commands::bench::run(&args, systems),
        #[cfg(feature = "binary")]
        Command::Doctor(args) => commands::doctor::run(&args, options, systems),
        Command::Completions { shell } => {
            let mut script = Vec::new();
            clap_complete::generate(
                shell,
                &mut defaults::optional(command_line::command()),
                "squall",
                &mut script,
            );
            print!("{}", String::from_utf8_lossy(&script));
            Ok(Exit::Ok)
        }
    }
}
