//! A beam search that finds linearizations of histories with many indeterminate calls.
//!
//! Each indeterminate call may take effect at any time or never. Trying every combination is
//! exponential, and most of these calls explain no response. This search therefore starts by using
//! none of them, and keeps only a limited number of configurations at each return. When a return
//! leaves no configuration, the search backtracks a little and allows the indeterminate calls that
//! could explain the response. Each time it fails at the same point, it backtracks twice as far and
//! allows more calls.
//!
//! ```text
//! ....r....r.....r......✗    a read of 3 fails, and the indeterminate call 17 writes 3
//!          └────────────┘    so retry this range with call 17 allowed
//! ```
//!
//! Any linearization that it finds is valid, but finding none proves nothing.

use crate::{
    bits::{Bits, CountsTable},
    call::{CallId, NEVER},
    decision::{Decision, Progress, Watchdog},
    model::{CallOf, Context, Model, OpKind},
    states::States,
    work::SearchMeter,
};
use rustc_hash::FxHashMap;
use std::collections::{BTreeSet, VecDeque};

/// The number of events by which the search first backtracks when it cannot linearize a call that
/// returns. The distance doubles with each failure, until it exceeds `BACKTRACK_MAX`.
const BACKTRACK_MIN: usize = 16;
const BACKTRACK_MAX: usize = 1 << 12;

/// The minimum beam width (number of configurations kept) for each group of configurations. A group
/// holds those that have linearized the same number of calls with an unknown outcome.
const WIDTH_MIN: usize = 4;

/// The search budget for each unit of beam width. The search gives up after visiting
/// `VISITS_PER_WIDTH * width` configurations without getting past the return at which it fails.
const VISITS_PER_WIDTH: u64 = 1 << 10;

/// The number of most recent events for which every checkpoint is kept. Older checkpoints are
/// thinned out.
const RECENT_EVENTS: usize = 64;

/// The number of unused interned states that may accumulate before they are freed.
const UNUSED_STATES_MAX: usize = 1 << 12;

/// The value in the transition cache that marks a call as illegal in a state.
const ILLEGAL: u32 = u32::MAX;

/// A configuration: the model state and the linearized calls that result from one way to linearize
/// the history so far.
#[derive(Clone)]
struct Config {
    state: u32,
    /// The pending calls that have been linearized, as a bit set with one bit for each pending
    /// call.
    done: Bits,
    /// The ID in `CountsTable` of this configuration's counts: for each group of indeterminate
    /// calls with equal inputs, the number of calls that have been linearized.
    used: u32,
    /// The last step of the linearization, as an index into `Search::steps`.
    last: u32,
}

/// The configurations and open calls just before a return, saved for backtracking.
struct Checkpoint {
    event: usize,
    configs: Vec<Config>,
    open: Vec<u32>,
}

/// A range of events, and the indeterminate calls that the search may linearize within that range.
/// The calls are given as classes, which are groups of calls with equal inputs.
struct Allowed {
    from: usize,
    until: usize,
    classes: BTreeSet<usize>,
}

struct Search<'c, M: Model> {
    context: Context<'c, M>,
    states: States<M::State>,
    /// The cached next state for each `(state, call)`.
    transitions: FxHashMap<(u32, u32), u32>,
    /// Whether each call is read-only.
    observes: Vec<bool>,
    slot_of: Vec<u32>,
    /// The indeterminate calls, grouped by input. Each group is sorted by invocation time.
    classes: Vec<Vec<u32>>,
    used: CountsTable,
    allowed: Vec<Allowed>,
    /// The steps of all partial linearizations, as `(call, previous step)`.
    steps: Vec<(u32, u32)>,
    visits: u64,
    meter: SearchMeter,
    width: usize,
    /// The threshold for garbage collection: unused states are freed once this many states are
    /// interned.
    collect_at: usize,
}

