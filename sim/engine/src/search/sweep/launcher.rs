//! Executes one run of a sweep, and repeats it to confirm a clone's failure or to check determinism.

use super::{
    event::{OnEvent, SweepEvent},
    request::Request,
    seed::{Notice, Save, SeedRun, calls_path, set_system},
};
use crate::{
    Error, Exit,
    artifacts::{SavedRun, save_plan},
    build_info,
    clock::unix_ms,
    diagnose::cause::{CauseProgress, Ledger, Stage},
    history::first_difference,
    inputs::InputLog,
    lab::{
        account::Purpose,
        budget::round_cpu_s,
        executor::{Executor, Isolation},
    },
    process::hostname,
    run::{
        differs_from_clone,
        recording::{compare_calls, describe_divergence, open_calls},
    },
};
use squall_history::{Codec, read_jsonl};
use squall_machine::internal::platform::process_exists;
use squall_report::{
    CanaryResult, KnownFailures, Provenance, RunStatus, TestResult, internal::RunResult,
};
use squall_run::CallDifference;
use std::{
    collections::BTreeSet,
    fs::{self, File},
    io::BufReader,
    path::{Path, PathBuf},
    sync::{
        Mutex, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

/// Turns requests into records whose failures have been confirmed.
pub(crate) struct Launcher<'a> {
    pub(crate) executor: Executor<'a>,
    pub(crate) known: KnownFailures,
    pub(crate) causes: Ledger,
    /// The terms on which a run's cause is tested before its record is returned. With `None`, that
    /// happens only if the failure may be known.
    pub(super) stage: Option<Stage>,
    pub(crate) on_event: OnEvent<'a>,
    /// The log for what the runs observe of the host, if their records are stored.
    pub(crate) inputs: Option<InputLog>,

    /// The part of a request's cutoff that is meant for the start of a worker and its template.
    pub(crate) startup: Duration,
    /// The end of a default budget, in milliseconds since the Unix epoch. A later cutoff comes
    /// from that budget, and so does not depend on the machine's load either.
    pub(crate) default_deadline: Option<u64>,
    /// The directory for the histories that are compared.
    dir: PathBuf,
    /// The fingerprints of the failures that have been confirmed from scratch.
    confirmed: Mutex<BTreeSet<Option<String>>>,
    launched: AtomicU64,
}

impl<'a> Launcher<'a> {
    pub(crate) fn new(executor: Executor<'a>, known: KnownFailures, dir: &Path) -> Launcher<'a> {
        Launcher {
            executor,
            known,
            causes: Ledger::default(),
            stage: None,
            on_event: &|_| {},
            inputs: None,
            startup: Duration::ZERO,
            default_deadline: None,
            dir: dir.to_path_buf(),
            confirmed: Mutex::default(),
            launched: AtomicU64::new(0),
        }
    }

    /// Executes a run. It is repeated from scratch if `recheck` is set, or if it has a new failure in
    /// a clone. Fails with [`Error::Interrupted`] if it is cancelled.
    pub(crate) fn run(&self, request: &Request, recheck: bool) -> Result<SeedRun, Error> {
        // The names include the process id, because another process may run the same seed.
        let (pid, index) = (
            std::process::id(),
            self.launched.fetch_add(1, Ordering::Relaxed),
        );
        let files = ['a', 'b'].map(|c| self.dir.join(format!(".{c}-{pid}-{index}.jsonl")));
        let started = unix_ms();
        let result = self.settle(request, recheck, &files);
        for file in &files {
            _ = fs::remove_file(file);
            _ = fs::remove_file(calls_path(file));
        }
        let mut run = result?;
        set_system(
            &mut run.record,
            &*self.executor.systems().get(&request.system)?,
        );
        let uncaught = |checker| CanaryResult {
            checker,
            caught: false,
        };
        run.record.canary = run.record.canary.or(request.canary.clone().map(uncaught));
        run.record.made = Some(Provenance {
            at: started,
            took_s: unix_ms().saturating_sub(started) as f64 / 1e3,
            commit: build_info::current().commit.clone(),
            machine: hostname().to_string(),
            twice: recheck,
        });
        Ok(run)
    }

    /// Repeats a failure that was taken for a repeat, in order to save it. Returns its directory.
    pub(super) fn save(
        &self,
        request: &Request,
        first: &RunResult,
    ) -> Result<Option<String>, Error> {
        let again = self.execute(request, None, true)?.record;
        match first.digest.is_empty() || again.digest.is_empty() || again.digest == first.digest {
            true => Ok(again.kept),
            false => {
                let reason = differs_from_clone(&request.seed);
                self.executor.systems().clones().disable(&reason);
                Err(Error::NonDeterminism(reason))
            }
        }
    }

    /// Reports the error of an experiment on `result`.
    pub(super) fn warn(&self, result: &RunResult, error: &Error) {
        if !matches!(error, Error::Interrupted) {
            (self.on_event)(SweepEvent::CauseFailed(&result.to_record(), error));
        }
    }

    /// Reports the inputs that have changed since the first run.
    pub(super) fn check_inputs(&self) -> Result<(), Error> {
        let changes = self
            .inputs
            .as_ref()
            .map(|it| it.close(self.executor.systems()));
        let (changes, listings) = changes.transpose()?.unwrap_or_default();
        if !listings.is_empty() {
            (self.on_event)(SweepEvent::ListingsChanged(&listings.to_string()));
        }
        if !changes.is_empty() {
            (self.on_event)(SweepEvent::InputsChanged(&changes.to_string()));
        }
        Ok(())
    }

    /// Executes a run, and neither confirms nor investigates its failure.
    pub(crate) fn run_once(&self, request: &Request) -> Result<SeedRun, Error> {
        self.execute(request, None, false)
    }

    /// Executes a run, and all further runs that its record needs.
    fn settle(
        &self,
        request: &Request,
        recheck: bool,
        files: &[PathBuf; 2],
    ) -> Result<SeedRun, Error> {
        let mut first_try = request.clone();
        // A known failure may hide a new one, under which the run must then be saved.
        let may_stay_unsaved = !recheck && self.known.is_empty();
        if may_stay_unsaved {
            first_try.task.saved_enough = self.causes.saved_enough();
        }
        let mut first = self.execute(&first_try, recheck.then_some(&files[0]), false)?;

        if first.is_cut_off {
            return Ok(first);
        }
        let mut request = request.clone();
        (request.task.trace, request.task.concluded) = (first.trace, first.concluded.take());
        let (request, context) = (&request, (&self.executor, &self.known));
        let progress = &mut CauseProgress::default();
        progress.stage = self.stage;
        let may_test = self.causes.may_test(&first.record, &self.known, progress);
        let plan = may_test.then(|| request.task.load(self.executor.systems()).ok());
        let plan = plan.flatten().map(|(_, plan)| plan);

        let unexplained = plan.filter(|it| {
            let is_new = self
                .causes
                .match_repeats(context, (it, progress), &mut first.record);
            is_new.map_err(|error| self.warn(&first.record, &error)) != Ok(false)
                && self.causes.may_test(&first.record, &self.known, progress)
        });
        let (is_unsaved, tested) = (
            first_try.task.is_probable_repeat(&first.record)
                || (may_stay_unsaved && first.is_cloned && self.causes.is_claimed(&first.record)),
            first.record.clone(),
        );
        let mut run = match (is_unsaved, first.is_cloned) {
            (true, _) if unexplained.is_none() => first,
            (true, _) => self.confirm(request, &tested, files)?,
            (_, true) if recheck || self.is_new_failure(&tested) => {
                self.confirm(request, &tested, files)?
            }
            (_, false) if recheck => self.repeat(request, first, files)?,
            _ => first,
        };
        if run.record.digest == tested.digest {
            for (finding, earlier) in run.record.findings.iter_mut().zip(tested.findings) {
                finding.cause = earlier.cause.filter(|_| earlier.label == finding.label);
            }
        }
        if let Some(plan) = unexplained {
            (self.on_event)(SweepEvent::FindingCause(&run.record.to_record()));
            let (causes, record) = (&self.causes, &mut run.record);
            let mut outcome = causes.investigate(context, (&plan, progress), record);
            if outcome.is_ok() && !progress.is_paused {
                outcome = causes.recognize(context, &plan, record);
            }
            if let Err(error) = outcome {
                self.warn(&run.record, &error);
            }
        }
        self.causes.note(&run.record);
        Ok(run)
    }

    /// Executes a run once. A repetition starts from scratch, and not in a forked process, so that it
    /// does not inherit the first run's hash keys or heap.
    fn execute(
        &self,
        request: &Request,
        history: Option<&Path>,
        is_repeated: bool,
    ) -> Result<SeedRun, Error> {
        let may_share = self
            .executor
            .systems()
            .get(&request.system)?
            .may_share_process();
        let mut task = request.task.clone();
        (task.history, task.may_clone) = (history.map(Into::into), !is_repeated);
        task.has_known_failures = !self.known.is_empty();
        let isolation = match is_repeated {
            true => Isolation::Fresh { may_share },
            false => Isolation::Pooled { may_share },
        };
        let cutoff = request.cutoff.filter(|_| !is_repeated);
        let cutoff = cutoff.map(|limit| {
            let end = unix_ms().saturating_add(limit.as_millis() as u64);
            (limit, self.default_deadline.is_some_and(|it| end >= it))
        });
        let strict = cutoff.filter(|(_, ignores_load)| !ignores_load);
        task.clone_limit = strict.and_then(|(limit, _)| limit.checked_sub(self.startup));
        task.stops_at_limits = cutoff.is_none();
        let result = self.executor.call_within(task, isolation, cutoff);
        self.inputs
            .iter()
            .try_for_each(|it| it.update(&self.executor))?;
        let run = result.or_else(|error| {
            let record = error.to_result(&request.scenario, &request.seed);
            let is_cut_off = cutoff.is_some()
                && matches!(
                    error,
                    Error::Unfinished {
                        status: RunStatus::TimedOut,
                        ..
                    }
                );
            record
                .map(|it| SeedRun {
                    is_cut_off,
                    ..it.into()
                })
                .ok_or(error)
        })?;
        let purpose = match request.task.attempt {
            Some(_) => Purpose::Regressions,
            None if is_repeated => Purpose::Rechecks,
            None => Purpose::Search,
        };
        self.causes.charge(purpose, run.record.cpu_s);
        Ok(run)
    }

    /// Returns true for a failure that is not known, and for the first instance of a known one or of
    /// one at a limit.
    fn is_new_failure(&self, record: &RunResult) -> bool {
        let mut confirmed = self
            .confirmed
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        record.test_result() != TestResult::Met
            && (confirmed.insert(record.fingerprint.clone())
                || !(record.is_known(&self.known) || is_at_limit(record)))
    }

    /// Repeats the run of a clone from scratch, which also saves a failure. If the two differ, a
    /// third run shows whether the system is deterministic at all.
    fn confirm(
        &self,
        request: &Request,
        cloned: &RunResult,
        histories: &[PathBuf; 2],
    ) -> Result<SeedRun, Error> {
        let mut run = self.execute(request, Some(&histories[0]), true)?;
        run.record.cpu_s = round_cpu_s(run.record.cpu_s + cloned.cpu_s);
        // From scratch, a limit may come before the clone's violation.
        if is_at_limit(&run.record) && cloned.verdict == RunStatus::Invalid {
            let repeated = std::mem::replace(&mut run.record, cloned.clone());
            (run.record.kept, run.record.cpu_s) = (repeated.kept, repeated.cpu_s);
            let replay = run
                .record
                .kept
                .as_ref()
                .map(|dir| SavedRun::new(dir).replay_command().to_string());
            run.notice = Some(Notice {
                exit: if cloned.test_result() == TestResult::Caught {
                    Exit::Ok
                } else {
                    Exit::Violation
                },
                verdict: format!("{} ({})", cloned.verdict.as_str(), cloned.group()),
                replay: replay.unwrap_or_else(|| "not saved".to_string()),
            });
        }
        if run.record.digest == cloned.digest
            || run.record.digest.is_empty()
            || cloned.digest.is_empty()
        {
            return Ok(run);
        }
        let clones = self.executor.systems().clones();
        clones.disable(&differs_from_clone(&request.seed));
        self.repeat(request, run, histories)
    }

    /// Executes a run again and compares the digests and, for binaries, the system calls. The two
    /// executions write their histories to the two files in `histories`.
    fn repeat(
        &self,
        request: &Request,
        first: SeedRun,
        histories: &[PathBuf; 2],
    ) -> Result<SeedRun, Error> {
        if first.record.digest.is_empty() {
            return Ok(first);
        }
        let has_passed = first.record.verdict == RunStatus::Valid || first.record.is_empty_run();
        let mut again = request.clone();
        if first.record.kept.is_some() {
            again.task.save = Save::Nowhere;
        }
        let second = self.execute(&again, Some(&histories[1]), true)?;
        let comparison = cpu_time::ThreadTime::now();
        let [a, b] = histories.each_ref().map(|history| calls_path(history));
        let calls = match second.record.digest.as_str() {
            "" => None,
            _ => compare_calls(open_calls(&a)?, open_calls(&b)?, false).map_err(Error::io(&b))?,
        };
        let cpu_s = first.record.cpu_s + second.record.cpu_s + comparison.elapsed().as_secs_f64();
        let mut run = match second.record.digest.as_str() {
            digest if digest == first.record.digest && calls.is_none() => first,
            // The second run did not finish. That is reported unless the first run also failed.
            "" if has_passed => second,
            "" => first,
            other => (self.nondeterministic(request, first.record, other, histories, calls)).into(),
        };
        run.record.cpu_s = round_cpu_s(cpu_s);
        Ok(run)
    }

    /// Saves the two differing histories of a nondeterministic plan, and returns a record of the
    /// failure that also includes the first run's violations.
    fn nondeterministic(
        &self,
        request: &Request,
        first: RunResult,
        second_digest: &str,
        histories: &[PathBuf; 2],
        calls: Option<CallDifference>,
    ) -> RunResult {
        let Request { scenario, seed, .. } = request;
        let dir = self.dir.join(scenario).join(format!("{seed}-twice"));
        let saved = [dir.join("a.jsonl"), dir.join("b.jsonl")];
        let save = || {
            fs::create_dir_all(&dir)
                .and_then(|()| fs::rename(&histories[0], &saved[0]))
                .and_then(|()| fs::rename(&histories[1], &saved[1]))
                .map_err(Error::io(&dir))?;
            for (from, to) in histories.iter().zip(&saved).filter(|_| calls.is_some()) {
                fs::rename(calls_path(from), calls_path(to)).map_err(Error::io(&dir))?;
            }
            save_plan(&request.task.load(self.executor.systems())?.1, &dir)
        };
        let difference = match save() {
            Ok(_) => compare_files(&saved).unwrap_or_else(|error| error.to_string()),
            Err(error) => format!("the histories could not be saved: {error}"),
        };
        let reason =
            describe_divergence([&first.digest, second_digest], calls.as_ref(), &difference);
        let mut record =
            RunResult::without_verdict(scenario, seed, RunStatus::NonDeterministic, reason);
        record.findings.extend(first.findings);
        record.canary = first.canary;
        record.kept = Some(dir.display().to_string());
        record
    }
}

fn is_at_limit(record: &RunResult) -> bool {
    matches!(record.verdict, RunStatus::TimedOut | RunStatus::OutOfMemory)
}

/// Removes the temporary histories in `dir` that a killed process left behind.
pub(super) fn remove_orphaned_histories(dir: &Path) {
    let is_orphaned = |name: &str| {
        let rest = name.strip_prefix(".a-").or(name.strip_prefix(".b-"));
        let pid = rest.and_then(|rest| rest.split('-').next());
        pid.is_some_and(|pid| !pid.parse().is_ok_and(process_exists))
    };
    for entry in fs::read_dir(dir).into_iter().flatten().flatten() {
        if entry.file_name().to_str().is_some_and(is_orphaned) {
            _ = fs::remove_file(entry.path());
        }
    }
}

/// Adds the prefix `./` to a path that starts with `-`, so that it is not parsed as a command-line
/// option.
pub(crate) fn without_leading_dash(path: &Path) -> PathBuf {
    if path.as_os_str().as_encoded_bytes().starts_with(b"-") {
        Path::new(".").join(path)
    } else {
        path.to_path_buf()
    }
}

/// Describes the first difference between two history files.
fn compare_files([a, b]: &[PathBuf; 2]) -> Result<String, Error> {
    let read = |path: &PathBuf| {
        let file = File::open(path).map_err(Error::io(path))?;
        read_jsonl(BufReader::new(file), Codec::UNTYPED).map_err(|error| Error::History {
            path: path.clone(),
            error,
        })
    };
    Ok(first_difference(&read(a)?, &read(b)?).unwrap_or_default())
}
