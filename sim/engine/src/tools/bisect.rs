//! Finds the first commit at which a plan fails, by building and testing commits in a temporary
//! worktree.

mod error;
pub(crate) mod service;
pub(crate) mod subject;
mod worktree;

pub use error::{BisectError, EndProblem, RangeEnd};
pub use subject::{BisectSubject, bisect_subject};

use crate::{
    Error, Systems,
    guard::regression::{self, attempt_plan},
    lab::experiment::{Store, Tally},
    line::single_line,
    process::this_program,
    project, scenario,
};
use service::Service;
use squall_report::{KnownFailures, RunResult};
use squall_scenario::Regression;
use std::{
    ffi::OsString,
    fs,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    sync::atomic::{AtomicBool, Ordering},
};
use worktree::{Worktree, git};

/// The exit codes of `replay` that count as a failure: a violation, nondeterminism and a crash of
/// the harness.
const FAILURE_CODES: [i32; 3] = [1, 5, 70];

/// The fewest timings by default. Each build runs a plan with another timing, and has its own rate.
const TIMINGS_MIN: u64 = 10;

/// Options for [`bisect`].
#[derive(Clone, Debug)]
pub struct BisectOptions {
    /// The name of a commit at which the plan passes.
    pub good: String,
    /// The name of a commit at which the plan fails.
    pub bad: String,
    /// The shell command that builds the program. By default it is a release build of the project
    /// in the current directory.
    pub build: Option<String>,
    /// The path of the executable that the build command produces. By default it is the path of a
    /// release build of the running program.
    pub binary: Option<PathBuf>,
}

/// A progress event of [`bisect`].
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub enum BisectEvent {
    /// A commit passes after this number of timings.
    Timings(usize),
    /// The good or the bad commit is about to be built and tested, to verify the range.
    Verifying(RangeEnd),
    /// The plan passed at the good commit and failed at the bad one, so the search is starting.
    Searching,
}

/// The result of [`bisect`].
#[derive(Clone, Debug)]
pub enum BisectOutcome {
    /// The first failing commit was found.
    Found {
        /// The commit's full hash.
        hash: String,
        /// The first line of the commit's message.
        subject: String,
    },
    /// The search could not identify the first failing commit, usually because some commits had to
    /// be skipped.
    Inconclusive {
        /// The commits that may be the first failing one, each on a line with its subject.
        log: String,
    },
    /// The search was cancelled.
    Cancelled,
}

/// Finds the first failing commit of the repository in the current directory.
///
/// `path` is a plan file, a saved run or an exported archive. The shrunk plan is used if there is
/// one. Builds and replays write their output to this process's standard error. `cancel` is checked
/// only between child processes, which receive Ctrl-C from the terminal themselves.
///
/// ```no_run
/// use squall_engine::{Error, Systems, bisect::{BisectOptions, BisectOutcome, bisect}};
/// use std::{path::Path, sync::atomic::AtomicBool};
///
/// fn culprit(saved_run: &Path, systems: &Systems) -> Result<Option<String>, Error> {
///     let (good, bad) = ("v1.0".to_string(), "HEAD".to_string());
///     let options = BisectOptions { good, bad, build: None, binary: None };
///     match bisect(saved_run, &options, systems, &AtomicBool::new(false), &|_| {})? {
///         BisectOutcome::Found { hash, .. } => Ok(Some(hash)),
///         _ => Ok(None),
///     }
/// }
/// ```
pub fn bisect(
    path: &Path,
    options: &BisectOptions,
    systems: &Systems,
    cancel: &AtomicBool,
    on_event: &(dyn Fn(BisectEvent) + Sync),
) -> Result<BisectOutcome, Error> {
    let subject = subject::BisectSubject::default();
    Ok(subject::bisect_subject(path, options, &subject, systems, cancel, on_event)?.0)
}

/// The result of testing one commit.
enum Tested {
    Passes,
    /// A replay failed with this exit code.
    Fails(i32),
    Unusable(EndProblem),
}

/// Builds commits, and replays plans on them.
struct Tester<'a> {
    tree: Worktree,
    plans: Vec<PathBuf>,
    build: Option<&'a str>,
    /// The program that the build produces. It replays the plans unless there is a `service`.
    binary: PathBuf,
    service: Option<&'a Service>,
    known: KnownFailures,
    systems: &'a Systems,
    cancel: &'a AtomicBool,
}

