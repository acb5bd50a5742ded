//! Executes one run of a sweep in a worker process, and turns the outcome into a record.

use super::{
    child::{CANNOT_CLONE, FORK_SERVER_MODE, ParamChoice, RunRequest, SINGLE_RUN_MODE, calls_path},
    fork_server::{CLONED, ForkServer},
    schedule::ScheduledRun,
    selection::seed_from_text,
    settings::Settings,
};
use crate::{
    Error, Systems,
    artifacts::save_plan,
    budget::round_cpu_s,
    build_info,
    clock::unix_ms,
    history::first_difference,
    process::hostname,
    regression,
    run::{
        differs_from_clone,
        recording::{compare_calls, describe_divergence, open_calls},
    },
    scenario,
    spawn::worker_command,
    supervise::{self, Output, Termination},
};
use squall_history::{Codec, read_jsonl};
use squall_machine::platform::process_exists;
use squall_report::{CanaryResult, KnownFailures, Provenance, Record, RunStatus, TestResult};
use squall_run::CallDifference;
use squall_scenario::{Plan, Regression};
use std::{
    collections::BTreeSet,
    fs::{self, File},
    io::BufReader,
    path::{Path, PathBuf},
    sync::{
        Mutex, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
};

/// The state that all threads of a sweep need to start worker processes.
pub(super) struct Launcher<'a> {
    pub(super) systems: &'a Systems,
    pub(super) settings: &'a Settings,
    pub(super) bugs: &'a [String],
    pub(super) param: Option<ParamChoice>,
    pub(super) known: &'a KnownFailures,
    /// The sweep's directory.
    pub(super) dir: &'a Path,
    /// True if failing runs are saved in `dir`.
    pub(super) saves_failures: bool,
    pub(super) cancel: &'a AtomicBool,
    /// The end of the time budget, in milliseconds since the Unix epoch.
    pub(super) deadline: Option<u64>,
    /// False once a fork server has failed to start. Each run is then executed by starting this
    /// program anew instead of by forking.
    pub(super) can_fork: AtomicBool,
    /// The fingerprints of the failures that have been confirmed from scratch.
    pub(super) confirmed: Mutex<BTreeSet<Option<String>>>,
}

/// The result of one execution of a run.
enum Executed {
    FromScratch(Record),
    InClone(Record),
    Cancelled,
}

