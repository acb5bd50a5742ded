//! A sweep that is under way: its workers take one run after another, in child processes.

use super::{budget::Options, item::Item, select::first_seed, state::State};
use indicatif::ProgressBar;
use squall_engine::{
    Error, build_info,
    clock::unix_ms,
    fork_server::ForkServer,
    history::first_difference,
    process::hostname,
    supervise::{self, Ended, Limits, Output},
};
use squall_history::{Dialect, read_jsonl};
use squall_report::{Canary, CommandLine, Ending, Made, Meaning, Record, Selected, Sweep};
use std::{
    ffi::OsString,
    fs, io,
    path::{Path, PathBuf},
    process::Command,
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, AtomicUsize, Ordering},
    },
};

/// Why no more runs are started.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Stop {
    Failures,
    Time,
    /// Nothing new was seen for a while.
    Quiet,
    Interrupt,
    /// Something went wrong that is no run's fault.
    Failed,
}

/// The reason that is reported and stored for [`Stop::Time`].
pub(super) const BUDGET_SPENT: &str = "the time budget is spent";

/// What the workers share.
pub(super) struct Running<'s> {
    pub(super) items: Vec<Item<'s>>,
    /// What is expected of them.
    pub(super) selected: Vec<Selected>,
    pub(super) state: Mutex<State>,
    pub(super) next: AtomicUsize,
    pub(super) interrupted: Arc<AtomicBool>,
    pub(super) stop: Mutex<Option<Stop>>,
    /// When the time budget runs out, in milliseconds since 1970.
    pub(super) deadline: Option<u64>,
    pub(super) limits: Limits,
    pub(super) options: Options,
    pub(super) dir: PathBuf,
    pub(super) bugs: Vec<String>,
    pub(super) own: PathBuf,
    /// Whether runs can be forked from a process that has everything ready.
    pub(super) can_fork: AtomicBool,
    pub(super) bar: ProgressBar,
    pub(super) plain: bool,
}

