//! Records the processes of a run, and chooses the ones to debug.

use super::loader::AuxiliaryVector;
use crate::{
    linux::{
        kernel::Thread,
        tracee::{CRASH_SIGNALS, Inspector},
    },
    program::Exit,
};
use nix::sys::signal::Signal;
use squall_collections::DynSort;
use squall_history::SimTime;
use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

/// A point at which a program's threads can be inspected.
#[derive(Clone, Copy)]
pub(crate) enum Moment<'a> {
    /// The program is woken, and has not changed since it last ran.
    Wake,
    /// The current thread is about to run.
    Turn,
    /// This process is about to end.
    Exit(u32, Exit),
    /// The current thread is about to abort the run, for this reason.
    Abort(&'a str),
    /// The current thread has reported a failure, which this phrase describes.
    Blamed(&'a str),
    /// All processes are about to be killed.
    Shutdown,
}

impl Moment<'_> {
    /// Returns the signal if a process crashes.
    pub(super) fn crash(self) -> Option<Signal> {
        let Moment::Exit(_, Exit::Signal(number)) = self else {
            return None;
        };
        let is_crash = CRASH_SIGNALS.contains(&number) || number == libc::SIGPIPE;
        Signal::try_from(number).ok().filter(|_| is_crash)
    }
}

/// A process while it runs one executable. It has the same identity in every replay.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Identity {
    pub(super) pid: u32,
    pub(super) host: String,
    /// The path on the host.
    pub(super) executable: PathBuf,
}

/// The activity of one or more processes.
#[derive(Clone, Copy)]
struct Activity {
    first: SimTime,
    last: SimTime,
    turns: u64,
    listens: bool,
}

impl Activity {
    fn add(&mut self, other: Activity) {
        (self.first, self.last) = (self.first.min(other.first), self.last.max(other.last));
        self.turns += other.turns;
        self.listens |= other.listens;
    }
}

/// The fatal signal of a process, its failed assertion, or the point at which it aborted the run.
#[non_exhaustive]
pub struct Failure {
    /// The name of the host, such as `n2`.
    pub host: String,
    /// The time of the failure.
    pub at: SimTime,
    process: Identity,
}

/// The place at which a replay stops next.
#[derive(Clone, Copy)]
pub(super) enum Destination {
    Time(SimTime),
    /// The first failure at or after this time.
    Failure(SimTime),
}

/// The processes to debug, which are those of one executable on one host, and the first stop.
pub struct Subject {
    pub(super) host: String,
    pub(super) executable: PathBuf,
    /// The dynamic loader's path on the host.
    pub(super) loader: Option<PathBuf>,
    pid: Option<u32>,
    pub(super) auxiliary_vector: AuxiliaryVector,
    pub(super) start: Destination,
    /// The time at which the last of the processes ends.
    pub(super) end: SimTime,
}

impl Subject {
    pub(super) fn includes(&self, process: &Identity) -> bool {
        (&self.host, &self.executable) == (&process.host, &process.executable)
            && self.pid.is_none_or(|pid| pid == process.pid)
    }
}

/// The processes that ran in a simulation.
#[derive(Default)]
pub struct Survey {
    processes: BTreeMap<Identity, Activity>,
    /// The vector and the loader of each executable, which is loaded at the same addresses every time.
    vectors: BTreeMap<PathBuf, (AuxiliaryVector, Option<PathBuf>)>,
    failures: Vec<Failure>,
}

pub(super) fn name_of(executable: &Path) -> String {
    executable
        .file_name()
        .unwrap_or_default()
        .to_string_lossy()
        .escape_debug()
        .to_string()
}

impl Survey {
    /// Records that `thread` is about to run.
    pub(super) fn note_turn(&mut self, process: &Identity, thread: &Thread, now: SimTime) {
        let turn = Activity {
            first: now,
            last: now,
            turns: 1,
            listens: thread.last_call == Some(libc::SYS_listen as u64),
        };
        if let Some(activity) = self.processes.get_mut(process) {
            return activity.add(turn);
        }
        self.processes.insert(process.clone(), turn);
        // The first process of an executable is not a fork, so this is its first instruction.
        let read = || {
            let inspector = Inspector::of(&thread.traced);
            let vector = AuxiliaryVector::read(inspector).unwrap_or_default();
            let loader = vector.loader().and_then(|at| inspector.file_at(at));
            (vector, loader)
        };
        self.vectors
            .entry(process.executable.clone())
            .or_insert_with(read);
    }

