//! The resource limits of a search, and a record of the highest revision at which the search got
//! stuck.

use super::{CheckFailure, Step, mismatch::DeadEnd, stopped};
use squall_linear::{Progress, SearchMeter, frontier::Watchdog};

/// The maximum number of revisions that one search replays, over all its paths.
pub(super) const STEPS_MAX: u64 = 3_000_000;

/// The maximum number of candidate writes that one search examines, over all gaps. Reaching it
/// takes a second or two.
pub(super) const CANDIDATES_MAX: usize = 20_000_000;

/// The number of search steps (revisions replayed or writes tried) between two polls of the
/// watchdog.
pub(in super::super) const WATCHDOG_INTERVAL: u64 = 256;

/// The number of steps of the generic search that cost about as much as one of this search.
const STEPS_PER_VISIT: usize = 4;

/// The approximate maximum memory for visited states and the current path, in bytes.
const TRIED_BYTES_MAX: usize = 200 << 20;

/// The resources that a search has used.
#[derive(Default)]
pub(super) struct Budget {
    /// The number of revisions replayed.
    pub(super) steps: u64,
    /// The number of revisions replayed plus the number of candidate writes tried.
    pub(super) visits: u64,
    /// The number of candidate writes that led to a new valid state.
    pub(super) choices: usize,
    pub(super) choices_max: usize,
    pub(super) candidates: usize,
    /// The approximate size of the visited states, in bytes.
    pub(super) bytes: usize,
    pub(super) path_bytes: usize,
    /// Whether the watchdog stopped the search.
    pub(super) stopped: bool,
    pub(super) meter: SearchMeter,
}

impl Budget {
    /// Counts one search step, and returns whether the search must stop because a limit is exceeded
    /// or the watchdog stopped it.
    pub(super) fn record_visit_and_is_spent(&mut self, at: u64, watchdog: Watchdog<'_>) -> bool {
        self.visits += 1;
        self.meter.add_steps(STEPS_PER_VISIT);
        self.stopped = self.visits.is_multiple_of(WATCHDOG_INTERVAL)
            && !watchdog(Progress {
                visits: self.visits,
                bytes: self.bytes + self.path_bytes,
                events: at as usize,
            });
        let bounds = [
            self.steps > STEPS_MAX,
            self.candidates > CANDIDATES_MAX,
            self.bytes + self.path_bytes > TRIED_BYTES_MAX,
            self.choices > self.choices_max,
            self.stopped,
        ];
        bounds.contains(&true)
    }

    /// Returns the `unknown` result for a search that exceeded a limit or was stopped.
    pub(super) fn give_up(&self, at: u64, furthest: Option<Furthest>) -> CheckFailure {
        if self.stopped {
            return stopped(furthest.map_or(at, |furthest| furthest.revision.max(at)));
        }
        let Budget { choices, steps, .. } = self;
        CheckFailure::Unknown(format!(
            "too many writes of unknown outcome: the search for a linearization gave up after \
             trying {choices} placements of such writes and replaying {steps} revisions"
        ))
    }
}

/// The maximum number of search paths to store for the dead end with the highest revision.
const MAX_PATHS: usize = 10;

/// The failure of the search paths that reached the highest revision, together with those paths.
pub(super) struct Furthest {
    pub(super) revision: u64,
    pub(super) end: DeadEnd,
    pub(super) paths: Vec<Vec<Step>>,
    pub(super) path_count: usize,
}

/// Records in `furthest` that `path` could not continue at `revision`, unless another path already
/// failed at a higher revision.
pub(super) fn record_dead_end(
    furthest: &mut Option<Furthest>,
    revision: u64,
    end: Option<DeadEnd>,
    path: &[Step],
) {
    let Some(end) = end else { return };
    if furthest
        .as_ref()
        .is_none_or(|furthest| furthest.revision < revision)
    {
        *furthest = Some(Furthest {
            revision,
            end: end.clone(),
            paths: vec![],
            path_count: 0,
        });
    }
    if let Some(furthest) = furthest
        .as_mut()
        .filter(|furthest| furthest.revision == revision)
    {
        furthest.path_count += 1;
        // Store only paths with the same dead end, because the explanation would be wrong for the
        // others.
        if furthest.paths.len() < MAX_PATHS && furthest.end == end {
            furthest.paths.push(path.to_vec());
        }
    }
}
