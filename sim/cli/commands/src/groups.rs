//! Groups of options that several commands share. Where the defaults differ, a command adds its own
//! to the help with [`default`].

use crate::seed_range;
use clap::{Arg, value_parser};
use squall_engine::{
    Allowance, Error, Exit,
    known::KnownSources,
    sweep::{Shard, SweepOptions, seed_from_text},
};
use squall_input::atomic;
use squall_report::{Format, Sweep};
use std::{ffi::OsString, fs, ops::Range, path::PathBuf};

/// Returns a function for `mut_arg` that states an option's default in its help.
pub(crate) fn default(value: &'static str) -> impl FnOnce(Arg) -> Arg {
    move |arg| {
        let help = arg.get_help().map(ToString::to_string).unwrap_or_default();
        arg.help(format!("{help} [default: {value}]"))
    }
}

// The options that select seeds.
#[derive(clap::Args)]
pub(crate) struct Seeds {
    /// Run this seed, from which all random choices are derived. With --count, start at it
    #[arg(long, value_name = "N", conflicts_with = "seeds_from")]
    seed: Option<u64>,
    /// Run the seeds A..B, excluding B
    #[arg(long, value_name = "A..B", value_parser = seed_range::parse)]
    #[arg(conflicts_with_all = ["seed", "count", "seeds_from"])]
    seeds: Option<Range<u64>>,
    /// Number of seeds to run
    #[arg(long, value_parser = value_parser!(u64).range(1..=100_000_000))]
    count: Option<u64>,
    /// Derive the first seed from this text, such as a date or a commit hash [default: start at 0]
    #[arg(long, value_name = "TEXT")]
    seeds_from: Option<String>,
}

impl Seeds {
    /// Returns the selected seeds. There are `default_count` of them unless the user chose a number.
    pub(crate) fn range(&self, default_count: u64) -> Result<Range<u64>, Error> {
        let derived = self.seeds_from.as_deref().map(seed_from_text);
        let first = self.seed.or(derived).unwrap_or(0);
        let count = self.count.or(self.seed.map(|_| 1)).unwrap_or(default_count);
        let end = first.checked_add(count).ok_or_else(|| {
            Error::Usage(format!(
                "a range of seeds must end below {}: lower --seed",
                u64::MAX
            ))
        })?;
        Ok(self.seeds.clone().unwrap_or(first..end))
    }

    /// Returns the seed, unless the options select a range.
    pub(crate) fn single(&self) -> Option<u64> {
        let is_range = self.seeds.is_some() || self.count.is_some() || self.seeds_from.is_some();
        (!is_range).then(|| self.seed.unwrap_or(0))
    }

    /// Returns true if the user named the first seed.
    pub(crate) fn is_explicit(&self) -> bool {
        self.seed.is_some() || self.seeds.is_some()
    }

    /// Returns true if the user chose the number of seeds.
    pub(crate) fn has_count(&self) -> bool {
        self.seed.is_some() || self.seeds.is_some() || self.count.is_some()
    }

    pub(crate) fn is_given(&self) -> bool {
        self.has_count() || self.seeds_from.is_some()
    }
}

// The options that control a search over many seeds.
#[derive(clap::Args)]
pub(crate) struct Search {
    /// Number of parallel runs [default: the number of cores]
    #[arg(long, value_parser = value_parser!(u64).range(1..=256))]
    jobs: Option<u64>,
    /// Stop after this many failures, not counting known ones
    #[arg(long, value_name = "COUNT", value_parser = value_parser!(u64).range(1..))]
    pub(crate) max_fail: Option<u64>,
    /// Start no new runs after this much time, such as 30m. A sweep also accepts an amount of work,
    /// such as 2M-units, which gives the same result on any computer
    #[arg(long, value_name = "TIME", value_parser = crate::budget::parse_limit)]
    budget: Option<Allowance>,
    /// Split the seeds into N parts and run only part I, such as 1/4. `auto` reads I and N from
    /// Slurm, Kubernetes, GitLab, or SQUALL_SHARD_INDEX and SQUALL_SHARDS
    #[arg(long, value_name = "I/N")]
    pub(crate) shard: Option<Shard>,
    /// Run this percentage of the seeds twice to detect nondeterminism, or all of them if there is no
    /// value [default: 5%]
    #[arg(long, value_name = "PERCENT", value_parser = parse_percent)]
    #[arg(num_args = 0..=1, default_missing_value = "100%")]
    recheck: Option<u64>,
    /// The share of the work so far that experiments may use to find the causes of failures.
    /// Without --budget, each of the first five symptoms then gets up to 600k units, or about a CPU-minute, after the
    /// search [default: 25%]
    #[arg(long, value_name = "PERCENT", value_parser = parse_percent)]
    pub(crate) cause_share: Option<u64>,
    /// For each bug, shrink the failing run that did the least work
    #[arg(long)]
    shrink: bool,
}

