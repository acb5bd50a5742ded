//! `squall check`: checks a history recorded by Squall or by another tool.

use crate::{
    format::FormatOf,
    system_file,
    terminal::{Progress, print_error},
};
use serde_json::Value;
use squall_engine::{
    Error, Exit, Systems,
    artifacts::SavedRun,
    bundle::{self, RunInput},
    check::{CheckEvent, CheckOptions, CheckOutcome, RecordsChecker, check, to_edn},
    interrupt,
    process::rss_mb,
    project::Subject,
};
use squall_input::units;
use squall_linear::{InitialState, formats, txn::Level};
use squall_report::{CheckReport, CommandLine, Format, ReportKind, Symptoms, system_label};
use std::{
    collections::BTreeSet,
    panic::{AssertUnwindSafe, catch_unwind},
    path::{Path, PathBuf},
    sync::atomic::{AtomicBool, Ordering},
    time::Duration,
};

#[cfg(feature = "cluster")]
const RECORDS_CHECKER: Option<RecordsChecker> = Some(RecordsChecker {
    input: "a report of etcd's robustness tests",
    model: "kv",
    check: squall_etcd_model::robustness::check,
    describe: squall_etcd_model::robustness::describe_calls,
});
#[cfg(not(feature = "cluster"))]
const RECORDS_CHECKER: Option<RecordsChecker> = None;

#[derive(clap::Args)]
pub(crate) struct Args {
    /// A saved run, an exported zip, or a history: Squall's history.jsonl, EDN, JSON, or a Jepsen or
    /// Porcupine log. A history may be gzipped, or `-` for standard input. Several are checked in turn
    #[arg(required = true)]
    plan: Vec<PathBuf>,
    /// The system that a Squall history came from, by its name or its system file [default: that
    /// of the saved run, or the first system that can parse the history's operations]
    #[arg(long, value_name = "NAME|FILE")]
    system: Option<String>,
    /// The model to check against (see `squall list models`). If omitted for a Squall history, all
    /// checkers are run
    #[arg(long, value_name = "NAME")]
    model: Option<String>,
    /// The output format (see `squall list formats`)
    #[arg(long, value_name = "NAME", default_value = "text", value_parser = FormatOf(ReportKind::Check))]
    format: &'static Format,
    /// Short for --format json
    #[arg(long, conflicts_with = "format")]
    json: bool,
    /// For a valid history, print an order of the calls that explains every response
    #[arg(long, requires = "model")]
    witness: bool,
    /// Stop after this much CPU time for one history, including parsing and explanation: `10s`, `500ms`
    #[arg(long, value_name = "TIME", value_parser = units::time_limit)]
    budget: Option<Duration>,
    /// Stop when the process uses this much memory: `256MB`, `2GB`
    #[arg(long, value_name = "SIZE", value_parser = units::size)]
    memory_limit: Option<u64>,
    /// Read values as `[key value]` pairs, as in jepsen.independent, and check each key separately
    #[arg(long)]
    independent: bool,
    /// Treat a read that returns nil as proof that the value was absent; with `=false`, such a read
    /// has an unknown result, as in Knossos
    #[arg(long, value_name = "BOOL", action = clap::ArgAction::Set, default_value_t = true)]
    #[arg(num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    nil_means_absent: bool,
    /// The initial state: a value (`0`), values by key (`x=0,y=0`), or `unknown` for an excerpt of
    /// a history
    #[arg(long, value_name = "VALUE", requires = "model", value_parser = parse_initial)]
    initial: Option<InitialState>,
    /// The isolation level for list-append and rw-register: `read-uncommitted`, `read-committed`,
    /// `repeatable-read`, `snapshot-isolation`, `strong-session-snapshot-isolation`,
    /// `serializable`, `strong-session-serializable` or `strict-serializable` (the default)
    #[arg(long, value_name = "LEVEL", requires = "model", value_parser = parse_isolation)]
    isolation: Option<Level>,
    /// Allow negative balances in the `bank` model, like Jepsen's `:negative-balances? true`
    #[arg(long, requires = "model")]
    allow_negative_balances: bool,
    /// CPU time for minimizing the counterexample after the verdict: `0`, `10s`, or `full` for no
    /// limit [default: until the whole check has used 2s, but at least 500ms]
    #[arg(long, value_name = "TIME", requires = "model", value_parser = parse_explain_time)]
    explain: Option<Duration>,
    /// Print the history in this format, for use by other tools, instead of checking it
    #[arg(long, value_name = "FORMAT", value_parser = ["edn"])]
    #[arg(conflicts_with_all = ["model", "format", "json", "nil_means_absent"])]
    #[arg(conflicts_with_all = ["budget", "memory_limit"])]
    export: Option<String>,
}

