//! Executes one run of a sweep, and repeats it to confirm a clone's failure or to check determinism.
//! [`settle`](super::settle) decides which of these executions a run needs.

use super::{
    event::{OnEvent, SweepEvent},
    request::Request,
    seed::{Notice, Save, SeedRun, Start, calls_path},
};
use crate::{
    Error, Exit,
    artifacts::{SavedRun, save_plan},
    clock::unix_ms,
    diagnose::cause::{Bill, Ledger, Stage},
    history::first_difference,
    inputs::InputLog,
    lab::executor::Cutoff,
    lab::{
        account::Purpose,
        budget::round_cpu_s,
        executor::{Executor, Isolation},
        work::{self, Cost},
    },
    run::{
        differs_from_clone,
        recording::{compare_calls, describe_divergence, open_calls},
    },
};
use squall_history::{Codec, read_jsonl};
use squall_machine::platform::process_exists;
use squall_report::{KnownFailures, RunResult, RunStatus, TestResult};
use squall_run::CallDifference;
use std::{
    collections::BTreeSet,
    fs::{self, File},
    io::BufReader,
    path::{Path, PathBuf},
    sync::{Mutex, atomic::AtomicU64},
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
    pub(super) dir: PathBuf,
    /// The fingerprints of the known failures, and of those at a limit, that have been confirmed.
    /// Those of a run that is settled [alone](super::settle::Scope::Alone) have its scenario.
    pub(super) confirmed: Mutex<BTreeSet<(Option<String>, Option<String>)>>,
    pub(super) launched: AtomicU64,
}

/// The purpose and the start of a run that has been executed before.
#[derive(Clone, Copy)]
pub(super) struct Repetition {
    pub(super) purpose: Purpose,
    pub(super) start: Start,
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

    /// Repeats a failure that was taken for a repeat, in order to save it. Returns its directory.
    pub(super) fn save(
        &self,
        request: &Request,
        first: &RunResult,
        bill: &mut Bill,
    ) -> Result<Option<String>, Error> {
        let again = self
            .execute(
                request,
                None,
                Some(Repetition {
                    purpose: Purpose::Confirmations,
                    start: request.repeat,
                }),
                bill,
            )?
            .record;
        if first.digest.is_empty() || again.digest.is_empty() || again.digest == first.digest {
            Ok(again.kept)
        } else {
            let reason = differs_from_clone(&request.seed);
            self.executor.systems().clones().disable(&reason);
            Err(Error::NonDeterminism(reason))
        }
    }

    /// Reports the error of an experiment on `result`.
    pub(super) fn warn(&self, result: &RunResult, error: &Error) {
        if !matches!(error, Error::Interrupted) {
            (self.on_event)(SweepEvent::CauseFailed(result, error));
        }
    }

    /// Stores the new inputs that the runs have observed. That must precede their records.
    pub(super) fn store_inputs(&self) -> Result<(), Error> {
        self.inputs
            .iter()
            .try_for_each(|log| log.update(&self.executor))
    }

    /// Reports the inputs that have changed since the first run, and returns whether there are any.
    pub(super) fn check_inputs(&self) -> Result<bool, Error> {
        let changes = self
            .inputs
            .as_ref()
            .map(|log| log.close(self.executor.systems()));
        let closing = changes.transpose()?.unwrap_or_default();
        let changes = closing.inputs;
        let listings = closing.listings;
        if !listings.is_empty() {
            (self.on_event)(SweepEvent::ListingsChanged(&listings.to_string()));
        }
        if !changes.is_empty() {
            (self.on_event)(SweepEvent::InputsChanged(&changes.to_string()));
        }
        Ok(!changes.is_empty())
    }

    /// Executes a run, and neither confirms nor investigates its failure.
    pub(crate) fn run_once(&self, request: &Request) -> Result<SeedRun, Error> {
        let mut bill = Bill::default();
        let run = self.execute(request, None, None, &mut bill);
        self.causes.pay(bill);
        run
    }