/// Searches for a linearization, keeping about `width` configurations at each return. Returns
/// [`Decision::Unknown`] if it finds none.
pub(crate) fn beam_search<M: Model>(
    model: &M,
    calls: &[CallOf<M>],
    width: usize,
    watchdog: Watchdog<'_>,
) -> Decision<M::State> {
    let mut events: Vec<(usize, bool, u32)> = Vec::with_capacity(calls.len() * 2);
    for (at, call) in calls
        .iter()
        .enumerate()
        .filter(|(_, call)| call.returned != NEVER)
    {
        events.extend([
            (call.invoked, false, at as u32),
            (call.returned, true, at as u32),
        ]);
    }
    events.sort();
    let mut search = Search::new(Context { model, calls }, &events, width);
    let initial = Config {
        state: search.states.intern(model.init()),
        done: Bits::default(),
        used: 0,
        last: u32::MAX,
    };
    let (mut configs, mut open, mut checkpoints) = (vec![initial], vec![], vec![]);
    let (mut event, mut farthest, mut back, mut visit_limit) = (0, 0, BACKTRACK_MIN, u64::MAX);
    while let Some(&(position, returns, call)) = events.get(event) {
        if !returns {
            open.push(call);
            search.invoked(&mut configs, call);
            event += 1;
            continue;
        }
        checkpoints.push(Checkpoint {
            event,
            configs: configs.clone(),
            open: open.clone(),
        });
        thin_out(&mut checkpoints, event);
        search.collect_states(
            checkpoints
                .iter_mut()
                .flat_map(|checkpoint| &mut checkpoint.configs)
                .chain(&mut configs),
        );
        let Some(after) = search.returned(configs, &open, (event, position, call), watchdog) else {
            return Decision::Unknown {
                at: calls[call as usize].id,
                events: farthest,
            };
        };
        if !after.is_empty() {
            configs = after;
            open.retain(|other| *other != call);
            event += 1;
            if event > farthest {
                (farthest, back, visit_limit) = (
                    event,
                    BACKTRACK_MIN,
                    search.visits + VISITS_PER_WIDTH * width as u64,
                );
            }
            continue;
        }
        // Collect the calls whose responses may need explaining. Repeated failures widen the set.
        let before = &events[event.saturating_sub(if back > 2 * BACKTRACK_MIN {
            back / 8
        } else {
            0
        })..event];
        let also = if back > BACKTRACK_MIN { &open[..] } else { &[] };
        let unexplained: BTreeSet<u32> = before
            .iter()
            .map(|event| event.2)
            .chain(also.iter().copied())
            .chain([call])
            .collect();
        let classes = if back > 512 {
            (0..search.classes.len()).collect()
        } else {
            search.relevant_classes(&unexplained, position)
        };
        let from = event.saturating_sub(back);
        search
            .allowed
            .retain(|allowed| allowed.until + 2 * BACKTRACK_MAX > event);
        search.allowed.push(Allowed {
            from,
            until: event,
            classes,
        });
        if back > BACKTRACK_MAX || search.visits > visit_limit {
            return Decision::Unknown {
                at: calls[call as usize].id,
                events: farthest,
            };
        }
        back *= 2;
        let at = checkpoints
            .iter()
            .rposition(|checkpoint| checkpoint.event <= from)
            .unwrap_or(0);
        checkpoints.truncate(at + 1);
        Checkpoint {
            event,
            configs,
            open,
        } = checkpoints
            .pop()
            .expect("the beam search must have a saved position to backtrack to");
    }
    Decision::Linearizable(search.order(configs[0].last))
}

/// Drops old checkpoints, so that the gaps between the remaining ones grow with their age.
fn thin_out(checkpoints: &mut Vec<Checkpoint>, now: usize) {
    if !checkpoints.len().is_multiple_of(RECENT_EVENTS) {
        return;
    }
    let mut next = now;
    let mut kept: Vec<bool> = checkpoints
        .iter()
        .rev()
        .map(|checkpoint| {
            let is_kept = now - checkpoint.event < RECENT_EVENTS
                || 8 * (next - checkpoint.event) > now - checkpoint.event
                || checkpoint.event == 0;
            next = if is_kept { checkpoint.event } else { next };
            is_kept
        })
        .collect();
    checkpoints.retain(|_| kept.pop().unwrap_or(true));
}