impl Tester<'_> {
    fn search(
        &mut self,
        options: &BisectOptions,
        good: String,
        mut bad: String,
        on_event: &(dyn Fn(BisectEvent) + Sync),
    ) -> Result<BisectOutcome, Error> {
        let dir = self.tree.path.clone();
        let git = |args: &[&str]| git(&dir, args);
        // The wrong commit would be blamed if an end were mislabelled, or if the failure were older
        // than the branch of the good end.
        let mut ends = vec![
            (RangeEnd::Bad, options.bad.clone(), bad.clone()),
            (RangeEnd::Good, options.good.clone(), good.clone()),
        ];
        for base in git(&["merge-base", "--all", &good, &bad])?.lines() {
            let name = format!("{}, at its merge base {base}", options.good);
            ends.extend((base != good).then(|| (RangeEnd::Good, name, base.to_string())));
        }
        on_event(BisectEvent::Timings(self.plans.len()));
        let mut failure = 0;
        for (end, name, commit) in ends {
            on_event(BisectEvent::Verifying(end));
            let mut tested = self.test(&commit)?;
            // The failure to search for may itself be a known one.
            if end == RangeEnd::Bad && matches!(tested, Tested::Passes) && !self.known.is_empty() {
                self.known = KnownFailures::default();
                tested = self.test(&commit)?;
            }
            let problem = match (end, tested) {
                (RangeEnd::Bad, Tested::Fails(code)) => {
                    failure = code;
                    continue;
                }
                (RangeEnd::Good, Tested::Passes) => continue,
                (RangeEnd::Bad, Tested::Passes) => EndProblem::Passes,
                (RangeEnd::Good, Tested::Fails(_)) => EndProblem::Fails,
                (_, Tested::Unusable(problem)) => problem,
            };
            return Err(BisectError::UnusableEnd { end, name, problem }.into());
        }
        on_event(BisectEvent::Searching);
        let mut passing = vec![good];
        let mut skipped = Vec::new();
        loop {
            let mut range = vec![bad.as_str(), "--not"];
            range.extend(passing.iter().map(String::as_str));
            // The commits that split the range most evenly come first.
            let ranked = git(&[&["rev-list", "--bisect-all"], &range[..]].concat())?;
            let mut commits = ranked.lines().filter_map(|line| line.split(' ').next());
            let next = commits
                .find(|commit| *commit != bad && !skipped.iter().any(|other| other == commit));
            let Some(commit) = next.map(str::to_string) else {
                if ranked.lines().count() > 1 {
                    let log = git(&[&["log", "--format=%H %s"], &range[..], &["--"]].concat())?;
                    let log = Vec::from_iter(log.lines().map(single_line)).join("\n");
                    return Ok(BisectOutcome::Inconclusive { log });
                }
                let subject = single_line(&git(&["log", "-1", "--format=%s", &bad, "--"])?);
                return Ok(BisectOutcome::Found { hash: bad, subject });
            };
            match self.test(&commit)? {
                Tested::Passes => passing.push(commit),
                Tested::Fails(code) if code == failure => bad = commit,
                Tested::Fails(_) | Tested::Unusable(_) => skipped.push(commit),
            }
        }
    }

    fn check_cancelled(&self) -> Result<(), Error> {
        if self.cancel.load(Ordering::Relaxed) {
            Err(Error::Interrupted)
        } else {
            Ok(())
        }
    }

    fn test(&self, commit: &str) -> Result<Tested, Error> {
        self.check_cancelled()?;
        let tree = &self.tree;
        tree.checkout(commit)?;
        let top = tree.counterpart(project::root().as_deref())?;
        if let Some(build) = self.build {
            let mut shell = Command::new("sh");
            shell.args(["-c", build]).current_dir(&top);
            let status = shell.stdout(std::io::stderr()).status();
            if !status.map_err(Error::io(Path::new("sh")))?.success() {
                return Ok(Tested::Unusable(EndProblem::BuildFailed));
            }
        }
        // This follows the build, which might take a copied file for its own output.
        let mut arguments = self.limit_arguments();
        let mut dir = top.clone();
        if let Some(service) = self.service {
            service.install(&tree.repository, &tree.path)?;
            arguments.extend(service.arguments(&tree.repository, &tree.path)?);
            dir = tree.counterpart(Some(Path::new("")))?;
        }
        // The commit passes if some timing passes and none fails.
        let mut result = Tested::Unusable(EndProblem::NoVerdict(4));
        for plan in &self.plans {
            self.check_cancelled()?;
            let mut replay = match self.service {
                Some(_) => this_program(),
                None => Command::new(top.join(&self.binary)),
            };
            replay
                .arg("replay")
                .arg(plan)
                .arg("--json")
                .args(&arguments);
            let Ok(output) = replay.current_dir(&dir).stderr(Stdio::inherit()).output() else {
                return Ok(Tested::Unusable(EndProblem::NoBinary(self.binary.clone())));
            };
            let mut lines = output.stdout.split(|byte| *byte == b'\n');
            let record = lines.find_map(|line| RunResult::from_line(line).ok());
            // A plan may expose a bug during startup, so early faults do not count against it.
            let is_excused = record.is_some_and(|record| {
                record.fingerprint.as_deref() == Some("unknown/early-faults")
                    || record.is_known(&self.known)
            });
            match output.status.code().unwrap_or(-1) {
                0 => result = Tested::Passes,
                1 | 4 if is_excused => result = Tested::Passes,
                4 => {}
                code if FAILURE_CODES.contains(&code) => return Ok(Tested::Fails(code)),
                code => return Ok(Tested::Unusable(EndProblem::NoVerdict(code))),
            }
        }
        Ok(result)
    }

    fn limit_arguments(&self) -> Vec<OsString> {
        let limits = self.systems.limits;
        let time = limits.wall_time.map(|limit| limit.as_millis().max(1));
        let time = time.map(|ms| format!("--run-timeout={ms}ms"));
        let memory = limits
            .memory
            .map(|limit| format!("--memory-limit={}KiB", limit >> 10));
        time.into_iter().chain(memory).map(OsString::from).collect()
    }
}

