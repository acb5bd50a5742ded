//! `squall sweep`: runs many seeds of many scenarios in supervised processes, and records each result.

mod args;
mod budget;
pub(crate) mod item;
pub(crate) mod legacy;
mod part;
pub(crate) mod report;
mod running;
mod select;
pub(crate) mod state;

use crate::terminal::columns;
pub(crate) use args::Args;
use budget::{Options, millis};
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use item::{Item, expected, items};
use report::{Output, exit, report, shrink_each, small, write_page};
use running::{BUDGET_SPENT, Running, Stop};
use select::Selection;
use squall_engine::scenario::find_files;
use squall_engine::{
    Aborted, Error, Exit, NONDETERMINISM_CAUSES, Systems, artifacts::create_report_dir,
    clock::unix_ms, process::hostname, scenario::load, supervise::Limits,
};
use squall_report::{CommandLine, Format, Sweep};
use state::{Asked, State};
use std::{
    fs,
    io::IsTerminal,
    path::{Path, PathBuf},
    sync::{
        Mutex,
        atomic::{AtomicBool, AtomicUsize},
    },
};

/// The list of runs is held in memory.
pub(crate) const SEEDS_MAX: u64 = 2_000_000;

/// The default number of seeds.
const COUNT: u64 = 20;

/// The JUnit report of a shard without runs.
const EMPTY_JUNIT: &str = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuites name=\"squall\" tests=\"0\" failures=\"0\" errors=\"0\"/>\n";

pub(crate) fn run(args: &Args, systems: &Systems) -> Result<Exit, Error> {
    with_junit(&args.output, || sweep(args, systems))
}

/// Runs `command`, and ensures that the `--junit` file is red unless it succeeds, even if the process is killed.
pub(crate) fn with_junit(
    output: &Output,
    command: impl FnOnce() -> Result<Exit, Error>,
) -> Result<Exit, Error> {
    let write_error = |message: &str| {
        let mut sweep = Sweep::default();
        sweep.context.incomplete = Some(message.to_string());
        write_junit(output, &sweep)
    };
    // If the file cannot be written, the final report returns that error.
    _ = write_error("the sweep did not finish");
    command()
        .inspect(|exit| _ = (*exit == Exit::Nothing).then(|| write_error("nothing was run")))
        .inspect_err(|failure| {
            // Aborted runs are in the report that has been written already.
            if !matches!(failure, Error::Aborted(_)) {
                _ = write_error(failure.to_string().trim());
            }
        })
}

fn write_junit(output: &Output, sweep: &Sweep) -> Result<(), Error> {
    let Some(path) = &output.junit else {
        return Ok(());
    };
    path.parent()
        .map_or(Ok(()), fs::create_dir_all)
        .map_err(Error::io(path))?;
    fs::write(path, Format::JUNIT.sweep(sweep)?).map_err(Error::io(path))
}

/// Prints and writes the reports, and returns the exit code. A verdict takes precedence over a report that could not be written.
pub(crate) fn finish(
    output: &Output,
    sweep: &Sweep,
    dir: &Path,
    stop: Option<Stop>,
) -> Result<Exit, Error> {
    let exit = match exit(sweep, stop, sweep.context.strict) {
        Exit::Ok if !sweep.passed() => Exit::Inconclusive,
        exit => exit,
    };
    match report(output, sweep, dir) {
        Err(failure) if exit == Exit::Ok => return Err(failure),
        Err(failure) => crate::terminal::print_error(&failure),
        Ok(()) => {}
    }
    if exit == Exit::NonDeterminism {
        eprintln!("{NONDETERMINISM_CAUSES}");
    }
    let failures = sweep.failures();
    let aborted: Option<Vec<Aborted>> = failures
        .iter()
        .filter(|r| r.verdict > squall_report::Ending::Invalid)
        .map(|r| Aborted::from_record(r))
        .collect();
    match aborted
        .into_iter()
        .flatten()
        .min_by_key(|aborted| aborted.is_stuck)
    {
        Some(aborted) if exit == Exit::Harness => Err(Error::Aborted(aborted)),
        _ => Ok(exit),
    }
}