impl<'c, M: Model> Search<'c, M> {
    fn new(context: Context<'c, M>, events: &[(usize, bool, u32)], width: usize) -> Self {
        let mut slot_of = vec![0; context.calls.len()];
        let (mut free, mut slots) = (vec![], 0);
        for &(_, returns, call) in events {
            if returns {
                free.push(slot_of[call as usize]);
            } else {
                slot_of[call as usize] = free.pop().unwrap_or_else(|| {
                    slots += 1;
                    slots - 1
                });
            }
        }
        let mut indeterminate: Vec<u32> = (0..context.calls.len() as u32)
            .filter(|call| context.calls[*call as usize].returned == NEVER)
            .collect();
        indeterminate.retain(|call| {
            context
                .model
                .op_kind(&context.calls[*call as usize].input, None)
                != OpKind::Observes
        });
        indeterminate.sort_by_key(|call| context.calls[*call as usize].invoked);
        let mut classes: Vec<Vec<u32>> = vec![];
        let mut class_of: FxHashMap<&M::Input, usize> = FxHashMap::default();
        for call in indeterminate {
            let class = *class_of
                .entry(&context.calls[call as usize].input)
                .or_insert(classes.len());
            if class == classes.len() {
                classes.push(vec![]);
            }
            classes[class].push(call);
        }
        let kind = |call: &CallOf<M>| {
            context.model.op_kind(
                &call.input,
                if call.returned == NEVER {
                    None
                } else {
                    call.output.as_ref()
                },
            )
        };
        let observes = context
            .calls
            .iter()
            .map(|call| kind(call) == OpKind::Observes)
            .collect();
        let (states, known) = (States::default(), FxHashMap::default());
        Search {
            context,
            states,
            transitions: known,
            observes,
            slot_of,
            classes,
            used: CountsTable::default(),
            allowed: vec![],
            steps: vec![],
            visits: 0,
            meter: SearchMeter::default(),
            width,
            collect_at: UNUSED_STATES_MAX,
        }
    }

    /// Returns the state after `call`, or `None` if the call is illegal.
    fn step(&mut self, state: u32, call: u32) -> Option<u32> {
        let next = match self.transitions.get(&(state, call)) {
            Some(next) => *next,
            None => {
                let entry = &self.context.calls[call as usize];
                let output = if entry.returned == NEVER {
                    None
                } else {
                    entry.output.as_ref()
                };
                let next = self
                    .context
                    .model
                    .step(&self.states[state], &entry.input, output);
                let next = next.map_or(ILLEGAL, |next| {
                    if self.observes[call as usize] {
                        state
                    } else {
                        self.states.intern(next)
                    }
                });
                self.transitions.insert((state, call), next);
                next
            }
        };
        (next != ILLEGAL).then_some(next)
    }

