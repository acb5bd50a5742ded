//! Finds orders of histories in which many calls are of unknown outcome: such a call happens only where it is needed.
//!
//! Each of them may have happened at any time, or never, and to try all of that is exponential. Most of them explain nothing. So at first
//! none happens, and a few configurations are followed from return to return. Where a return leaves none of them, the calls of unknown
//! outcome by which an answer about there could have come are allowed, from some returns before on, and the search goes on from there:
//! from twice as far back, and with more of them, each time that it fails at the same place.
//!
//! ```text
//!   ....r....r.....r......✗        no order has a read of 3: who could have written it, and nobody knows whether it did?
//!              └─ call 17 may happen from here on ─┘
//! ```
//!
//! An order that it finds is one. That it finds none says nothing.

use crate::{
    bits::{Bits, Used},
    call::{CallId, NEVER},
    decision::{Decision, Progress, Watchdog},
    model::{CallOf, Context, Model, Nature},
    states::States,
};
use rustc_hash::FxHashMap;
use std::collections::{BTreeSet, VecDeque};

/// How many events the search goes back at first where it fails, and at the most.
const FIRST_STEP_BACK: usize = 16;
const LAST_STEP_BACK: usize = 1 << 12;

/// How many configurations are kept at the least of those that used equally many calls of unknown outcome.
const LEAST_ROOM: usize = 4;

/// How many configurations are looked at for each one that is kept, before the search gives up a return that leaves none.
const PATIENCE: u64 = 1 << 10;

/// Every checkpoint so near is kept; of those before, fewer and fewer.
const NEAR: usize = 64;

/// Nobody is in most of the states that are kept when there are this many more than needed.
const STATES_SPARE: usize = 1 << 12;

/// A call that is illegal in a state leads to this one.
const ILLEGAL: u32 = u32::MAX;

/// One way in which things may have gone.
#[derive(Clone)]
struct Config {
    state: u32,
    /// The slots of the open calls that happened.
    done: Bits,
    /// How many calls of each class of unknown outcome happened.
    used: u32,
    /// The last step of the order.
    last: u32,
}

/// Before a return: what was possible, and which calls were open.
struct Checkpoint {
    event: usize,
    configs: Vec<Config>,
    open: Vec<u32>,
}

/// From an event to another, calls of these classes may happen.
struct Allowed {
    from: usize,
    until: usize,
    classes: BTreeSet<usize>,
}

struct Search<'c, M: Model> {
    context: Context<'c, M>,
    states: States<M::State>,
    /// What calls make of states, as far as it was asked.
    known: FxHashMap<(u32, u32), u32>,
    /// Which calls only observe.
    observes: Vec<bool>,
    slot_of: Vec<u32>,
    /// Calls of unknown outcome that ask the same, in order of invocation.
    classes: Vec<Vec<u32>>,
    used: Used,
    allowed: Vec<Allowed>,
    /// The steps of every order: which call, and the step before it.
    steps: Vec<(u32, u32)>,
    visits: u64,
    width: usize,
    /// How many states there may be before those that nobody needs are forgotten.
    room_for_states: usize,
}

/// Looks for an order with this many configurations at each return.
pub(crate) fn by_need<M: Model>(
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
    let beginning = Config {
        state: search.states.id(model.init()),
        done: Bits::default(),
        used: 0,
        last: u32::MAX,
    };
    let (mut configs, mut open, mut checkpoints) = (vec![beginning], vec![], vec![]);
    let (mut event, mut farthest, mut back, mut enough) = (0, 0, FIRST_STEP_BACK, u64::MAX);
    while let Some(&(place, returns, call)) = events.get(event) {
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
        search.forget(
            checkpoints
                .iter_mut()
                .flat_map(|checkpoint| &mut checkpoint.configs)
                .chain(&mut configs),
        );
        let Some(after) = search.returned(configs, &open, (event, place, call), watchdog) else {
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
                (farthest, back, enough) = (
                    event,
                    FIRST_STEP_BACK,
                    search.visits + PATIENCE * width as u64,
                );
            }
            continue;
        }
        // Whose answer could not be had; the longer it takes, the more of them.
        let before = &events[event.saturating_sub(if back > 2 * FIRST_STEP_BACK {
            back / 8
        } else {
            0
        })..event];
        let also = if back > FIRST_STEP_BACK {
            &open[..]
        } else {
            &[]
        };
        let asking: BTreeSet<u32> = before
            .iter()
            .map(|event| event.2)
            .chain(also.iter().copied())
            .chain([call])
            .collect();
        let classes = if back > 512 {
            (0..search.classes.len()).collect()
        } else {
            search.classes_that_help(&asking, place)
        };
        let from = event.saturating_sub(back);
        search
            .allowed
            .retain(|allowed| allowed.until + 2 * LAST_STEP_BACK > event);
        search.allowed.push(Allowed {
            from,
            until: event,
            classes,
        });
        if back > LAST_STEP_BACK || search.visits > enough {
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
            .expect("there is one: this return's, or one before it");
    }
    Decision::Linearizable(search.order(configs[0].last))
}