fn parse_explain_time(text: &str) -> Result<Duration, String> {
    if text.eq_ignore_ascii_case("full") {
        return Ok(Duration::MAX);
    }
    units::time_limit(text).map_err(|error| format!("{error}, or use `full` for no limit"))
}

fn parse_initial(text: &str) -> Result<InitialState, String> {
    let expected = "a value such as `0`, values by key such as `x=0,y=0`, or `unknown`";
    formats::initial(text).map_err(|error| format!("{error}: expected {expected}"))
}

fn parse_isolation(text: &str) -> Result<Level, String> {
    Level::from_name(text).ok_or_else(|| {
        let names: Vec<&str> = Level::ALL.iter().map(|(_, name)| *name).collect();
        let names = names.join(", ");
        format!("unknown isolation level `{text}`; expected one of {names}")
    })
}

impl Args {
    /// Fails unless the histories can be checked by one command.
    fn require_separable(&self, format: &Format) -> Result<(), Error> {
        let is_listable = [Format::TEXT.name, Format::JSON.name].contains(&format.name);
        let runs = self.plan.iter().filter_map(|it| Subject::of(it));
        let systems = runs
            .filter(|it| it.is_plan)
            .map(|it| (it.system, it.system_file));
        let message = if self.export.is_some() || !is_listable {
            "several histories need --format text or json: for another output, name one at a time"
        } else if self.plan.iter().filter(|it| *it == "-").count() > 1 {
            "standard input has only one history: pass `-` once"
        } else if systems.collect::<BTreeSet<_>>().len() > 1 {
            "these runs belong to different systems: check the runs of each system by themselves"
        } else {
            return Ok(());
        };
        Err(Error::Usage(message.to_string()))
    }
}

pub(crate) fn run(args: &Args, systems: &Systems) -> Result<Exit, Error> {
    let format = if args.json { Format::JSON } else { args.format };
    let (system, systems) = &system_file::name_or_file(args.system.as_deref(), systems)?;
    let mut turn = Turn {
        index: 0,
        exit: Exit::Ok,
    };
    if args.plan.len() == 1 {
        return check_one(args, turn, format, (*system, systems));
    }
    args.require_separable(format)?;
    while turn.index < args.plan.len() && !interrupt::flag().load(Ordering::Relaxed) {
        let exit = check_one(args, turn, format, (*system, systems)).unwrap_or_else(|error| {
            print_error(&error);
            error.exit()
        });
        (turn.index, turn.exit) = (turn.index + 1, worse(turn.exit, exit));
    }
    if turn.index < args.plan.len() {
        Ok(worse(give_up(&args.plan[turn.index..]), Exit::Interrupted))
    } else {
        Ok(turn.exit)
    }
}

/// The position of a history among the arguments, and the exit code for those before it.
#[derive(Clone, Copy)]
struct Turn {
    index: usize,
    exit: Exit,
}

/// Returns the exit code for two histories.
fn worse(a: Exit, b: Exit) -> Exit {
    std::cmp::max_by_key(a, b, |exit| match exit {
        Exit::Ok => 0,
        Exit::Inconclusive => 1,
        Exit::Violation => 3,
        Exit::Interrupted => 4,
        _ => 2,
    })
}