    pub(super) fn note_alive(&mut self, process: &Identity, now: SimTime) {
        if let Some(activity) = self.processes.get_mut(process) {
            activity.last = now;
        }
    }

    pub(super) fn note_failure(&mut self, process: &Identity, at: SimTime) {
        let (host, process) = (process.host.clone(), process.clone());
        self.failures.push(Failure { host, at, process });
    }

    /// Returns true if no process has run.
    pub fn is_empty(&self) -> bool {
        self.processes.is_empty()
    }

    /// Returns the last time at which `host` has a process.
    pub fn end_of(&self, host: &str) -> SimTime {
        let own = self.processes.iter().filter(|(it, _)| it.host == host);
        own.map(|(_, it)| it.last).max().unwrap_or(SimTime(0))
    }

    /// Returns the failures in the order of their occurrence.
    pub fn failures(&self) -> &[Failure] {
        &self.failures
    }

    /// Chooses the processes of `host` to debug from the time `at`, or from `failure` if it is one of
    /// theirs. `process` is the name of an executable or a process id. The default is the executable
    /// that fails, or else the busiest one that listens on a socket.
    ///
    /// # Errors
    /// If no such process runs at or after that time. The message lists the alternatives.
    pub fn choose(
        &self,
        host: &str,
        process: Option<&str>,
        at: SimTime,
        failure: Option<&Failure>,
    ) -> Result<Subject, String> {
        let pid = process.and_then(|text| text.parse().ok());
        let is_named = |it: &Identity| {
            let path = squall_image::path_in_node(&it.executable);
            process.is_none_or(|name| pid == Some(it.pid) || path.ends_with(name))
        };
        let failure = failure.filter(|it| it.host == host && is_named(&it.process));
        let candidates = self.executables(|it| it.host == host && is_named(it));
        let remaining = candidates.into_iter().filter(|(_, it)| at <= it.last);
        let best = remaining.max_by_key(|(executable, it)| {
            let fails = failure.is_some_and(|failure| failure.process.executable == *executable);
            (fails, it.listens, it.listens && it.first <= at, it.turns)
        });
        let (executable, activity) =
            best.ok_or_else(|| self.describe_absence(host, process, at))?;
        let (auxiliary_vector, loader) = self.vectors[executable].clone();
        Ok(Subject {
            host: host.to_string(),
            executable: executable.to_path_buf(),
            pid,
            loader,
            auxiliary_vector,
            start: failure.map_or(Destination::Time(at), |it| Destination::Failure(it.at)),
            end: activity.last,
        })
    }

    fn executables(&self, is_wanted: impl Fn(&Identity) -> bool) -> BTreeMap<&Path, Activity> {
        let mut all = BTreeMap::<&Path, Activity>::new();
        for (process, activity) in self.processes.iter().filter(|it| is_wanted(it.0)) {
            all.entry(&process.executable)
                .and_modify(|sum| sum.add(*activity))
                .or_insert(*activity);
        }
        all
    }

    fn describe_absence(&self, host: &str, process: Option<&str>, at: SimTime) -> String {
        let programs = self.executables(|it| it.host == host);
        if programs.is_empty() {
            let mut hosts = Vec::from_iter(self.processes.keys().map(|it| it.host.as_str()));
            hosts.dyn_sort_by_key(|name| (name.len(), *name));
            hosts.dedup();
            let (host, hosts) = (host.escape_debug(), hosts.join(", "));
            return format!("no program runs on `{host}`: set --node to one of {hosts}");
        }
        let describe = |(executable, it): (&Path, Activity)| {
            format!(
                "\n  {} first starts at {}, and last ends at {}",
                name_of(executable),
                it.first,
                it.last
            )
        };
        let name = process.map_or(String::new(), |name| format!(" `{}`", name.escape_debug()));
        let list = String::from_iter(programs.into_iter().map(describe));
        format!("{host} has no process{name} at or after {at}: change --at or --process{list}")
    }
}
