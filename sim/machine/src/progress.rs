//! The state that a run shares with its watchdog, and the detection of tasks that keep each other
//! busy while no time passes.

use crate::{
    abort::{Abort, AbortKind},
    ids::HostId,
    platform::ThreadClock,
    work::{POLLS_PER_CALL, WorkCounter},
};
use squall_history::SimTime;
use std::{
    borrow::Cow,
    collections::{BTreeMap, BTreeSet},
    sync::{
        Mutex, MutexGuard, OnceLock, PoisonError,
        atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering::Relaxed},
    },
    task::Waker,
    time::Duration,
};

/// The number of task polls between two samples of the simulated clock.
const SAMPLE: u64 = 64;
/// The threshold for detecting a wait. If at least this much simulated time passes between two
/// clock samples, the machine has waited for something. Polls alone advance the clock by less than
/// 100 ns each.
const WAITED: Duration = Duration::from_micros(32);
/// The factor that converts the watchdog's time limit, in seconds, into the maximum number of
/// consecutive task polls without a wait for simulated time.
const POLLS_PER_SECOND: f64 = 100_000.0;
/// The number of final clock samples used to find the hosts to blame. When a run is aborted for
/// busy looping, the error names the hosts that were being polled at those samples.
const NAMED_SAMPLES: u64 = 256;
const NO_HOST: usize = usize::MAX;

/// The progress of one run. Only one thread of a run executes at a time, so the counters need no
/// read-modify-write operations.
pub(crate) struct Progress {
    nodes: u32,
    polls: AtomicU64,
    host: AtomicUsize,
    /// The latest sample of the simulated clock, in nanoseconds.
    now: AtomicU64,
    /// The end of the setup phase in nanoseconds, or the maximum value during that phase.
    pub(crate) epoch: AtomicU64,
    /// True once the run only serves as the original of clones.
    pub(crate) is_frozen: AtomicBool,
    /// True during long but finite work of the simulator itself, which the watchdog ignores.
    pub(crate) is_unwatched: AtomicBool,
    /// The CPU time that one poll may take, or `None` if the watchdog is disabled.
    pub(crate) limit: Option<Duration>,
    /// The CPU time that child processes used for this run, in nanoseconds.
    pub(crate) child_cpu: AtomicU64,
    /// The peak memory of each host's child processes, in bytes.
    child_memory: Mutex<BTreeMap<usize, u64>>,
    pub(crate) work: WorkCounter,
    busy_samples_max: u64,
    busy: Mutex<Busy>,
    /// The CPU clocks of the run's threads.
    threads: Mutex<Vec<ThreadClock>>,
    abort: OnceLock<Abort>,
    /// The reason for aborting the run, given by a thread that can neither return nor unwind. The
    /// thread may set the reason in a signal handler, which must not allocate.
    abandoned: OnceLock<Cow<'static, str>>,
    body: Mutex<Option<Waker>>,
}

