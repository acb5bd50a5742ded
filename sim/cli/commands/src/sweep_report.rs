//! Prints and writes the reports of `sweep` and `merge`.

pub(crate) use crate::groups::KnownArgs;

use crate::{
    format::FormatOf,
    groups::Junit,
    terminal::{columns, print_error, print_nondeterminism_causes, show},
};
use squall_engine::{
    Error, Exit,
    sweep::{LCOV_FILE, ReportOptions, SweepOutcome},
};
use squall_input::atomic;
use squall_report::{Format, ReportKind, Sweep, escape_for_log};
use std::path::Path;

/// The JUnit report that is written when `--shard` selects no runs.
const EMPTY_JUNIT: &str = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n\
    <testsuites name=\"squall\" tests=\"0\" failures=\"0\" errors=\"0\"/>\n";

/// The options that `sweep` and `merge` share.
#[derive(clap::Args, Clone)]
pub(crate) struct Output {
    /// The output format (see `squall list formats`) [default: text]
    #[arg(long, value_name = "NAME", value_parser = FormatOf(ReportKind::Sweep))]
    format: Option<&'static Format>,
    /// Short for --format wide, which prints more columns
    #[arg(long, conflicts_with = "format")]
    wide: bool,
    /// Short for --format json, which prints one JSON object for the whole sweep
    #[arg(long, conflicts_with = "format")]
    json: bool,
    #[command(flatten)]
    pub(crate) junit: Junit,
    /// Also print GitHub annotations and append to the job summary [default on GitHub Actions]
    #[arg(long)]
    github: bool,
    /// Print the whole report: reach, coverage gaps, hashes, stacks and the results of experiments
    #[arg(long)]
    verbose: bool,
    /// Like --verbose, with the number of runs in which each fault and event occurred, and recovery times
    #[arg(long)]
    coverage: bool,
    /// Also require what only the runs discover: each assertion of the programs, each crash point, each
    /// recorded write, and the invariants with `required: false`
    #[arg(long)]
    pub(crate) strict: bool,
    #[command(flatten)]
    pub(crate) known: KnownArgs,
}

impl Output {
    /// Returns the options that a resumed sweep inherits.
    pub(crate) fn reports(&self) -> ReportOptions {
        let mut reports = ReportOptions::default();
        reports.format = self.chosen_format().map(|format| format.name.to_string());
        reports.junit.clone_from(&self.junit.junit);
        (reports.github, reports.coverage) = (self.github, self.coverage);
        reports.verbose = self.verbose;
        reports
    }

    /// Returns a copy that writes these reports.
    pub(crate) fn with_reports(&self, reports: ReportOptions) -> Output {
        let mut formats = Format::all_for(ReportKind::Sweep);
        Output {
            format: formats.find(|format| Some(format.name) == reports.format.as_deref()),
            junit: Junit {
                junit: reports.junit,
            },
            github: reports.github,
            coverage: reports.coverage,
            verbose: reports.verbose,
            ..self.clone()
        }
    }

    /// See [`Junit::guard`].
    pub(crate) fn with_junit_guard(
        &self,
        command: impl FnOnce() -> Result<Exit, Error>,
    ) -> Result<Exit, Error> {
        self.junit.guard("sweep", command)
    }

    /// Prints and writes all reports, and returns the exit code. If the sweep failed and a report
    /// could not be written, the exit code is that of the failed sweep.
    pub(crate) fn finish(&self, mut outcome: SweepOutcome) -> Result<Exit, Error> {
        if let Some(shard) = outcome.empty_shard {
            println!(
                "shard {} of {} has nothing to do: all runs belong to other shards\nrecords: {}",
                shard.index(),
                shard.count(),
                outcome.dir.display()
            );
            self.junit.write(|| Ok(EMPTY_JUNIT.into()))?;
            return Ok(Exit::Ok);
        }
        (outcome.sweep.columns, outcome.sweep.show_coverage) = (columns(), self.coverage);
        outcome.sweep.is_brief = !self.verbose && !self.coverage;
        let exit = outcome.exit();
        match self.write_reports(&outcome) {
            Err(error) if exit == Exit::Ok => return outcome.into_result().and(Err(error)),
            Err(error) => print_error(&error),
            Ok(()) => {}
        }
        if exit == Exit::NonDeterminism {
            print_nondeterminism_causes(!outcome.sweep.context.environment.is_empty());
        }
        outcome.into_result()
    }

    fn chosen_format(&self) -> Option<&'static Format> {
        match (self.wide, self.json) {
            (_, true) => Some(Format::JSON),
            (true, _) => Some(Format::WIDE),
            _ => self.format,
        }
    }

    fn format(&self) -> &'static Format {
        self.chosen_format().unwrap_or(Format::TEXT)
    }

    fn write_reports(&self, outcome: &SweepOutcome) -> Result<(), Error> {
        let text = self.format().sweep(&outcome.sweep)?;
        let lines = outcome.sweep.lines();
        for warning in lines.iter().flat_map(|it| it.warnings()) {
            warn_about_lines(&warning);
        }
        if self.format().for_people {
            // The paths go above the last line, which states the result.
            let text = text.trim_end();
            let (body, result) = text.rsplit_once('\n').unwrap_or(("", text));
            let dir = outcome.dir.display().to_string();
            let dir = dir.replace(char::is_control, "\u{fffd}");
            show(&format!("{body}\n"));
            if let Some(lines) = lines {
                println!("lines: {}; see {dir}/{LCOV_FILE}", lines.summary());
            }
            println!("page: {dir}/report.html\nrecords: {dir}");
            show(&format!("{result}\n"));
        } else {
            print!("{text}")
        }
        outcome.write_html()?;
        self.junit.write_sweep(&outcome.sweep)?;
        if self.github || std::env::var("GITHUB_ACTIONS").is_ok_and(|value| value == "true") {
            self.report_to_github(&outcome.sweep)?;
        }
        Ok(())
    }

    fn report_to_github(&self, sweep: &Sweep) -> Result<(), Error> {
        // GitHub reads annotations from both streams, so they need not disturb machine-readable
        // output.
        match self.format() {
            format if format.name == Format::GITHUB.name => {}
            format if format.for_people => print!("{}", Format::GITHUB.sweep(sweep)?),
            _ => eprint!("{}", Format::GITHUB.sweep(sweep)?),
        }
        let Some(path) = std::env::var_os("GITHUB_STEP_SUMMARY") else {
            return Ok(());
        };
        let markdown = Format::MARKDOWN.sweep(sweep)?;
        atomic::append(path.as_ref(), markdown).map_err(Error::io(Path::new(&path)))
    }
}

/// Prints a warning about `--lines`, which may contain the names of programs.
pub(crate) fn warn_about_lines(warning: &str) {
    eprintln!("warning: {}", escape_for_log(warning));
}

/// Warns that a saved run's `failure.json` could not be parsed.
pub(crate) fn warn_damaged_summary(path: &Path, reason: &str) {
    eprintln!("warning: ignoring {path:?}: {reason}");
}