fn sweep(args: &Args, systems: &Systems) -> Result<Exit, Error> {
    let (mut asked, dir) = match &args.resume {
        Some(dir) => resume(dir, args)?,
        None => (ask(args, systems)?, PathBuf::new()),
    };
    let is_budget_spent =
        args.time_budget.is_none() && asked.ended.as_deref() == Some(BUDGET_SPENT);
    let options = options(args, asked.options.take().unwrap_or_default());
    (asked.options, asked.ended, asked.ended_after, asked.merged) =
        (Some(options.clone()), None, None, vec![]);
    asked.scenarios = Selection::new(&asked, systems)?.chosen(systems);
    if asked.seeds.1 - asked.seeds.0 > SEEDS_MAX {
        return Err(Error::Usage(format!(
            "a sweep can have at most {SEEDS_MAX} seeds: split the range into several sweeps"
        )));
    }
    let mut items: Vec<Item<'_>> =
        items(&asked.scenarios, asked.seeds.0..asked.seeds.1, asked.shard).collect();
    if items.is_empty() && (asked.scenarios.is_empty() || asked.seeds.0 == asked.seeds.1) {
        eprintln!("nothing is selected: no scenario was found");
        return Ok(Exit::Nothing);
    }
    let selected = expected(items.iter().copied());
    if args.dry_run {
        selected.iter().for_each(|one| {
            println!(
                "{}\t{}\t{}",
                one.scenario,
                one.seeds,
                CommandLine::quote(&one.file.0)
            )
        });
        return Ok(Exit::Ok);
    }
    let dir = if args.resume.is_some() {
        dir
    } else {
        create_report_dir(&args.reports)?
    };
    asked.save(&dir)?;
    let mut state = State::open(&dir)?;
    if let (true, Some((i, n))) = (items.is_empty(), asked.shard) {
        println!(
            "shard {i} of {n} has nothing to do: the other shards have all runs\nrecords: {}",
            dir.display()
        );
        return args
            .output
            .junit
            .as_ref()
            .map_or(Ok(()), |path| {
                fs::write(path, EMPTY_JUNIT).map_err(Error::io(path))
            })
            .map(|()| Exit::Ok);
    }
    // Another process may still be running this sweep, so successive processes start at opposite ends.
    if state.number.is_multiple_of(2) {
        let first = items.iter().take_while(|item| !item.is_ordinary()).count();
        items[first..].reverse();
    }
    let remaining = |budget: u64| {
        if is_budget_spent {
            0
        } else {
            budget.saturating_sub(state.usage.busy_ms(options.budget_since))
        }
    };
    let remaining = options.time_budget_ms.map(remaining);
    if remaining == Some(0) && args.resume.is_some() {
        eprintln!(
            "note: the time budget is spent; to run more seeds, resume with a new --time-budget"
        );
    }
    let interrupted = squall_engine::interrupt::flag().clone();
    let plain = !std::io::stderr().is_terminal();
    let bar = ProgressBar::with_draw_target(
        Some(items.len() as u64),
        if plain {
            ProgressDrawTarget::hidden()
        } else {
            ProgressDrawTarget::stderr()
        },
    );
    bar.set_style(
        ProgressStyle::with_template("{bar:30} {pos}/{len} runs, {msg}, {eta} left")
            .expect("a constant template"),
    );
    let running = Running {
        items,
        selected,
        state: Mutex::new(state),
        next: AtomicUsize::new(0),
        interrupted: interrupted.clone(),
        stop: Mutex::new(None),
        deadline: remaining.map(|remaining| unix_ms().saturating_add(remaining)),
        limits: Limits {
            timeout: options.timeout(),
            memory: options.memory_limit,
        },
        options: options.clone(),
        dir: dir.clone(),
        bugs: asked.bugs.clone(),
        own: own_binary()?,
        can_fork: AtomicBool::new(true),
        bar,
        plain,
    };
    let jobs = args
        .jobs
        .unwrap_or_else(|| std::thread::available_parallelism().map_or(1, |n| n.get() as u64));
    let worked: Vec<Result<(), Error>> = std::thread::scope(|scope| {
        // An error stops all workers. The completed runs are still reported.
        let work = || running.work().inspect_err(|_| running.halt(Stop::Failed));
        let workers: Vec<_> = (0..jobs).map(|_| scope.spawn(work)).collect();
        let panicked = || {
            Err(Error::Run(squall_run::RunError::Harness(
                "a worker of the sweep panicked".to_string(),
            )))
        };
        workers
            .into_iter()
            .map(|w| w.join().unwrap_or_else(|_| panicked()))
            .collect()
    });
    running.bar.finish_and_clear();
    let worked = worked.into_iter().collect::<Result<(), Error>>();
    let stop = if worked.is_ok() {
        *running
            .stop
            .lock()
            .unwrap_or_else(std::sync::PoisonError::into_inner)
    } else {
        Some(Stop::Failed)
    };
    let mut sweep = running.swept(stop);
    (sweep.columns, sweep.context) = (columns(), asked.context());
    sweep.context.strict = options.strict;
    match stop {
        Some(Stop::Failures | Stop::Time | Stop::Quiet) => {
            (asked.ended, asked.ended_after) = (sweep.cut_short.clone(), Some(sweep.runs()));
            asked.save(&dir)?;
        }
        Some(Stop::Interrupt | Stop::Failed) => {
            sweep.context.incomplete.clone_from(&sweep.cut_short)
        }
        None => {}
    }
    if options.shrink && sweep.context.incomplete.is_none() && !sweep.failures().is_empty() {
        // A job that is killed while shrinking still has its reports. `finish` writes them again and handles errors.
        _ = (write_page(&sweep, &dir), write_junit(&args.output, &sweep));
        shrink_each(&sweep, systems, &interrupted);
        sweep.small = small(&sweep);
    }
    let exit = finish(&args.output, &sweep, &dir, stop);
    worked.and(exit)
}