    /// Drops the interned states that none of `configs` uses, once there are many of them.
    fn collect_states<'s>(&mut self, configs: impl Iterator<Item = &'s mut Config>) {
        if self.states.len() < self.collect_at {
            return;
        }
        let old = std::mem::take(&mut self.states);
        self.transitions.clear();
        for config in configs {
            config.state = self.states.intern(old[config.state].clone());
        }
        self.collect_at = 4 * self.states.len() + UNUSED_STATES_MAX;
    }

    /// Marks `call` as linearized in `config`. The caller updates the state.
    fn mark_linearized(&mut self, config: &mut Config, call: u32) {
        config.done.insert(self.slot_of[call as usize]);
        self.steps.push((call, config.last));
        config.last = self.steps.len() as u32 - 1;
    }

    /// Processes the invocation of `call`. A read-only call is linearized immediately in every
    /// configuration in which it is legal.
    fn invoked(&mut self, configs: &mut [Config], call: u32) {
        if self.observes[call as usize] {
            for config in configs {
                if self.step(config.state, call).is_some() {
                    self.mark_linearized(config, call);
                }
            }
        }
    }

    /// Returns the configurations that are possible after a return, or `None` if the watchdog stops
    /// the search.
    fn returned(
        &mut self,
        configs: Vec<Config>,
        open: &[u32],
        (event, position, call): (usize, usize, u32),
        watchdog: Watchdog<'_>,
    ) -> Option<Vec<Config>> {
        let slot = self.slot_of[call as usize];
        if configs.iter().all(|config| config.done.contains(slot)) {
            let without = |mut config: Config| {
                config.done.remove(slot);
                config
            };
            return Some(configs.into_iter().map(without).collect());
        }
        let allowed = self
            .allowed
            .iter()
            .filter(|allowed| (allowed.from..=allowed.until).contains(&event));
        let classes: BTreeSet<usize> = allowed
            .flat_map(|allowed| allowed.classes.iter().copied())
            .collect();
        // Maps each state and set of linearized calls to the fewest indeterminate calls that reach
        // it. Configurations that have used fewer are expanded first.
        let mut seen: FxHashMap<(u32, Bits), u32> = FxHashMap::default();
        let mut queues: Vec<VecDeque<Config>> = vec![];
        let least = configs
            .iter()
            .map(|config| self.used.sum(config.used))
            .min()
            .unwrap_or(0) as usize;
        // Give most of the beam to configurations that have used few indeterminate calls, but keep
        // a few of the others in case they are right.
        let width = self.width;
        let capacity = |used: usize| (width >> (used.saturating_sub(least)).min(31)).max(WIDTH_MIN);
        let mut after: Vec<Vec<Config>> = vec![];
        let mut next: Vec<Config> = configs;
        let (mut level, mut expanded) = (0, 0);
        loop {
            for mut config in next.drain(..) {
                let used_count = self.used.sum(config.used);
                let is_done = config.done.contains(slot);
                if is_done {
                    config.done.remove(slot);
                }
                // Keep the slot in the key, to distinguish configurations that have linearized the
                // returning call from those that have not.
                let key = (
                    config.state,
                    if is_done {
                        with_slot(&config.done, slot)
                    } else {
                        config.done.clone()
                    },
                );
                let best = seen.entry(key).or_insert(u32::MAX);
                if *best <= used_count {
                    continue;
                }
                *best = used_count;
                if queues.len() <= used_count as usize {
                    queues.resize_with(used_count as usize + 1, VecDeque::new);
                    after.resize_with(used_count as usize + 1, Vec::new);
                }
                if !is_done {
                    queues[used_count as usize].push_back(config)
                } else if after[used_count as usize].len() < capacity(used_count as usize) {
                    after[used_count as usize].push(config)
                }
            }
            while level < queues.len()
                && (queues[level].is_empty() || after[level].len() >= capacity(level))
            {
                level += 1;
            }
            let Some(config) = queues.get_mut(level).and_then(VecDeque::pop_front) else {
                break;
            };
            // Count a visit as more work if many classes have to be tried.
            (self.visits, expanded) = (self.visits + 1 + classes.len() as u64 / 8, expanded + 1);
            self.meter.add_steps(1 + open.len() + classes.len());
            if expanded % 256 == 0 && !watchdog(self.progress(event)) {
                return None;
            }
            for &other in open {
                if !config.done.contains(self.slot_of[other as usize])
                    && let Some(state) = self.step(config.state, other)
                {
                    let mut extended = config.clone();
                    self.mark_linearized(&mut extended, other);
                    next.push(self.enter_state(extended, state, open));
                }
            }
            for &class in &classes {
                let Some(&indeterminate) =
                    self.classes[class].get(self.used.get(config.used, class) as usize)
                else {
                    continue;
                };
                if self.context.calls[indeterminate as usize].invoked < position
                    && let Some(state) = self.step(config.state, indeterminate)
                    && state != config.state
                {
                    self.steps.push((indeterminate, config.last));
                    let last = self.steps.len() as u32 - 1;
                    let extended = Config {
                        used: self.used.add(config.used, class),
                        last,
                        ..config.clone()
                    };
                    next.push(self.enter_state(extended, state, open));
                }
            }
        }
        Some(after.into_iter().flatten().collect())
    }

    /// Moves `config` to `state` and linearizes every open read that is legal there.
    fn enter_state(&mut self, mut config: Config, state: u32, open: &[u32]) -> Config {
        config.state = state;
        for &other in open {
            if !config.done.contains(self.slot_of[other as usize])
                && self.observes[other as usize]
                && self.step(config.state, other).is_some()
            {
                self.mark_linearized(&mut config, other);
            }
        }
        config
    }

    /// Returns the classes (groups with equal inputs) of indeterminate calls that could explain the
    /// response of a call in `unexplained`. Only calls invoked before `position` are considered.
    fn relevant_classes(&self, unexplained: &BTreeSet<u32>, position: usize) -> BTreeSet<usize> {
        let calls = self.context.calls;
        let is_relevant = |class: &usize| {
            let indeterminate = &calls[self.classes[*class][0] as usize];
            let of = |unexplained: &u32| {
                (
                    &calls[*unexplained as usize].input,
                    calls[*unexplained as usize].output.as_ref(),
                )
            };
            indeterminate.invoked < position
                && unexplained.iter().any(|unexplained| {
                    self.context
                        .model
                        .depends_on(of(unexplained), (&indeterminate.input, None))
                })
        };
        (0..self.classes.len()).filter(is_relevant).collect()
    }

    fn progress(&self, events: usize) -> Progress {
        Progress {
            visits: self.visits,
            bytes: self.steps.len() * 8 + self.used.bytes(),
            events,
        }
    }

    fn order(&self, last: u32) -> Vec<CallId> {
        let back = std::iter::successors(self.steps.get(last as usize), |(_, before)| {
            self.steps.get(*before as usize)
        });
        let mut order: Vec<CallId> = back
            .map(|(call, _)| self.context.calls[*call as usize].id)
            .collect();
        order.reverse();
        order
    }
}

/// Returns a copy of `done` that includes `slot`.
fn with_slot(done: &Bits, slot: u32) -> Bits {
    let mut done = done.clone();
    done.insert(slot);
    done
}