/// Reports that these histories stay unchecked, and returns their exit code.
fn give_up(paths: &[PathBuf]) -> Exit {
    let Some(next) = paths.first() else {
        return Exit::Ok;
    };
    let (count, next) = (paths.len(), CommandLine::quote(next));
    eprintln!("warning: {count} of the histories were not checked, starting with {next}");
    Exit::Inconclusive
}

fn check_one(
    args: &Args,
    turn: Turn,
    format: &'static Format,
    (system, systems): (Option<&str>, &Systems),
) -> Result<Exit, Error> {
    let (path, rest) = (&args.plan[turn.index], &args.plan[turn.index + 1..]);
    let input = Input::open(path)?;
    let saved = input.subject.as_ref();
    // The parser knows the present names of the systems of earlier releases.
    let plan = input
        .history
        .parent()
        .map(|dir| SavedRun::new(dir).load_plan(systems));
    let stated = saved.and_then(|it| it.system.as_deref());
    let present = plan.and_then(Result::ok).map(|it| it.system.clone());
    let system = system.or(stated
        .map(|it| present.as_deref().unwrap_or(it))
        .filter(|_| input.is_run));
    // A plan omits `system` if that is the default.
    let default = systems.all().first().map(|pack| pack.name());
    let name = system.or(saved.and_then(|it| it.system.as_deref().or(default)));
    let file = match systems.binary_system() {
        Some(binary) => Some(binary.name.clone()),
        None => saved.and_then(|it| it.system_file.clone()),
    };
    let options = CheckOptions {
        system: system.map(str::to_string),
        model: args.model.clone(),
        witness: args.witness,
        omit_call_details: !format.shows_calls(),
        time_limit: args.budget,
        count_startup_time: turn.index == 0,
        memory_limit: args.memory_limit,
        independent: args.independent,
        skips_nil_reads: !args.nil_means_absent,
        initial: args.initial.clone(),
        isolation: args.isolation,
        allow_negative_balances: args.allow_negative_balances,
        explain_time: args.explain,
        records_checker: RECORDS_CHECKER,
    };
    if args.export.is_some() {
        print!("{}", to_edn(&input.history, &options, systems)?);
        return Ok(Exit::Ok);
    }
    let printer = Printer {
        format,
        name: path.display().to_string(),
        earlier: turn.exit,
        rest,
        system: name.map(|it| (it.to_string(), file)),
        progress: Progress::new(),
        head_printed: AtomicBool::new(false),
    };
    let on_event = |event: CheckEvent<'_>| printer.on_event(event);
    let outcome = check(
        &input.history,
        &options,
        systems,
        interrupt::flag(),
        &on_event,
    )?;
    let exit = printer.print(&outcome);
    // The process is about to exit, and freeing a long history takes as long as checking it.
    if rest.is_empty() {
        std::mem::forget(outcome);
    }
    exit
}

/// The history that the user named.
struct Input {
    history: PathBuf,
    /// True if the user named a saved run or an archive.
    is_run: bool,
    /// The system of the plan, if the history belongs to a saved run.
    subject: Option<Subject>,
    _unpacked: Option<RunInput>,
}

impl Input {
    fn open(path: &Path) -> Result<Input, Error> {
        let is_run = bundle::is_archive(path) || SavedRun::new(path).plan_path().exists();
        let unpacked = is_run.then(|| RunInput::open(path)).transpose()?;
        let history = match &unpacked {
            Some(run) => SavedRun::new(&run.path).history_path(),
            None => path.to_path_buf(),
        };
        if is_run && !history.exists() {
            let command = CommandLine::replay(path).arg("--save");
            let reason = format!("only its plan was saved: record its history with `{command}`");
            return Err(Error::invalid_file(path, reason));
        }
        let run = history.parent().map(SavedRun::new);
        let run = run.filter(|run| run.history_path() == history);
        let is_saved = |run: &SavedRun| is_run || run.digest().is_some();
        Ok(Input {
            subject: run
                .filter(is_saved)
                .and_then(|run| Subject::of(&run.plan_path())),
            history,
            is_run,
            _unpacked: unpacked,
        })
    }
}