impl Running<'_> {
    /// Takes runs until there are none, or no more are to be started.
    pub(super) fn work(&self) -> Result<(), Error> {
        let mut server = None;
        loop {
            if self.interrupted.load(Ordering::Relaxed) {
                self.halt(Stop::Interrupt);
            }
            if self
                .stop
                .lock()
                .expect("no panic under this lock")
                .is_some()
            {
                return Ok(());
            }
            let at = self.next.fetch_add(1, Ordering::Relaxed);
            let Some(item) = self.items.get(at) else {
                return Ok(());
            };
            {
                let mut state = self.state.lock().expect("no panic under this lock");
                // Reading the directory for each run that is already recorded would make resuming slow.
                let is_done = |state: &State| {
                    state.has(item)
                        || (item.of.expected.canary.is_some()
                            && state.sweep.is_caught(item.scenario()))
                };
                if is_done(&state) {
                    continue;
                }
                state.hear()?;
                if is_done(&state) {
                    continue;
                }
                if let Some(why) = self.limit_reached(&state, item, at) {
                    self.halt(why);
                    return Ok(());
                }
            }
            if let Some(record) = self.one(item, at, &mut server)? {
                self.took(item, record)?;
            }
        }
    }

    /// Returns the limit that forbids starting `item`, the run at index `at`.
    fn limit_reached(&self, state: &State, item: &Item<'_>, at: usize) -> Option<Stop> {
        if state.sweep.failures().len() as u64 >= self.options.max_fail {
            Some(Stop::Failures)
        } else if (at > 0 || state.sweep.runs() > 0)
            && self.deadline.is_some_and(|deadline| unix_ms() >= deadline)
        {
            // However small the budget is, the first run starts.
            Some(Stop::Time)
        } else {
            // Each scenario runs at least once, whatever happened in the others.
            let may_skip = item.is_ordinary() && state.sweep.runs_of(item.scenario()) > 0;
            self.options
                .until_quiet
                .filter(|runs| may_skip && state.usage.quiet_runs >= *runs)
                .map(|_| Stop::Quiet)
        }
    }

    /// No more runs are started; the first reason counts.
    pub(super) fn halt(&self, why: Stop) {
        self.stop
            .lock()
            .expect("no panic under this lock")
            .get_or_insert(why);
    }

    /// Runs one seed; `None` when the sweep was interrupted in the middle of it.
    fn one(
        &self,
        item: &Item<'_>,
        at: usize,
        server: &mut Option<ForkServer>,
    ) -> Result<Option<Record>, Error> {
        // By a hash, so that no scenario is left out; and the first one always.
        let luck = first_seed(&format!("recheck {} {}", item.scenario(), item.seed_text())) % 100;
        let twice =
            self.options.recheck_percent > 0 && (at == 0 || luck < self.options.recheck_percent);
        // Another process may run the same seed.
        let own = |which: char| {
            self.dir
                .join(format!(".{which}-{}-{}.jsonl", std::process::id(), at))
        };
        let (first, second) = (own('a'), own('b'));
        let begun = unix_ms();
        let Some(mut record) = self.child(item, twice.then_some(&first), Some(server))? else {
            return Ok(None);
        };
        if twice && !record.digest.is_empty() {
            // Started anew: it shares neither hash keys nor addresses with the first.
            let again = self.child(item, Some(&second), None)?;
            match again {
                Some(again) if again.digest == record.digest => {}
                // It came to no verdict the second time: what it says of itself counts, unless the first
                // run has found something worse.
                Some(again) if again.digest.is_empty() => {
                    if record.verdict == Ending::Valid {
                        record = again;
                    }
                }
                Some(again) => record = self.differ(item, record, &again, [&first, &second]),
                None => {
                    let _ = (fs::remove_file(&first), fs::remove_file(&second));
                    return Ok(None);
                }
            }
        }
        let _ = (fs::remove_file(&first), fs::remove_file(&second));
        let took_s = unix_ms().saturating_sub(begun) as f64 / 1e3;
        record.made = Some(Made {
            at: begun,
            took_s,
            commit: build_info::current().commit.clone(),
            machine: hostname().to_string(),
            twice,
        });
        Ok(Some(record))
    }

    /// The record of a plan that gave two runs: both traces are kept, and what the first one found.
    fn differ(
        &self,
        item: &Item<'_>,
        first: Record,
        again: &Record,
        traces: [&PathBuf; 2],
    ) -> Record {
        let kept = self
            .dir
            .join(item.scenario())
            .join(format!("{}-twice", item.seed_text()));
        let moved = fs::create_dir_all(&kept)
            .and_then(|()| fs::rename(traces[0], kept.join("a.jsonl")))
            .and_then(|()| fs::rename(traces[1], kept.join("b.jsonl")))
            .and_then(|()| fs::write(kept.join("plan.yaml"), self.plan_text(item)?));
        let parting = match moved {
            Ok(()) => two_traces(&kept).unwrap_or_else(|e| e),
            Err(e) => format!("the histories could not be saved: {e}"),
        };
        let why = format!(
            "the same plan gave two runs, {} and {}; {parting}",
            first.digest, again.digest
        );
        let mut record = Record::of_no_run(
            item.scenario(),
            &item.seed_text(),
            Ending::NonDeterministic,
            why,
        );
        record.reasons.extend(first.reasons);
        record.canary = first.canary;
        record.kept = Some(kept.display().to_string());
        record
    }

    fn plan_text(&self, item: &Item<'_>) -> io::Result<Vec<u8>> {
        let output = self
            .program("plan")
            .args(self.plan_arguments(item))
            .output()?;
        if output.status.success() {
            Ok(output.stdout)
        } else {
            Err(io::Error::other(String::from_utf8_lossy(&output.stderr)))
        }
    }

    /// Returns the arguments that determine the plan of `item`.
    fn plan_arguments(&self, item: &Item<'_>) -> Vec<OsString> {
        let mut arguments = vec![argument(&item.of.path)];
        if let Some(seed) = item.seed {
            arguments.extend(["--seed".into(), seed.to_string().into()]);
        }
        self.bugs
            .iter()
            .for_each(|bug| arguments.extend(["--bug".into(), bug.into()]));
        arguments
    }

    /// This program, to run something of the sweep.
    fn program(&self, what: &str) -> Command {
        let mut command = Command::new(&self.own);
        // What it writes tells how to run it again.
        std::os::unix::process::CommandExt::arg0(&mut command, CommandLine::program());
        command.arg(what);
        command
    }

    /// Runs one seed's process to its end: forked from the server, or else started anew.
    fn process(
        &self,
        arguments: &[OsString],
        may_share: bool,
        server: Option<&mut Option<ForkServer>>,
    ) -> io::Result<Output> {
        if let Some(server) = server.filter(|_| self.can_fork.load(Ordering::Relaxed)) {
            let ready = match server.take() {
                Some(ready) => Some(ready),
                None => {
                    ForkServer::start(&mut self.program("seeds"), self.limits, &self.interrupted)?
                }
            };
            if let Some(ready) = ready {
                let (output, left) =
                    ready.run(arguments, may_share, self.limits, &self.interrupted)?;
                *server = left;
                // A forked process keeps what was freed, by earlier runs too: only a new one tells whether a run takes too much.
                if let Some(output) =
                    output.filter(|output| !matches!(output.ended, Ended::OutOfMemory))
                {
                    return Ok(output);
                }
            } else {
                self.can_fork.store(false, Ordering::Relaxed);
            }
        }
        supervise::run(
            self.program("seed")
                .arg("--ends-with-parent")
                .args(arguments),
            self.limits,
            &self.interrupted,
        )
    }

    fn child(
        &self,
        item: &Item<'_>,
        history: Option<&PathBuf>,
        server: Option<&mut Option<ForkServer>>,
    ) -> Result<Option<Record>, Error> {
        let mut arguments = self.plan_arguments(item);
        arguments.extend(["--keep".into(), argument(&self.dir)]);
        if let Some(history) = history {
            arguments.extend(["--history".into(), argument(history)]);
        }
        let output = self
            .process(&arguments, item.of.may_share_process, server)
            .map_err(Error::io(&item.of.path))?;
        let canary = item.of.expected.canary.clone().map(|checker| Canary {
            checker,
            caught: false,
        });
        let none = |ending, why: String| {
            Some(Record {
                canary: canary.clone(),
                cpu_s: output.cpu.as_secs_f64(),
                ..Record::of_no_run(item.scenario(), &item.seed_text(), ending, why)
            })
        };
        Ok(match output.ended {
            Ended::Interrupted => None,
            Ended::TimedOut => none(
                Ending::TimedOut,
                format!("it took longer than {:?}", self.limits.timeout),
            ),
            Ended::OutOfMemory => none(
                Ending::OutOfMemory,
                format!("it took more than {} MiB", self.limits.memory >> 20),
            ),
            Ended::Signal => none(
                Ending::Crashed,
                format!(
                    "its process was killed by a signal: {}",
                    output.stderr.trim()
                ),
            ),
            Ended::Exit(0) => match serde_json::from_str(last_line(&output.stdout)) {
                Ok(record) => Some(record),
                Err(e) => none(
                    Ending::Crashed,
                    format!(
                        "its process printed no valid record: {e}: {}",
                        output.stderr.trim()
                    ),
                ),
            },
            Ended::Exit(code) => none(
                Ending::Crashed,
                format!(
                    "its process exited with code {code}: {}",
                    output.stderr.trim()
                ),
            ),
        })
    }

    fn took(&self, item: &Item<'_>, record: Record) -> Result<(), Error> {
        let mut state = self.state.lock().expect("no panic under this lock");
        if record.meaning() == Meaning::Failed {
            let text = format!(
                "{} seed {}: {} ({})",
                item.scenario(),
                item.seed_text(),
                record.verdict.word(),
                record.fingerprint.as_deref().unwrap_or("-")
            );
            if self.plain {
                eprintln!("{text}")
            } else {
                self.bar.println(text)
            }
        }
        state.add(record)?;
        let (done, failures) = (state.sweep.runs(), state.sweep.failures().len());
        self.bar.set_position(done as u64);
        self.bar.set_message(format!("{failures} failed"));
        // A line for every twentieth part of the work is enough for a log.
        if self.plain && done.is_multiple_of((self.items.len() / 20).max(10)) {
            eprintln!("{done}/{} runs, {failures} failed", self.items.len());
        }
        Ok(())
    }

    /// What was done.
    pub(super) fn swept(self, stop: Option<Stop>) -> Sweep {
        // Histories that were to be compared when another process was killed.
        let is_left = |name: &str| {
            let of = name
                .strip_prefix(".a-")
                .or_else(|| name.strip_prefix(".b-"))
                .and_then(|rest| rest.split('-').next());
            of.is_some_and(|process| !Path::new("/proc").join(process).exists())
        };
        for entry in fs::read_dir(&self.dir)
            .into_iter()
            .flatten()
            .flatten()
            .filter(|_| stop.is_none())
        {
            if entry.file_name().to_str().is_some_and(is_left) {
                _ = fs::remove_file(entry.path());
            }
        }
        let state = self.state.into_inner().expect("no panic under this lock");
        let quiet = format!(
            "nothing new in {} runs; the last was {}",
            state.usage.quiet_runs, state.usage.last_new
        );
        let cut_short = stop.map(|why| {
            match why {
                Stop::Failures => "reached --max-fail",
                Stop::Time => BUDGET_SPENT,
                Stop::Quiet => &quiet,
                Stop::Interrupt => "interrupted; continue with --resume",
                Stop::Failed => "the sweep itself failed",
            }
            .to_string()
        });
        let mut sweep = state.sweep;
        (sweep.selected, sweep.cut_short, sweep.rechecked) =
            (self.selected, cut_short, state.rechecked);
        sweep
    }
}

/// Returns a path in a form that a child process cannot take for an option.
fn argument(path: &Path) -> OsString {
    if path.as_os_str().as_encoded_bytes().starts_with(b"-") {
        Path::new(".").join(path).into()
    } else {
        path.into()
    }
}

/// Where two traces of one plan part.
fn two_traces(dir: &Path) -> Result<String, String> {
    let read = |name: &str| {
        let file = fs::File::open(dir.join(name)).map_err(|e| format!("{name}: {e}"))?;
        read_jsonl(std::io::BufReader::new(file), Dialect::UNTYPED)
            .map_err(|e| format!("{name}: {e}"))
    };
    Ok(first_difference(&read("a.jsonl")?, &read("b.jsonl")?).unwrap_or_default())
}

/// The record, which is the last line: before it stands whatever the service under test printed.
fn last_line(stdout: &str) -> &str {
    stdout.trim_end().lines().next_back().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::last_line;

    #[test]
    fn a_service_may_print_too() {
        assert_eq!(last_line("[node 1] leads\n\n{\"a\": 1}\n"), "{\"a\": 1}");
        assert_eq!(last_line(""), "");
    }
}
