//! The random choices that decide how a program's threads interleave. Times are in nanoseconds.

use squall_history::SeededStream;

const MICROSECOND: u64 = 1_000;
const MILLISECOND: u64 = 1_000_000;

/// The time by which Linux may delay any timer.
const TIMER_SLACK: u64 = 50 * MICROSECOND;

/// The time within which a sleeping thread counts as about to run.
pub(super) const MOMENT: u64 = 10 * MICROSECOND;

/// The number of system calls without a pause after which a program counts as busy-polling.
const BUSY_CALLS: u64 = 20_000;

/// The number of times that a thread may read the clock before it must make a system call.
const READING_BATCH: u64 = 1_000;

/// Replaces [`READING_BATCH`] in a program that busy-polls while it is being stopped.
const STOPPING_READING_BATCH: u64 = 10;

/// The number of times that a program may use up its clock readings without a pause before it
/// counts as busy-polling.
const BUSY_READING_BATCHES: u64 = 50;

/// The maximum time that a busy-polling program is charged for one batch of clock readings.
const READING_BATCH_COST_MAX: u64 = 5 * MILLISECOND;

pub(crate) struct Timing {
    rng: SeededStream,
    /// The mean number of system calls between two choices of the thread to run.
    slice: u64,
    /// The maximum time by which a very short sleep is extended.
    short_sleep_slack: u64,
    /// The number of system calls since all threads last waited, or one of them loaded data.
    calls_since_idle: u64,
    /// The number of times that the clock readings were used up since all threads last waited.
    reading_batches_since_idle: u64,
    /// The time at which the last pause of a thread ends.
    paused_until: u64,
    /// True if a fault has requested that the program stop.
    is_stopping: bool,
    /// The number of times that a thread was found spinning since that request.
    spins_while_stopping: u64,
    /// True for a test, whose threads only a fault delays. Go sleeps before it moves a goroutine away
    /// from a held thread, so even very short sleeps end on time.
    pub(crate) is_punctual: bool,
}

impl Timing {
    /// Draws the behaviour of one boot, so that a sweep covers both busy and quiet computers.
    pub(crate) fn new(mut rng: SeededStream) -> Timing {
        Timing {
            slice: *rng.pick(&[2, 8, 64]),
            short_sleep_slack: *rng.pick(&[MILLISECOND / 2, 3 * MILLISECOND, 10 * MILLISECOND]),
            calls_since_idle: 0,
            reading_batches_since_idle: 0,
            paused_until: 0,
            is_stopping: false,
            spins_while_stopping: 0,
            is_punctual: false,
            rng,
        }
    }

    /// Draws that behaviour again, and makes all later choices with `rng`.
    pub(super) fn reseed(&mut self, rng: SeededStream) {
        let new = Timing::new(rng);
        (self.rng, self.slice, self.short_sleep_slack) =
            (new.rng, new.slice, new.short_sleep_slack);
    }

    /// Returns the time that loading the program takes.
    pub(crate) fn start_delay(&mut self) -> u64 {
        self.rng.in_range(MILLISECOND..=10 * MILLISECOND)
    }

    /// Returns the time that `execve` takes.
    pub(crate) fn exec_delay(&mut self) -> u64 {
        self.rng.in_range(200 * MICROSECOND..=2 * MILLISECOND)
    }

    /// Decides whether to choose again among the runnable threads.
    pub(crate) fn switches(&mut self) -> bool {
        self.rng.below(self.slice) == 0
    }

    /// Chooses one of `count` threads.
    pub(crate) fn choose(&mut self, count: usize) -> usize {
        self.rng.below(count as u64) as usize
    }

    /// Returns the time that a system call and the work before it take. Calls become slower in a
    /// program that never waits, because simulating each one costs real time.
    pub(crate) fn call_cost(&mut self) -> u64 {
        self.calls_since_idle += 1;
        if self.calls_since_idle > BUSY_CALLS {
            100 * MICROSECOND
        } else {
            2 * MICROSECOND
        }
    }

    /// Notes that a system call has returned `result`. Loading files is not polling, however many
    /// calls it takes, and neither is a test's waking of another thread.
    pub(crate) fn note_result(&mut self, number: u64, result: i64) {
        use libc::{SYS_getdents64, SYS_mmap, SYS_open, SYS_openat, SYS_pread64, SYS_read};
        let loads = [
            SYS_getdents64,
            SYS_mmap,
            SYS_open,
            SYS_openat,
            SYS_pread64,
            SYS_read,
        ];
        let hands_over = self.is_punctual && number as i64 == libc::SYS_futex;
        if result > 0 && (hands_over || loads.contains(&(number as i64))) {
            self.calls_since_idle = 0;
        }
    }

    /// Notes that a fault has requested that the program stop.
    pub(crate) fn note_stop_request(&mut self) {
        self.is_stopping = true;
    }