/// A summary of the clock samples taken since the machine last waited for simulated time to pass.
#[derive(Default)]
struct Busy {
    sampled_at: SimTime,
    samples: u64,
    hosts: BTreeSet<usize>,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Progress {
    /// Creates the progress state for a run. `limit` is the watchdog's time limit. `None` disables
    /// the detection of tasks that stay busy while no simulated time passes.
    pub(crate) fn new(nodes: u32, limit: Option<Duration>) -> Progress {
        Progress {
            nodes,
            polls: AtomicU64::new(0),
            host: AtomicUsize::new(NO_HOST),
            now: AtomicU64::new(0),
            epoch: AtomicU64::new(0),
            is_frozen: AtomicBool::new(false),
            is_unwatched: AtomicBool::new(false),
            limit,
            child_cpu: AtomicU64::new(0),
            child_memory: Mutex::default(),
            busy_samples_max: limit.map_or(u64::MAX, |limit| {
                (limit.as_secs_f64() * POLLS_PER_SECOND) as u64 / SAMPLE
            }),
            work: WorkCounter::default(),
            busy: Mutex::default(),
            threads: Mutex::default(),
            abort: OnceLock::new(),
            abandoned: OnceLock::new(),
            body: Mutex::default(),
        }
    }

    /// Records that a task of `host` is about to be polled.
    #[inline]
    pub(crate) fn enter(&self, host: usize, now: impl FnOnce() -> SimTime) {
        let polls = self.polls.load(Relaxed) + 1;
        self.polls.store(polls, Relaxed);
        self.host.store(host, Relaxed);
        if polls.is_multiple_of(SAMPLE) {
            self.sample(host, now());
        }
    }

    /// Records that the current task's poll has returned.
    #[inline]
    pub(crate) fn leave(&self) {
        self.host.store(NO_HOST, Relaxed);
    }

    /// Counts data that one host sends to another, if both are nodes.
    #[inline]
    pub(crate) fn count_message(&self, from: usize, to: usize) {
        if from != to && HostId(from.max(to)).node(self.nodes).is_ok() {
            self.work.add_message();
        }
    }

    #[cold]
    fn sample(&self, host: usize, now: SimTime) {
        self.now.store(now.0, Relaxed);
        self.work.add(
            SAMPLE / POLLS_PER_CALL,
            HostId(host).node(self.nodes).is_ok(),
            || now,
        );
        let mut busy = lock(&self.busy);
        if now.since(busy.sampled_at) >= WAITED {
            *busy = Busy {
                sampled_at: now,
                ..Busy::default()
            };
            return;
        }
        (busy.sampled_at, busy.samples) = (now, busy.samples + 1);
        if busy.samples + NAMED_SAMPLES > self.busy_samples_max {
            busy.hosts.insert(host);
        }
        if busy.samples > self.busy_samples_max {
            let hosts: Vec<String> = busy.hosts.iter().map(|host| self.name(*host)).collect();
            let message = format!(
                "{} at {}: tasks were polled {} times without ever waiting for simulated time. \
                 Either a task yields or retries in a loop without sleeping, or the scenario's \
                 latencies and think times are all close to zero. Add a sleep or a latency, or \
                 raise SQUALL_WATCHDOG",
                hosts.join(", "),
                self.since_epoch(now),
                busy.samples * SAMPLE,
            );
            self.abort(AbortKind::NoProgress, message);
        }
    }

    pub(crate) fn note_memory(&self, host: usize, bytes: u64) {
        let mut peaks = lock(&self.child_memory);
        let peak = peaks.entry(host).or_default();
        *peak = bytes.max(*peak);
    }

    pub(crate) fn child_memory(&self) -> u64 {
        lock(&self.child_memory).values().sum()
    }

    pub(crate) fn name(&self, host: usize) -> String {
        HostId(host)
            .node(self.nodes)
            .map_or_else(|client| format!("c{client}"), |node| node.to_string())
    }

    /// Returns the latest sample of the simulated clock.
    pub(crate) fn now(&self) -> SimTime {
        self.since_epoch(SimTime(self.now.load(Relaxed)))
    }

    #[inline]
    pub(crate) fn since_epoch(&self, time: SimTime) -> SimTime {
        SimTime(time.0.saturating_sub(self.epoch.load(Relaxed)))
    }

    /// Returns the number of polls so far, and the host whose task is being polled.
    pub(crate) fn position(&self) -> (u64, Option<usize>) {
        (
            self.polls.load(Relaxed),
            Some(self.host.load(Relaxed)).filter(|host| *host != NO_HOST),
        )
    }

    /// Aborts the run once the current poll returns. If this is called more than once, the first
    /// reason is kept.
    pub(crate) fn abort(&self, kind: AbortKind, message: String) {
        _ = self.abort.set(Abort { kind, message });
        let body = lock(&self.body).take();
        body.into_iter().for_each(Waker::wake);
    }

    pub(crate) fn aborted(&self) -> Option<&Abort> {
        self.abort.get()
    }

    pub(crate) fn wake_on_abort(&self, body: &Waker) {
        *lock(&self.body) = Some(body.clone());
    }

    pub(crate) fn abandon(&self, why: Cow<'static, str>) {
        _ = self.abandoned.set(why);
    }

    pub(crate) fn abandoned(&self) -> Option<&str> {
        self.abandoned.get().map(AsRef::as_ref)
    }

    /// Adds the calling thread to the run's threads, which the watchdog monitors.
    pub(crate) fn add_thread(&self) {
        lock(&self.threads).extend(ThreadClock::current());
    }

    /// Returns the CPU time of the run's threads that have not exited.
    pub(crate) fn cpu_time(&self) -> Duration {
        let threads = lock(&self.threads).clone();
        threads.into_iter().filter_map(ThreadClock::read).sum()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn poll(progress: &Progress, polls: u64, nanos_at: impl Fn(u64) -> u64) {
        (0..polls).for_each(|i| progress.enter(1, || SimTime(nanos_at(i))));
    }

    #[test]
    fn only_an_unbroken_series_of_polls_aborts_the_run() {
        let limit = Some(Duration::from_millis(100));
        let bursts = Progress::new(3, limit);
        poll(&bursts, 50_000, |i| i * 75 + i / 9_000 * 1_000_000);
        assert_eq!(bursts.aborted(), None);

        let (busy, unlimited) = (Progress::new(3, limit), Progress::new(3, None));
        poll(&busy, 11_000, |i| i * 75);
        poll(&unlimited, 11_000, |i| i * 75);
        assert!(busy.aborted().is_some_and(
            |abort| abort.kind == AbortKind::NoProgress && abort.message.starts_with("n2 at ")
        ));
        assert_eq!(unlimited.aborted(), None);
    }
}