/// Of checkpoints farther back, only some are kept.
fn thin_out(checkpoints: &mut Vec<Checkpoint>, now: usize) {
    if !checkpoints.len().is_multiple_of(NEAR) {
        return;
    }
    let mut next = now;
    let mut kept: Vec<bool> = checkpoints
        .iter()
        .rev()
        .map(|checkpoint| {
            let is_kept = now - checkpoint.event < NEAR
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
        let mut lost: Vec<u32> = (0..context.calls.len() as u32)
            .filter(|call| context.calls[*call as usize].returned == NEVER)
            .collect();
        lost.retain(|call| {
            context
                .model
                .nature(&context.calls[*call as usize].input, None)
                != Nature::Observes
        });
        lost.sort_by_key(|call| context.calls[*call as usize].invoked);
        let mut classes: Vec<Vec<u32>> = vec![];
        let mut class_of: FxHashMap<&M::Input, usize> = FxHashMap::default();
        for call in lost {
            let class = *class_of
                .entry(&context.calls[call as usize].input)
                .or_insert(classes.len());
            if class == classes.len() {
                classes.push(vec![]);
            }
            classes[class].push(call);
        }
        let nature = |call: &CallOf<M>| {
            context.model.nature(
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
            .map(|call| nature(call) == Nature::Observes)
            .collect();
        let (states, known) = (States::default(), FxHashMap::default());
        Search {
            context,
            states,
            known,
            observes,
            slot_of,
            classes,
            used: Used::default(),
            allowed: vec![],
            steps: vec![],
            visits: 0,
            width,
            room_for_states: STATES_SPARE,
        }
    }

    /// The state after a call, if it is legal in this one.
    fn step(&mut self, state: u32, call: u32) -> Option<u32> {
        let next = match self.known.get(&(state, call)) {
            Some(next) => *next,
            None => {
                let asked = &self.context.calls[call as usize];
                let output = if asked.returned == NEVER {
                    None
                } else {
                    asked.output.as_ref()
                };
                let next = self
                    .context
                    .model
                    .step(&self.states[state], &asked.input, output);
                let next = next.map_or(ILLEGAL, |next| {
                    if self.observes[call as usize] {
                        state
                    } else {
                        self.states.id(next)
                    }
                });
                self.known.insert((state, call), next);
                next
            }
        };
        (next != ILLEGAL).then_some(next)
    }

    /// States in which none of these configurations is are forgotten, once there are many.
    fn forget<'s>(&mut self, configs: impl Iterator<Item = &'s mut Config>) {
        if self.states.len() < self.room_for_states {
            return;
        }
        let old = std::mem::take(&mut self.states);
        self.known.clear();
        for config in configs {
            config.state = self.states.id(old[config.state].clone());
        }
        self.room_for_states = 4 * self.states.len() + STATES_SPARE;
    }

    /// A call happens, without a change of the state.
    fn happens(&mut self, config: &mut Config, call: u32) {
        config.done.insert(self.slot_of[call as usize]);
        self.steps.push((call, config.last));
        config.last = self.steps.len() as u32 - 1;
    }

    /// What only observes happens as soon as it can.
    fn invoked(&mut self, configs: &mut [Config], call: u32) {
        if self.observes[call as usize] {
            for config in configs {
                if self.step(config.state, call).is_some() {
                    self.happens(config, call);
                }
            }
        }
    }

    /// What is possible after a return; `None` when the watchdog ends it.
    fn returned(
        &mut self,
        configs: Vec<Config>,
        open: &[u32],
        (event, place, call): (usize, usize, u32),
        watchdog: Watchdog<'_>,
    ) -> Option<Vec<Config>> {
        let slot = self.slot_of[call as usize];
        if configs.iter().all(|config| config.done.has(slot)) {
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
        // By state and by who is done: the fewest calls of unknown outcome. Those that used fewest are looked at first.
        let mut seen: FxHashMap<(u32, Bits), u32> = FxHashMap::default();
        let mut turns: Vec<VecDeque<Config>> = vec![];
        let least = configs
            .iter()
            .map(|config| self.used.sum(config.used))
            .min()
            .unwrap_or(0) as usize;
        // Most of the room is for those that used few; but some of it is for those that used more, who may be right.
        let width = self.width;
        let room = |used: usize| (width >> (used.saturating_sub(least)).min(31)).max(LEAST_ROOM);
        let mut after: Vec<Vec<Config>> = vec![];
        let mut next: Vec<Config> = configs;
        let (mut turn, mut looked_at) = (0, 0);
        loop {
            for mut config in next.drain(..) {
                let many = self.used.sum(config.used);
                let is_done = config.done.has(slot);
                if is_done {
                    config.done.remove(slot);
                }
                // One that is past the return is another thing than one that is not, though they look alike.
                let key = (
                    config.state,
                    if is_done {
                        marked(&config.done, slot)
                    } else {
                        config.done.clone()
                    },
                );
                let best = seen.entry(key).or_insert(u32::MAX);
                if *best <= many {
                    continue;
                }
                *best = many;
                if turns.len() <= many as usize {
                    turns.resize_with(many as usize + 1, VecDeque::new);
                    after.resize_with(many as usize + 1, Vec::new);
                }
                match is_done {
                    true if after[many as usize].len() < room(many as usize) => {
                        after[many as usize].push(config)
                    }
                    true => {}
                    false => turns[many as usize].push_back(config),
                }
            }
            while turn < turns.len() && (turns[turn].is_empty() || after[turn].len() >= room(turn))
            {
                turn += 1;
            }
            let Some(config) = turns.get_mut(turn).and_then(VecDeque::pop_front) else {
                break;
            };
            // Where many calls may happen, so much more is tried.
            (self.visits, looked_at) = (self.visits + 1 + classes.len() as u64 / 8, looked_at + 1);
            if looked_at % 256 == 0 && !watchdog(self.progress(event)) {
                return None;
            }
            for &other in open {
                if !config.done.has(self.slot_of[other as usize])
                    && let Some(state) = self.step(config.state, other)
                {
                    let mut then = config.clone();
                    self.happens(&mut then, other);
                    next.push(self.at(then, state, open));
                }
            }
            for &class in &classes {
                let Some(&lost) =
                    self.classes[class].get(self.used.get(config.used, class) as usize)
                else {
                    continue;
                };
                if self.context.calls[lost as usize].invoked < place
                    && let Some(state) = self.step(config.state, lost)
                    && state != config.state
                {
                    self.steps.push((lost, config.last));
                    let last = self.steps.len() as u32 - 1;
                    let then = Config {
                        used: self.used.add(config.used, class),
                        last,
                        ..config.clone()
                    };
                    next.push(self.at(then, state, open));
                }
            }
        }
        Some(after.into_iter().flatten().collect())
    }

    /// In this state, where whatever only observes happens at once if it can.
    fn at(&mut self, mut config: Config, state: u32, open: &[u32]) -> Config {
        config.state = state;
        for &other in open {
            if !config.done.has(self.slot_of[other as usize])
                && self.observes[other as usize]
                && self.step(config.state, other).is_some()
            {
                self.happens(&mut config, other);
            }
        }
        config
    }

    /// The classes of unknown outcome by which one of these answers may have come, of calls invoked before a place.
    fn classes_that_help(&self, asking: &BTreeSet<u32>, place: usize) -> BTreeSet<usize> {
        let calls = self.context.calls;
        let helps = |class: &usize| {
            let lost = &calls[self.classes[*class][0] as usize];
            let of = |asking: &u32| {
                (
                    &calls[*asking as usize].input,
                    calls[*asking as usize].output.as_ref(),
                )
            };
            lost.invoked < place
                && asking.iter().any(|asking| {
                    self.context
                        .model
                        .goes_with((&lost.input, None), of(asking))
                })
        };
        (0..self.classes.len()).filter(helps).collect()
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

/// With a slot that is free.
fn marked(done: &Bits, slot: u32) -> Bits {
    let mut done = done.clone();
    done.insert(slot);
    done
}