    /// Returns whether the program seems to spin during its shutdown, for example on a closed
    /// listener. Time can then pass quickly, because at worst the program is killed when its grace
    /// period ends.
    fn polls_while_stopping(&self) -> bool {
        self.is_stopping && self.reading_batches_since_idle >= 2
    }

    /// Returns the number of times that a thread may read the clock before its next system call.
    pub(crate) fn reading_batch(&self) -> u64 {
        if self.polls_while_stopping() {
            STOPPING_READING_BATCH
        } else {
            READING_BATCH
        }
    }

    /// Returns the time that one reading of the clock takes after the system call `last_call`.
    ///
    /// .NET calls `getcpu` and then doubles an empty loop until the loop takes a microsecond.
    /// Computing takes no virtual time, so the reading itself must take that long.
    pub(crate) fn reading_cost(&self, last_call: Option<u64>) -> u64 {
        if last_call == Some(libc::SYS_getcpu as u64) {
            2 * MICROSECOND
        } else {
            50
        }
    }

    /// Returns the extra time for the work of a thread that has used up its clock readings. It
    /// grows in a program that never waits, whose loop would otherwise run for far more real time
    /// than virtual time.
    pub(crate) fn reading_batch_cost(&mut self) -> u64 {
        self.reading_batches_since_idle += 1;
        if self.polls_while_stopping() {
            return READING_BATCH_COST_MAX;
        }
        let excess = self
            .reading_batches_since_idle
            .saturating_sub(BUSY_READING_BATCHES);
        READING_BATCH_COST_MAX.min(excess * 50 * MICROSECOND)
    }

    /// Notes that all threads wait at the time `now`. Returns false if one of them is only paused,
    /// in which case the program still counts as busy.
    pub(crate) fn note_idle(&mut self, now: u64) -> bool {
        let is_idle = now >= self.paused_until;
        if is_idle {
            (self.calls_since_idle, self.reading_batches_since_idle) = (0, 0);
        }
        is_idle
    }

    /// Decides whether a thread loses its CPU before a system call, and for how long.
    pub(crate) fn random_pause(&mut self, now: u64) -> Option<u64> {
        let pauses = !self.is_punctual && self.rng.below(512) == 0;
        let nanos = pauses.then(|| self.rng.in_range(10 * MICROSECOND..=2 * MILLISECOND))?;
        self.paused_until = self.paused_until.max(now + nanos);
        Some(nanos)
    }

    /// Returns how long a thread loses its CPU once it has used up its clock readings. It may be
    /// waiting for another thread, and would otherwise spin through all of that one's delays.
    pub(crate) fn polling_pause(&mut self, now: u64) -> u64 {
        // The pauses double from 0.1 to 2 ms.
        let nanos = self.backoff(4 + self.reading_batches_since_idle.min(5) as u32);
        self.paused_until = self.paused_until.max(now + nanos);
        nanos
    }

    /// Returns how long a sleep of `requested` really takes. Very short sleeps are polling loops,
    /// such as Go's monitor thread, which would otherwise make half of all system calls.
    pub(crate) fn sleep(&mut self, requested: u64) -> u64 {
        if self.is_punctual && requested < MOMENT {
            return requested;
        }
        let most = if requested < 100 * MICROSECOND && !self.is_punctual {
            self.short_sleep_slack
        } else {
            TIMER_SLACK
        };
        requested.saturating_add(self.rng.in_range(TIMER_SLACK..=most))
    }

    /// Returns the time that a write to the page cache or a change of a name takes. A few are slow,
    /// as when the kernel waits for memory or for its journal.
    pub(crate) fn write_latency(&mut self) -> u64 {
        match self.rng.below(16) {
            0 => self.rng.in_range(100 * MICROSECOND..=5 * MILLISECOND),
            _ => self.rng.in_range(5 * MICROSECOND..=40 * MICROSECOND),
        }
    }

    /// Like [`Timing::backoff`], for a thread that was found spinning. Finding it is expensive, so
    /// the pauses of a shutdown that spins again and again grow until its grace period ends.
    pub(crate) fn spin_pause(&mut self, count: u32) -> u64 {
        self.spins_while_stopping += u64::from(self.is_stopping);
        self.backoff(count) + self.spins_while_stopping.saturating_sub(3) * 20 * MILLISECOND
    }

    /// Returns how long a thread pauses after it has yielded `count` times in a row. A test may
    /// yield after each piece of its work, so its pauses grow slowly.
    pub(crate) fn yield_pause(&mut self, count: u32) -> u64 {
        if self.is_punctual {
            self.rng
                .in_range(1..=u64::from(4 + count / 16).min(400) * MICROSECOND)
        } else {
            self.backoff(count)
        }
    }

    /// Returns how long a thread pauses after it has yielded or spun `count` times in a row.
    pub(crate) fn backoff(&mut self, count: u32) -> u64 {
        let most = (4 * MICROSECOND) << count.min(18);
        self.rng.in_range(most / 2..=most)
    }
}