    /// Executes a run once. `again` is the purpose and the start of a repetition. One from scratch
    /// gets a new process, so that it does not inherit the first run's hash keys or heap.
    pub(super) fn execute(
        &self,
        request: &Request,
        history: Option<&Path>,
        again: Option<Repetition>,
        bill: &mut Bill,
    ) -> Result<SeedRun, Error> {
        let is_repeated = again.is_some();
        let may_share = self
            .executor
            .systems()
            .get(&request.system)?
            .may_share_process();
        let mut task = request.task.clone();
        let purpose = again.map_or(Purpose::Search, |again| again.purpose);
        let start = again.map_or(Start::Clone, |again| again.start);
        task.history = history.map(Into::into);
        task.start = start;
        task.has_known_failures = !self.known.is_empty();
        let isolation = match start {
            Start::Scratch => Isolation::Fresh { may_share },
            Start::Clone | Start::RecordedClone => Isolation::Pooled { may_share },
        };
        let cutoff = request.cutoff.filter(|_| !is_repeated);
        let cutoff = cutoff.map(|limit| {
            let end = unix_ms().saturating_add(limit.as_millis() as u64);
            Cutoff {
                limit,
                ignores_load: self
                    .default_deadline
                    .is_some_and(|deadline| end >= deadline),
            }
        });
        let strict = cutoff.filter(|cutoff| !cutoff.ignores_load);
        task.clone_limit = strict.and_then(|cutoff| cutoff.limit.checked_sub(self.startup));
        task.stops_at_limits = cutoff.is_none();
        let on_long_run = |waited: Duration| {
            let scenario = &request.scenario;
            let seed = &request.seed;
            let seconds = waited.as_secs();
            let what = if is_repeated {
                "its rerun is"
            } else {
                "the run is"
            };
            let text =
                format!("{scenario} seed {seed}: {what} still in progress after {seconds} s");
            (self.on_event)(SweepEvent::Note(&text));
        };
        let call = || {
            self.executor
                .call_within(task, isolation, cutoff, Some(&on_long_run))
        };
        let (result, spent) = work::metered(call);
        self.store_inputs()?;
        let mut run = result.or_else(|error| {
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
                .map(|record| SeedRun {
                    is_cut_off,
                    ..record.into()
                })
                .ok_or(error)
        })?;
        // A run without a verdict could not count its own work.
        if run.record.work == 0 {
            run.record.work = spent.own;
        }
        let purpose = match request.task.attempt {
            Some(_) => Purpose::Regressions,
            None => purpose,
        };
        let cpu_s = run.record.cpu_s;
        let work = run.record.work;
        bill.account.charge(purpose, Cost { cpu_s, work });
        Ok(run)
    }

    /// Repeats the run of a clone, which also saves a failure.
    pub(super) fn confirm(
        &self,
        request: &Request,
        cloned: &RunResult,
        histories: &[PathBuf; 2],
        purpose: Purpose,
        bill: &mut Bill,
    ) -> Result<SeedRun, Error> {
        // A run at a limit has no digest with which another could be compared.
        if request.repeat == Start::Scratch || cloned.digest.is_empty() {
            return self.confirm_from_scratch(request, cloned, histories, purpose, bill);
        }
        let start = match cloned.test_result() {
            TestResult::Met => Start::Clone,
            TestResult::Failed | TestResult::Caught => request.repeat,
        };
        let mut run = self.execute(request, None, Some(Repetition { purpose, start }), bill)?;
        if run.record.digest == cloned.digest {
            run.record.cpu_s = round_cpu_s(run.record.cpu_s + cloned.cpu_s);
            return Ok(run);
        }
        remove_saved(&mut run.record);
        let mut third = self.confirm_from_scratch(request, cloned, histories, purpose, bill)?;
        third.record.cpu_s = round_cpu_s(third.record.cpu_s + run.record.cpu_s);
        let clones = self.executor.systems().clones();
        if run.record.digest.is_empty() || third.record.digest != cloned.digest {
            return Ok(third);
        }
        // It was the second clone that differed.
        clones.disable(&differs_from_clone(&request.seed));
        self.repeat(request, third, histories, bill)
    }

    /// If the run from scratch differs from the clone's, a third shows whether the system is
    /// deterministic at all.
    fn confirm_from_scratch(
        &self,
        request: &Request,
        cloned: &RunResult,
        histories: &[PathBuf; 2],
        purpose: Purpose,
        bill: &mut Bill,
    ) -> Result<SeedRun, Error> {
        let again = Some(Repetition {
            purpose,
            start: Start::Scratch,
        });
        let mut run = self.execute(request, Some(&histories[0]), again, bill)?;
        run.record.cpu_s = round_cpu_s(run.record.cpu_s + cloned.cpu_s);
        // From scratch, a limit may come before the clone's violation.
        if is_at_limit(&run.record) && cloned.verdict == RunStatus::Invalid {
            let repeated = std::mem::replace(&mut run.record, cloned.clone());
            run.record.kept = repeated.kept;
            run.record.cpu_s = repeated.cpu_s;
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
        self.repeat(request, run, histories, bill)
    }

    /// Executes a run again and compares the digests and, for binaries, the system calls. The two
    /// executions write their histories to the two files in `histories`.
    pub(super) fn repeat(
        &self,
        request: &Request,
        first: SeedRun,
        histories: &[PathBuf; 2],
        bill: &mut Bill,
    ) -> Result<SeedRun, Error> {
        if first.record.digest.is_empty() {
            return Ok(first);
        }
        let has_passed = first.record.verdict == RunStatus::Valid || first.record.is_empty_run();
        let mut again = request.clone();
        if first.record.kept.is_some() {
            again.task.save = Save::Nowhere;
        }
        let second = self.execute(
            &again,
            Some(&histories[1]),
            Some(Repetition {
                purpose: Purpose::Rechecks,
                start: Start::Scratch,
            }),
            bill,
        )?;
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
            save_plan(&request.task.load(self.executor.systems())?.plan, &dir)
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

/// Removes the saved files of a run, if it has any.
pub(super) fn remove_saved(record: &mut RunResult) {
    record.kept.take_if(|dir| fs::remove_dir_all(dir).is_ok());
}

pub(super) fn is_at_limit(record: &RunResult) -> bool {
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