/// Returns `report` as a JSON object, with the name of its system.
pub(super) fn to_json(report: &CheckReport<'_>, system: &str) -> Result<Value, Error> {
    json_with(report, &Symptoms::new(), system)
}

fn json_with(report: &CheckReport<'_>, symptoms: &Symptoms, system: &str) -> Result<Value, Error> {
    let rest = Format::JSON.check_rest_with(report, symptoms)?;
    let text = Format::JSON.check_head(report)? + &rest;
    let mut object: Value = serde_json::from_str(&text).expect("this format is one JSON object");
    object["system"] = system.into();
    Ok(object)
}

/// Prints a report in two parts: the verdict as soon as it is known, and the explanation later.
struct Printer<'p> {
    format: &'static Format,
    /// The input, as the user named it.
    name: String,
    /// The exit code for the earlier inputs, and the later ones.
    earlier: Exit,
    rest: &'p [PathBuf],
    /// The name of the system and that of its system file, if they are known.
    system: Option<(String, Option<String>)>,
    progress: Progress,
    head_printed: AtomicBool,
}

impl Printer<'_> {
    fn report<'a>(&self, outcome: &'a CheckOutcome) -> CheckReport<'a> {
        CheckReport {
            file: self.name.clone(),
            ..outcome.report_with(self.format.name == Format::TEXT.name)
        }
    }

    fn on_event(&self, event: CheckEvent<'_>) {
        match event {
            CheckEvent::Progress { stage, cpu } => self.progress.update(|| {
                format!(
                    "{stage}, {:.0} CPU-seconds, {:.0} MB (Ctrl-C prints the results so far)",
                    cpu.as_secs_f64(),
                    rss_mb()
                )
            }),
            // An error here occurs again, and is reported, when the whole report is printed.
            CheckEvent::Violation(outcome) => _ = self.print_head(outcome),
            CheckEvent::Overrun(outcome) => {
                // The process must exit even if printing panics.
                let exit = match catch_unwind(AssertUnwindSafe(|| self.print(outcome))) {
                    Ok(result) => result.unwrap_or_else(|error| error.exit()),
                    Err(_) => Exit::Harness,
                };
                let exit = worse(worse(self.earlier, exit), give_up(self.rest));
                let written = crate::streams::check().inspect_err(crate::terminal::print_error);
                std::process::exit(written.map_or(Exit::Usage, |()| exit) as i32);
            }
            _ => {}
        }
    }

    /// Prints the first part of the report, which holds the verdict, unless it has already been
    /// printed.
    fn print_head(&self, outcome: &CheckOutcome) -> Result<(), Error> {
        self.progress.clear();
        let mut head = self.format.check_head(&self.report(outcome))?;
        if let Some((system, file)) = &self.system
            && self.format.for_people
            && let Some(end) = head.find('\n')
        {
            head.insert_str(
                end,
                &format!(" on {}", system_label(system, file.as_deref())),
            );
        }
        if !self.head_printed.swap(true, Ordering::Relaxed) {
            print!("{head}");
        }
        Ok(())
    }

    /// Prints the parts of the report that have not been printed yet, and returns the exit code.
    fn print(&self, outcome: &CheckOutcome) -> Result<Exit, Error> {
        self.print_head(outcome)?;
        let (report, symptoms) = (self.report(outcome), outcome.symptoms());
        match &self.system {
            Some((system, file)) if self.format.name == Format::JSON.name => {
                let system = file.as_ref().unwrap_or(system);
                println!("{}", json_with(&report, symptoms, system)?)
            }
            _ => print!("{}", self.format.check_rest_with(&report, symptoms)?),
        }
        Ok(outcome.exit())
    }
}