/// Returns the number of timings that show a commit to be good. A regression has its `attempts`, which
/// may be too few because they must suit every sweep.
fn timings(recorded: &Regression, attempts: Option<u64>) -> u64 {
    let needed = Tally::of_rate(recorded.rate).attempts_needed();
    let needed = recorded.rate.map(|_| needed.unwrap_or(recorded.attempts));
    needed.max(attempts).unwrap_or(0).max(TIMINGS_MIN)
}

/// Writes one file into `dir` for each timing of the plan at `path`, and returns their paths.
fn write_plans(
    path: &Path,
    dir: &Path,
    count: Option<u64>,
    systems: &Systems,
) -> Result<Vec<PathBuf>, Error> {
    let mut loaded = scenario::load_unmeasured(path, &[], systems)?;
    let attempts = regression::settings(&loaded, path).map(|settings| settings.attempts);
    let store = Store::open(path, &loaded.source)?;
    let recorded = regression::recorded(&loaded.plan(0), path, &loaded.source, &store)?;
    let count = count.unwrap_or_else(|| timings(&recorded, attempts));
    // Older commits would reject this section.
    loaded.scenario.regression = None;
    let plan = loaded.plan(0);
    let write = |number| {
        let file = dir.join(format!("{number:05}.yaml"));
        fs::write(&file, attempt_plan(&plan, number).to_yaml_text()).map_err(Error::io(dir))?;
        Ok(file)
    };
    (0..count).map(write).collect()
}

/// The hashes of the good and the bad commit.
struct CommitRange {
    good: String,
    bad: String,
}

/// Returns the commits between which to search. Their names are resolved in the current
/// directory, because `HEAD` refers to a different commit in the temporary worktree.
fn resolve_range(options: &BisectOptions) -> Result<CommitRange, BisectError> {
    let here = Path::new(".");
    let resolve = |name: &str| {
        let commit = format!("{name}^{{commit}}");
        let args = [
            "rev-parse",
            "--verify",
            "--quiet",
            "--end-of-options",
            &commit,
        ];
        git(here, &args).map_err(|_| BisectError::UnknownCommit(name.to_string()))
    };
    let good_hash = resolve(&options.good)?;
    let bad_hash = resolve(&options.bad)?;
    let good = options.good.clone();
    let bad = options.bad.clone();
    if good_hash == bad_hash {
        return Err(BisectError::EmptyRange { good, bad });
    }
    if git(
        here,
        &["merge-base", "--is-ancestor", &bad_hash, &good_hash],
    )
    .is_ok()
    {
        return Err(BisectError::ReversedRange { good, bad });
    }
    Ok(CommitRange {
        good: good_hash,
        bad: bad_hash,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_commit_gets_enough_timings_for_the_measured_rate() {
        let of = |rate: Option<(u64, u64)>, attempts| {
            let mut recorded = Regression::new(60);
            recorded.rate =
                rate.map(|(failed, timings)| squall_scenario::Reproduction { failed, timings });
            timings(&recorded, attempts)
        };
        assert_eq!(of(None, None), TIMINGS_MIN);
        assert_eq!(of(Some((20, 20)), Some(5)), TIMINGS_MIN);
        assert_eq!(of(None, Some(20)), 20);
        assert_eq!(of(Some((9, 20)), None), 11);
        assert_eq!(of(Some((9, 20)), Some(5)), 11);
        assert_eq!(of(Some((0, 20)), None), 60);
    }
}