impl Launcher<'_> {
    /// Executes the run at `index` of the schedule, twice if it is chosen for a determinism check.
    /// Returns `None` if the sweep was cancelled in the meantime, or if its time budget ended
    /// between the attempts of a regression.
    pub(super) fn run(
        &self,
        run: &ScheduledRun<'_>,
        index: usize,
        server: &mut Option<ForkServer>,
    ) -> Result<Option<Record>, Error> {
        // Choosing by a hash covers all scenarios evenly. The first run is always rechecked.
        let hash = seed_from_text(&format!("recheck {} {}", run.scenario(), run.seed_text()));
        let percent = self.settings.recheck_percent;
        let recheck = percent > 0 && (index == 0 || hash % 100 < percent);
        let started = unix_ms();
        let regression = self.regression(run);
        let attempt = regression.as_ref().map(|_| 0);
        let record = self.run_attempt(run, attempt, index, recheck, server)?;
        let record = match (record, regression) {
            (Some(first), Some((plan, settings))) => {
                self.run_other_attempts(run, index, &plan, &settings, first, server)?
            }
            (record, _) => record,
        };
        Ok(record.map(|record| Record {
            made: Some(Provenance {
                at: started,
                took_s: unix_ms().saturating_sub(started) as f64 / 1e3,
                commit: build_info::current().commit.clone(),
                machine: hostname().to_string(),
                twice: recheck,
            }),
            ..record
        }))
    }

    /// Returns the plan and the settings of `run` if it is a regression. An error in the file is
    /// left for the worker to report.
    pub(super) fn regression(&self, run: &ScheduledRun<'_>) -> Option<(Plan, Regression)> {
        run.entry.plan.as_ref()?;
        let loaded = scenario::load_unmeasured(&run.entry.path, self.bugs, self.systems).ok()?;
        let settings = regression::settings(&loaded, &run.entry.path)?;
        Some((loaded.plan(0), settings))
    }

    /// Continues a regression after its `first` attempt, until one fails. Returns one record that
    /// stands for all attempts and has their total cost.
    fn run_other_attempts(
        &self,
        run: &ScheduledRun<'_>,
        index: usize,
        plan: &Plan,
        settings: &Regression,
        first: Record,
        server: &mut Option<ForkServer>,
    ) -> Result<Option<Record>, Error> {
        // A known failure may have the same kind as the regression's bug, and yet another cause.
        let is_decisive = |record: &Record| match record.test_result() {
            TestResult::Failed => !self.known.covers(record),
            result => result == TestResult::Caught,
        };
        let mut records = vec![first];
        for number in 1..settings.attempts {
            if records.last().is_some_and(is_decisive) {
                break;
            }
            if self.deadline.is_some_and(|deadline| unix_ms() >= deadline) {
                return Ok(None);
            }
            match self.run_attempt(run, Some(number), index, false, server)? {
                Some(record) => records.push(record),
                None => return Ok(None),
            }
        }
        Ok(Some(regression::combine(
            plan, settings, records, self.known,
        )))
    }

    /// Executes a run, or one attempt of a regression. It is repeated from scratch if `recheck` is
    /// set, or if it has a new failure in a clone.
    fn run_attempt(
        &self,
        run: &ScheduledRun<'_>,
        attempt: Option<u64>,
        index: usize,
        recheck: bool,
        server: &mut Option<ForkServer>,
    ) -> Result<Option<Record>, Error> {
        // The names include the process id, because another process may run the same seed.
        let pid = std::process::id();
        let files = ['a', 'b'].map(|c| self.dir.join(format!(".{c}-{pid}-{index}.jsonl")));
        let record =
            match self.run_in_worker(run, attempt, recheck.then_some(&files[0]), Some(server))? {
                Executed::FromScratch(first) if recheck => self.repeat(run, attempt, first, &files),
                Executed::InClone(first) if recheck || self.is_new_failure(&first) => {
                    self.confirm(run, attempt, first, &files)
                }
                Executed::FromScratch(record) | Executed::InClone(record) => {
                    return Ok(Some(record));
                }
                Executed::Cancelled => Ok(None),
            };
        for file in &files {
            _ = fs::remove_file(file);
            _ = fs::remove_file(calls_path(file));
        }
        record
    }

    /// Returns true for a failure that is not known, and for the first instance of a known one.
    fn is_new_failure(&self, record: &Record) -> bool {
        let mut confirmed = self
            .confirmed
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        record.test_result() != TestResult::Met
            && (confirmed.insert(record.fingerprint.clone()) || !self.known.covers(record))
    }

    /// Repeats the run of a clone from scratch, which also saves a failure. If the two differ, a
    /// third run shows whether the system is deterministic at all.
    fn confirm(
        &self,
        run: &ScheduledRun<'_>,
        attempt: Option<u64>,
        cloned: Record,
        histories: &[PathBuf; 2],
    ) -> Result<Option<Record>, Error> {
        let Executed::FromScratch(mut record) =
            self.run_in_worker(run, attempt, Some(&histories[0]), None)?
        else {
            return Ok(None);
        };
        record.cpu_s = round_cpu_s(record.cpu_s + cloned.cpu_s);
        if record.digest == cloned.digest || record.digest.is_empty() {
            return Ok(Some(record));
        }
        self.systems
            .clones()
            .disable(&differs_from_clone(&record.seed));
        self.repeat(run, attempt, record, histories)
    }

    /// Executes a run again and compares the digests and, for binaries, the system calls. The two
    /// executions write their histories to the two files in `histories`.
    fn repeat(
        &self,
        run: &ScheduledRun<'_>,
        attempt: Option<u64>,
        first: Record,
        histories: &[PathBuf; 2],
    ) -> Result<Option<Record>, Error> {
        if first.digest.is_empty() {
            return Ok(Some(first));
        }
        // The second run is not forked, so it does not inherit the first one's hash keys or heap.
        let second = self.run_in_worker(run, attempt, Some(&histories[1]), None)?;
        let Executed::FromScratch(second) = second else {
            return Ok(None);
        };
        let comparison = cpu_time::ThreadTime::now();
        let [a, b] = histories.each_ref().map(|history| calls_path(history));
        let calls = match second.digest.as_str() {
            "" => None,
            _ => compare_calls(open_calls(&a)?, open_calls(&b)?, false).map_err(Error::io(&b))?,
        };
        let cpu_s = round_cpu_s(first.cpu_s + second.cpu_s + comparison.elapsed().as_secs_f64());
        let record = match second.digest.as_str() {
            digest if digest == first.digest && calls.is_none() => first,
            // The second run did not finish. That is reported unless the first run also failed.
            "" if first.verdict == RunStatus::Valid || first.is_empty_run() => second,
            "" => first,
            _ => self.nondeterministic_record(run, first, &second, histories, calls.as_ref()),
        };
        Ok(Some(Record { cpu_s, ..record }))
    }

    /// Saves the two differing histories of a nondeterministic plan, and returns a record of the
    /// failure that also includes the first run's violations.
    fn nondeterministic_record(
        &self,
        run: &ScheduledRun<'_>,
        first: Record,
        second: &Record,
        histories: &[PathBuf; 2],
        calls: Option<&CallDifference>,
    ) -> Record {
        let (scenario, seed) = (run.scenario(), run.seed_text());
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
            let mut loaded = scenario::load_unmeasured(&run.entry.path, self.bugs, self.systems)?;
            loaded.adopt(run.entry.measurements.as_ref())?;
            save_plan(&loaded.plan(run.seed.unwrap_or(0)), &dir)
        };
        let difference = match save() {
            Ok(_) => compare_files(&saved).unwrap_or_else(|error| error.to_string()),
            Err(error) => format!("the histories could not be saved: {error}"),
        };
        let reason = describe_divergence([&first.digest, &second.digest], calls, &difference);
        let mut record =
            Record::without_verdict(scenario, &seed, RunStatus::NonDeterministic, reason);
        record.reasons.extend(first.reasons);
        record.canary = first.canary;
        record.kept = Some(dir.display().to_string());
        record
    }

    /// Executes a run once, forked from `server` if one is given. Only then can it use a clone.
    fn run_in_worker(
        &self,
        run: &ScheduledRun<'_>,
        attempt: Option<u64>,
        history: Option<&Path>,
        server: Option<&mut Option<ForkServer>>,
    ) -> Result<Executed, Error> {
        let has_setup = self
            .systems
            .binary_system()
            .is_some_and(|binary| binary.setup_wait.is_some());
        let request = RunRequest {
            scenario: run.entry.path.clone(),
            seed: run.seed,
            attempt,
            bugs: self.bugs.to_vec(),
            measurements: run
                .entry
                .measurements
                .as_ref()
                .map(|all| all.for_seed(run.seed.unwrap_or(0))),
            param: self.param.clone(),
            report_dir: self
                .saves_failures
                .then(|| without_leading_dash(self.dir).into()),
            history: history.map(Into::into),
            may_share_process: run.entry.may_share_process,
            has_known_failures: !self.known.is_empty(),
            may_clone: has_setup && self.systems.clones().is_enabled(),
        };
        let output = self.send(request, server)?;
        if let Some(reason) = output
            .stdout
            .lines()
            .find_map(|line| line.strip_prefix(CANNOT_CLONE))
        {
            self.systems.clones().disable(reason);
        }
        let (limits, stderr) = (self.settings.limits(), output.stderr.trim());
        // A crash's fingerprint is derived from its reason, so those texts must not change.
        let (ending, reason) = match output.termination {
            Termination::Cancelled => return Ok(Executed::Cancelled),
            Termination::Exit(0) => match serde_json::from_str(last_line(&output.stdout)) {
                Ok(record) if output.stdout.contains(CLONED) => {
                    return Ok(Executed::InClone(record));
                }
                Ok(record) => return Ok(Executed::FromScratch(record)),
                Err(e) => (
                    RunStatus::Crashed,
                    format!("its process printed no valid record: {e}: {stderr}"),
                ),
            },
            Termination::Exit(code) => (
                RunStatus::Crashed,
                format!("its process exited with code {code}: {stderr}"),
            ),
            Termination::Signal => (
                RunStatus::Crashed,
                format!("its process was killed by a signal: {stderr}"),
            ),
            Termination::TimedOut => (
                RunStatus::TimedOut,
                format!("the run took longer than {:?}", limits.timeout),
            ),
            Termination::OutOfMemory => (
                RunStatus::OutOfMemory,
                format!("the run used more than {} MiB", limits.memory >> 20),
            ),
        };
        Ok(Executed::FromScratch(Record {
            canary: run
                .entry
                .expected
                .canary
                .clone()
                .map(|checker| CanaryResult {
                    checker,
                    caught: false,
                }),
            cpu_s: output.cpu.as_secs_f64(),
            ..Record::without_verdict(run.scenario(), &run.seed_text(), ending, reason)
        }))
    }

    /// Sends a request to the fork server, which is started if necessary. If no server is
    /// available, starts a new process of this program for the request.
    fn send(
        &self,
        mut request: RunRequest,
        server: Option<&mut Option<ForkServer>>,
    ) -> Result<Output, Error> {
        let json = |request: &RunRequest| {
            serde_json::to_string(request).expect("scenario paths are UTF-8")
        };
        let (limits, path) = (self.settings.limits(), &request.scenario);
        if let Some(slot) = server.filter(|_| self.can_fork.load(Ordering::Relaxed)) {
            if slot.is_none() {
                let mut command = worker_command(FORK_SERVER_MODE)?;
                let started = ForkServer::start(&mut command, limits, self.cancel);
                *slot = started.map_err(Error::io(path))?;
            }
            if let Some(server) = slot.take() {
                let (output, server) = server
                    .run(
                        &json(&request),
                        request.may_share_process,
                        limits,
                        self.cancel,
                    )
                    .map_err(Error::io(path))?;
                *slot = server;
                // A forked process retains freed memory, including that of earlier runs. Only a
                // new process shows whether this run exceeds the limit.
                match output {
                    Some(output) if output.termination != Termination::OutOfMemory => {
                        return Ok(output);
                    }
                    Some(_) if request.may_clone => {
                        let reason = "a clone and its original together exceed --memory-limit";
                        self.systems.clones().disable(reason);
                    }
                    _ => {}
                }
            } else {
                self.can_fork.store(false, Ordering::Relaxed);
            }
        }
        request.may_clone = false;
        let mut command = worker_command(SINGLE_RUN_MODE)?;
        supervise::run(command.arg(json(&request)), limits, self.cancel).map_err(Error::io(path))
    }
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

/// Returns the last line, which holds the record. Earlier lines are the service's own output.
fn last_line(stdout: &str) -> &str {
    stdout.trim_end().lines().next_back().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::last_line;

    #[test]
    fn finds_the_record_after_service_output() {
        assert_eq!(last_line("[node 1] leads\n\n{\"a\": 1}\n"), "{\"a\": 1}");
        assert_eq!(last_line(""), "");
    }
}