impl Search {
    pub(crate) fn work_budget(&self) -> Option<u64> {
        self.budget?.work
    }

    pub(crate) fn options(&self) -> SweepOptions {
        SweepOptions {
            jobs: self.jobs,
            max_fail: self.max_fail,
            time_budget: self.budget.filter(|it| it.work.is_none()).map(|it| it.time),
            recheck_percent: self.recheck,
            shrink: self.shrink,
            ..SweepOptions::default()
        }
    }
}

pub(crate) fn parse_percent(text: &str) -> Result<u64, String> {
    text.strip_suffix('%')
        .and_then(|number| number.trim().parse().ok())
        .filter(|percent| *percent <= 100)
        .ok_or_else(|| format!("`{text}` is not a whole percentage from 0% to 100%, such as 5%"))
}

/// Returns the program's arguments. `--recheck` gets its default value if a path follows it, which
/// clap would take for the value.
pub(crate) fn arguments() -> Vec<OsString> {
    let mut arguments = Vec::from_iter(std::env::args_os());
    let end = arguments
        .iter()
        .position(|it| it == "--")
        .unwrap_or(arguments.len());
    for index in 1..end {
        let next = arguments[index].to_string_lossy();
        let is_value = next.ends_with('%') || next.parse::<f64>().is_ok();
        if arguments[index - 1] == "--recheck" && !is_value {
            arguments[index - 1] = "--recheck=100%".into();
        }
    }
    arguments
}

// The options that choose the lists of known failures.
#[derive(clap::Args, Clone)]
pub(crate) struct KnownArgs {
    /// Apply this list of known failures, or the marks in this .jsonl history, in addition to
    /// known-failures.yaml; can be repeated
    #[arg(long, value_name = "FILE")]
    known_failures: Vec<PathBuf>,
    /// Treat known failures like any other
    #[arg(long, conflicts_with = "known_failures")]
    no_known_failures: bool,
}

impl KnownArgs {
    pub(crate) fn sources(&self) -> KnownSources {
        let mut sources = KnownSources::default();
        sources.files.clone_from(&self.known_failures);
        sources.disabled = self.no_known_failures;
        sources
    }
}

// The option that writes a JUnit report.
#[derive(clap::Args, Clone)]
pub(crate) struct Junit {
    /// Also write JUnit XML to this file
    #[arg(long, value_name = "FILE")]
    pub(crate) junit: Option<PathBuf>,
}

impl Junit {
    /// Writes the result of `xml` to the file, if one was requested.
    pub(crate) fn write(&self, xml: impl FnOnce() -> Result<String, Error>) -> Result<(), Error> {
        let Some(path) = &self.junit else {
            return Ok(());
        };
        let xml = xml()?;
        path.parent()
            .map_or(Ok(()), fs::create_dir_all)
            .and_then(|()| atomic::write(path, xml))
            .map_err(Error::io(path))
    }

    pub(crate) fn write_sweep(&self, sweep: &Sweep) -> Result<(), Error> {
        self.write(|| Ok(Format::JUNIT.sweep(sweep)?))
    }

    /// Writes a placeholder failure that names the `activity`, and then calls `command`. If that does
    /// not complete, for example because the process is killed, the file still reports a failure.
    pub(crate) fn guard(
        &self,
        activity: &str,
        command: impl FnOnce() -> Result<Exit, Error>,
    ) -> Result<Exit, Error> {
        // If the file cannot be written, writing the final report returns that error.
        let write_failure = |message: &str| _ = self.write_sweep(&incomplete(message));
        write_failure(&format!("the {activity} did not finish"));
        let result = command();
        match &result {
            Ok(Exit::Nothing) => write_failure("nothing was run"),
            // A sweep has written a report with its aborted runs.
            Ok(_) | Err(Error::Aborted(_)) => {}
            Err(error) => write_failure(error.to_string().trim()),
        }
        result
    }
}

/// Returns a sweep without runs, which reports show as a failure with this reason.
pub(crate) fn incomplete(reason: &str) -> Sweep {
    let mut sweep = Sweep::default();
    sweep.context.incomplete = Some(reason.to_string());
    sweep
}
