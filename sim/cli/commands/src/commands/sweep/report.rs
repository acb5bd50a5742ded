//! What a sweep prints, writes and shrinks once its runs are over, and its exit code.

use super::running::Stop;
use crate::{format::FormatOf, terminal::show};
use squall_engine::{Error, Exit, Systems, artifacts::SavedRun};
use squall_report::{Ending, FailureSummary, Format, Kind, Small, Sweep};
use std::{
    borrow::Cow,
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

/// The output options of `sweep` and `merge`.
#[derive(clap::Args)]
pub(crate) struct Output {
    /// What to print (`squall list formats`)
    #[arg(long, value_name = "NAME", default_value = "text", value_parser = FormatOf(Kind::Sweep))]
    format: &'static Format,
    /// Short for --format wide: more columns
    #[arg(long, conflicts_with = "format")]
    wide: bool,
    /// Short for --format json: one object for the sweep
    #[arg(long, conflicts_with = "format")]
    json: bool,
    /// Write JUnit XML to this file, too
    #[arg(long)]
    pub(crate) junit: Option<PathBuf>,
    /// Print GitHub annotations, too, and append to the job's summary (as on a GitHub runner)
    #[arg(long)]
    github: bool,
    /// Also print in how many runs each fault and event occurred, and the recovery times
    #[arg(long)]
    coverage: bool,
    /// Exit with 4 on a coverage gap: a `sometimes` event that never happened, a named checker with nothing to check, a fault that never
    /// fired, or a kind of operation that never succeeded
    #[arg(long)]
    pub(crate) strict: bool,
}

/// Returns the sweep with the summaries of its example failures and their shrunk runs. Older saved runs have none.
fn with_summaries(sweep: &Sweep) -> Cow<'_, Sweep> {
    let mut loaded = Cow::Borrowed(sweep);
    let examples = sweep
        .groups()
        .into_iter()
        .filter_map(|group| group.cheapest.kept.clone());
    for dir in examples
        .flat_map(|kept| [format!("{kept}/small"), kept])
        .filter(|dir| !sweep.failure_summaries.contains_key(dir))
    {
        let path = SavedRun::new(&dir).summary_path();
        match fs::read_to_string(&path).map(|text| FailureSummary::from_json(&text)) {
            Ok(Ok(summary)) => _ = loaded.to_mut().failure_summaries.insert(dir, summary),
            Ok(Err(why)) => eprintln!("warning: ignoring {path:?}: {why}"),
            Err(_) => {}
        }
    }
    loaded
}

/// Writes the page of a sweep into its directory.
pub(super) fn write_page(sweep: &Sweep, dir: &Path) -> Result<(), Error> {
    let page = dir.join("report.html");
    fs::write(&page, Format::HTML.sweep(&with_summaries(sweep))?).map_err(Error::io(&page))
}

/// Prints the report, and writes it where else it is asked for.
pub(crate) fn report(args: &Output, sweep: &Sweep, dir: &Path) -> Result<(), Error> {
    let format = match (args.wide, args.json) {
        (_, true) => Format::JSON,
        (true, _) => Format::WIDE,
        _ => args.format,
    };
    let mut sweep = with_summaries(sweep);
    if args.coverage {
        sweep.to_mut().show_coverage = true;
    }
    let sweep = &*sweep;
    let text = format.sweep(sweep)?;
    if format.for_people {
        // The result stays in the last line.
        let (body, result) = text
            .trim_end()
            .rsplit_once('\n')
            .unwrap_or(("", text.trim_end()));
        let dir = dir
            .display()
            .to_string()
            .replace(char::is_control, "\u{fffd}");
        show(&format!("{body}\n"));
        println!("page: {dir}/report.html\nrecords: {dir}");
        show(&format!("{result}\n"));
    } else {
        print!("{text}")
    }
    write_page(sweep, dir)?;
    if let Some(path) = &args.junit {
        fs::write(path, Format::JUNIT.sweep(sweep)?).map_err(Error::io(path))?;
    }
    let on_a_runner = std::env::var("GITHUB_ACTIONS").is_ok_and(|v| v == "true");
    if args.github || on_a_runner {
        // Annotations are read from either stream; what programs read belongs on standard output alone. Nothing is annotated twice.
        match format {
            format if format.name == Format::GITHUB.name => {}
            format if format.for_people => print!("{}", Format::GITHUB.sweep(sweep)?),
            _ => eprint!("{}", Format::GITHUB.sweep(sweep)?),
        }
        if let Some(path) = std::env::var_os("GITHUB_STEP_SUMMARY") {
            let path = PathBuf::from(path);
            let append = |text: String| {
                fs::OpenOptions::new()
                    .append(true)
                    .create(true)
                    .open(&path)
                    .and_then(|mut f| std::io::Write::write_all(&mut f, text.as_bytes()))
            };
            append(Format::MARKDOWN.sweep(sweep)?).map_err(Error::io(&path))?;
        }
    }
    Ok(())
}

/// What was shrunk of the failures that stand for their kind.
pub(crate) fn small(sweep: &Sweep) -> BTreeMap<String, Small> {
    let read = |kept: &String| {
        let dir = Path::new(kept);
        let plan = fs::read_to_string(dir.join("plan.min.yaml")).ok()?;
        let story = fs::read_to_string(SavedRun::new(dir).shrunk_run().story_path()).ok()?;
        Some((kept.clone(), Small { plan, story }))
    };
    sweep
        .groups()
        .iter()
        .filter_map(|group| read(group.cheapest.kept.as_ref()?))
        .collect()
}

/// Shrinks the cheapest failure of each kind, where there is one to shrink.
pub(super) fn shrink_each(sweep: &Sweep, systems: &Systems, interrupted: &Arc<AtomicBool>) {
    for group in sweep.groups() {
        if interrupted.load(Ordering::Relaxed) {
            return;
        }
        let Some(kept) = group
            .cheapest
            .kept
            .as_ref()
            .filter(|_| group.cheapest.verdict == Ending::Invalid)
        else {
            continue;
        };
        eprintln!("shrinking {kept}");
        let (dir, options) = (PathBuf::from(kept), Default::default());
        let report = squall_engine::shrink::shrink(&dir, &options, systems, interrupted, &|_| {});
        let report = report.inspect(|report| eprintln!("{report}"));
        if let Err(failure) = report.and_then(|report| report.into_exit()) {
            crate::terminal::print_error(&failure);
        }
    }
}

/// The worst verdict decides.
pub(crate) fn exit(sweep: &Sweep, stop: Option<Stop>, strict: bool) -> Exit {
    if stop == Some(Stop::Interrupt) {
        return Exit::Interrupted;
    }
    if sweep.runs() == 0 {
        return Exit::Nothing;
    }
    match sweep.worst() {
        Some(Ending::NonDeterministic) => Exit::NonDeterminism,
        Some(Ending::Crashed | Ending::TimedOut | Ending::OutOfMemory) => Exit::Harness,
        Some(Ending::Invalid) => Exit::Violation,
        Some(Ending::Unknown) => Exit::Inconclusive,
        Some(Ending::Valid) | None if strict && !sweep.says_enough() => Exit::Inconclusive,
        Some(Ending::Valid) | None => Exit::Ok,
    }
}