/// Overrides the stored or default options with those on the command line.
fn options(args: &Args, stored: Options) -> Options {
    Options {
        time_budget_ms: args.time_budget.map(millis).or(stored.time_budget_ms),
        budget_since: if args.time_budget.is_some() && args.resume.is_some() {
            unix_ms()
        } else {
            stored.budget_since
        },
        until_quiet: args.until_quiet.or(stored.until_quiet),
        max_fail: args.max_fail.unwrap_or(stored.max_fail),
        recheck_percent: args.recheck.unwrap_or(stored.recheck_percent),
        timeout_ms: args.timeout.map_or(stored.timeout_ms, millis),
        memory_limit: args.memory_limit.unwrap_or(stored.memory_limit),
        shrink: args.shrink || stored.shrink,
        strict: args.output.strict || stored.strict,
    }
}

/// This very program, even when the file that it was started from is replaced while the sweep goes on.
fn own_binary() -> Result<PathBuf, Error> {
    let link = PathBuf::from("/proc/self/exe");
    if link.exists() {
        Ok(link)
    } else {
        std::env::current_exe().map_err(Error::io(Path::new("squall")))
    }
}

fn ask(args: &Args, systems: &Systems) -> Result<Asked, Error> {
    let seeds = match &args.seeds {
        Some(seeds) => seeds.clone(),
        None => {
            let first = args.seeds_from.as_deref().map_or(0, select::first_seed);
            first..first + args.count.unwrap_or(COUNT)
        }
    };
    let mut paths = if args.no_regressions {
        vec![]
    } else {
        select::regressions()
    };
    let given = squall_engine::input::persisted(&args.paths, &args.reports)?;
    paths.extend(given.iter().cloned());
    if args.bites {
        paths = bitten(&find_files(&given)?, &args.reports.join("bites"), systems)?;
    }
    Asked::new(&find_files(&paths)?, seeds, args.shard, &args.bug)
}

/// Writes each scenario that has a `bites` section, with that section applied, to a file below `dir`.
fn bitten(files: &[PathBuf], dir: &Path, systems: &Systems) -> Result<Vec<PathBuf>, Error> {
    let mut written = Vec::new();
    for file in files {
        let Some(bitten) = load(file, &[], systems)?.scenario.bitten else {
            continue;
        };
        let text = bitten.to_yaml_text();
        // Naming the directory after the contents separates files of the same name, and keeps the commands of earlier sweeps valid.
        let dir = dir.join(format!("{:010x}", select::first_seed(&text)));
        let name = file.file_name().unwrap_or_default().to_string_lossy();
        let (path, fresh) = (
            dir.join(name.strip_suffix(".gz").unwrap_or(&name)),
            dir.join(format!(".{}-{}", hostname(), std::process::id())),
        );
        let write = || {
            fs::create_dir_all(&dir)
                .and_then(|()| fs::write(&fresh, &text))
                .and_then(|()| fs::rename(&fresh, &path))
        };
        write().map_err(Error::io(&path))?;
        written.push(path);
    }
    if written.len() < files.len() {
        eprintln!(
            "note: skipped {} of {} scenarios, which have no `bites` section",
            files.len() - written.len(),
            files.len()
        );
    }
    Ok(written)
}

fn resume(dir: &str, args: &Args) -> Result<(Asked, PathBuf), Error> {
    if !args.paths.is_empty()
        || args.seeds.is_some()
        || args.count.is_some()
        || args.seeds_from.is_some()
        || args.shard.is_some()
        || args.no_regressions
        || !args.bug.is_empty()
    {
        let text = "--resume uses the scenarios, seeds, shard and bugs of the original sweep: remove those arguments";
        return Err(Error::Usage(text.to_string()));
    }
    let dir = if dir.is_empty() {
        args.reports.join("latest")
    } else {
        PathBuf::from(dir)
    };
    // The link may move on while this sweep goes on.
    let dir = match fs::read_link(&dir) {
        Ok(target) => dir.parent().unwrap_or(Path::new(".")).join(target),
        Err(_) => dir,
    };
    Ok((Asked::load(&dir)?, dir))
}
