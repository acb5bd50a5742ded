//! The compact search's state, and its handling of invocations and returns.

use super::{
    config::{Config, ConfigSet, NO_INDEX},
    transitions::{Halt, Transitions, WORD},
};
use crate::{
    bits::ones,
    decision::{Progress, Watchdog},
    model::OpKind,
    trace::{NO_TRACE, Trace},
};

pub(super) struct Search {
    /// For each slot (a bit position assigned to a pending call), the index of the call that
    /// occupies it. `slot_of` is the inverse mapping.
    call_in: [u32; WORD],
    slot_of: Vec<u8>,
    /// The bit mask of the slots that hold an open call. The next three masks are its subsets: the
    /// read-only calls, the overwriting calls, and the calls that are illegal in some states.
    open: u64,
    observers: u64,
    overwriters: u64,
    constrained: u64,
    /// For each state, the mask of the slots whose transitions are cached. For those slots, `legal`
    /// records whether the call is legal and `next` holds the resulting state.
    cached: [u64; WORD],
    legal: [u64; WORD],
    next: Box<[[u8; WORD]; WORD]>,
    /// For each pending call, indexed by its slot: the bit mask of the other pending calls that
    /// have the same input and output but return earlier.
    returns_earlier: [u64; WORD],
    /// For each pending call that overwrites the whole state, indexed by its slot: the state that
    /// the call produces.
    overwrite_state: [u8; WORD],
    pub(super) all_constraints_invoked: bool,
    /// Whether the history is already known to be linearizable, because the first of the current
    /// configurations is certain to extend to a full linearization.
    pub(super) will_succeed: bool,
    pub(super) trace: Trace,
    event: usize,
    visits: u64,
    pub(super) frontier: Vec<Config>,
    after: ConfigSet,
    seen: ConfigSet,
}

impl Search {
    pub(super) fn new(calls: usize, order: bool) -> Search {
        let mut trace = Trace::new(order);
        trace.resize(calls);
        Search {
            call_in: [NO_INDEX; WORD],
            slot_of: vec![0; calls],
            open: 0,
            observers: 0,
            overwriters: 0,
            constrained: 0,
            cached: [0; WORD],
            legal: [0; WORD],
            next: Box::new([[0; WORD]; WORD]),
            returns_earlier: [0; WORD],
            overwrite_state: [0; WORD],
            all_constraints_invoked: false,
            will_succeed: false,
            trace,
            event: 1,
            visits: 0,
            frontier: vec![],
            after: ConfigSet::new(),
            seen: ConfigSet::new(),
        }
    }

    pub(super) fn add_initial_state(&mut self, state: u8) {
        self.frontier.push(Config {
            done: 0,
            free: 0,
            trace: NO_TRACE,
            previous: NO_INDEX,
            state,
            dominated: false,
        });
    }

    fn progress(&self) -> Progress {
        let configs = self.seen.all.len() + self.after.all.len() + self.frontier.len();
        Progress {
            visits: self.visits,
            bytes: configs * size_of::<Config>() + self.trace.bytes(),
            events: self.event,
        }
    }

    pub(super) fn tick(&mut self, watchdog: Watchdog<'_>) -> Result<(), Halt> {
        self.event += 1;
        if self.event.is_multiple_of(4096) && !watchdog(self.progress()) {
            Err(Halt::Stopped)
        } else {
            Ok(())
        }
    }

    /// Returns the state after the call in `slot`, or `None` if the call is illegal. The result is
    /// cached.
    #[inline]
    fn step(
        &mut self,
        transitions: &mut dyn Transitions,
        state: u8,
        slot: u32,
        pinned: u64,
    ) -> Result<Option<u8>, Halt> {
        let is_legal = self.legal_in(transitions, state, 1 << slot, pinned)? != 0;
        Ok(is_legal.then(|| self.next[state as usize][slot as usize]))
    }

    /// Returns the subset of `slots` whose calls are legal in `state`. If states have to be freed,
    /// `state` and those in `pinned` are kept.
    #[inline]
    fn legal_in(
        &mut self,
        transitions: &mut dyn Transitions,
        state: u8,
        slots: u64,
        pinned: u64,
    ) -> Result<u64, Halt> {
        let unknown = slots & !self.cached[state as usize];
        if unknown != 0 {
            self.fill_cache(transitions, state, unknown, pinned | 1 << state)?;
        }
        Ok(self.legal[state as usize] & slots)
    }

    fn fill_cache(
        &mut self,
        transitions: &mut dyn Transitions,
        state: u8,
        slots: u64,
        pinned: u64,
    ) -> Result<(), Halt> {
        let row = state as usize;
        for slot in ones(0, slots) {
            let (bit, call) = (1 << slot, self.call_in[slot as usize]);
            let next = if self.overwriters & bit != 0 {
                Some(self.overwrite_state[slot as usize])
            } else if self.observers & bit != 0 {
                transitions.is_legal(state, call).then_some(state)
            } else {
                match transitions.step(state, call) {
                    Err(Halt::Full) => {
                        self.collect_states(transitions, pinned);
                        transitions.step(state, call)?
                    }
                    next => next?,
                }
            };
            self.cached[row] |= bit;
            self.legal[row] = self.legal[row] & !bit | if next.is_some() { bit } else { 0 };
            self.next[row][slot as usize] = next.unwrap_or(state);
        }
        Ok(())
    }

    /// Frees unused states and evicts their cached transitions. A state is kept if it is in the
    /// mask `pinned`, belongs to a configuration, or is the result of an open overwriting call.
    #[cold]
    fn collect_states(&mut self, transitions: &mut dyn Transitions, pinned: u64) {
        let all = self
            .frontier
            .iter()
            .chain(&self.seen.all)
            .chain(&self.after.all);
        let live = all
            .filter(|config| !config.dominated)
            .fold(pinned, |live, config| live | 1 << config.state);
        let live = ones(0, self.overwriters).fold(live, |live, slot| {
            live | 1 << self.overwrite_state[slot as usize]
        });
        for state in 0..WORD {
            if live >> state & 1 == 0 {
                self.cached[state] = 0;
                continue;
            }
            let leads_to_freed = |slot: &u32| live >> self.next[state][*slot as usize] & 1 == 0;
            let evicted = ones(0, self.cached[state] & self.legal[state])
                .filter(leads_to_freed)
                .fold(0, |evicted, slot| evicted | 1 << slot);
            self.cached[state] &= !evicted;
        }
        transitions.retain(live);
    }

    pub(super) fn invoke(
        &mut self,
        transitions: &mut dyn Transitions,
        call: u32,
    ) -> Result<(), Halt> {
        self.trace.invoked(call, self.event);
        let slot = (!self.open).trailing_zeros();
        if slot as usize == WORD {
            return Err(Halt::Full);
        }
        let bit = 1 << slot;
        self.cached.iter_mut().for_each(|slots| *slots &= !bit);
        (self.slot_of[call as usize], self.call_in[slot as usize]) = (slot as u8, call);
        self.open |= bit;
        self.returns_earlier[slot as usize] = 0;
        match transitions.op_kind(call) {
            OpKind::Overwrites => {
                let state = self.frontier[0].state;
                // The slot is not yet marked as an overwrite, so this queries the model.
                let written = self.step(transitions, state, slot, 0)?.ok_or(Halt::Full)?;
                self.overwrite_state[slot as usize] = written;
                self.order_equivalent_calls(
                    transitions,
                    slot,
                    self.overwriters,
                    |search, other| search.overwrite_state[other as usize] == written,
                );
                self.overwriters |= bit;
            }
            kind @ (OpKind::Adds | OpKind::Changes | OpKind::Sets) => {
                let others = self.open & !bit & !self.overwriters & !self.observers;
                self.order_equivalent_calls(transitions, slot, others, |search, other| {
                    transitions.are_equivalent(call, search.call_in[other as usize])
                });
                if kind != OpKind::Adds {
                    self.constrained |= bit;
                }
            }
            OpKind::Observes => {
                self.constrained |= bit;
                self.observers |= bit;
                for at in 0..self.frontier.len() {
                    let config = self.frontier[at];
                    if self.legal_in(transitions, config.state, bit, 0)? != 0 {
                        self.frontier[at].done |= bit;
                        self.frontier[at].trace = self.trace.record(config.trace, call, self.event);
                    }
                }
            }
        }
        Ok(())
    }

    fn close(&mut self, slot: u32) {
        let bit = !(1 << slot);
        self.open &= bit;
        self.observers &= bit;
        self.overwriters &= bit;
        self.constrained &= bit;
        ones(0, self.open).for_each(|other| self.returns_earlier[other as usize] &= bit);
    }

    /// Returns whether `config` is certain to extend to a full linearization: all calls that could
    /// be illegal have been invoked and linearized.
    #[inline]
    fn is_certain_to_succeed(&self, config: &Config) -> bool {
        self.all_constraints_invoked && self.constrained & !config.done == 0
    }

    /// Updates `returns_earlier` for `slot` and the equivalent calls among `others`. Of two
    /// equivalent calls, the one that returns earlier can be linearized first, because any other
    /// order stays valid if they are swapped.
    fn order_equivalent_calls(
        &mut self,
        transitions: &dyn Transitions,
        slot: u32,
        others: u64,
        is_equivalent: impl Fn(&Search, u32) -> bool,
    ) {
        // Break ties by call index.
        let end = |search: &Search, slot: u32| {
            (
                transitions.returned(search.call_in[slot as usize]),
                search.call_in[slot as usize],
            )
        };
        for other in ones(0, others) {
            if is_equivalent(self, other) {
                let (first, then) = if end(self, other) < end(self, slot) {
                    (other, slot)
                } else {
                    (slot, other)
                };
                self.returns_earlier[then as usize] |= 1 << first;
            }
        }
    }

    /// Linearizes the call in `slot`, which must be legal and lead to `state`, followed by every
    /// open read that is legal in that state.
    #[inline]
    fn linearize(
        &mut self,
        transitions: &mut dyn Transitions,
        config: &Config,
        slot: u32,
        state: u8,
    ) -> Result<Config, Halt> {
        let bit = 1 << slot;
        let (mut done, mut free) = (config.done | bit, config.free & !bit);
        if self.overwriters & bit != 0 {
            // Every other open overwrite may have taken effect, unobserved, just before this one.
            free |= self.overwriters & !done;
        }
        let seen = self.legal_in(
            transitions,
            state,
            self.observers & !done,
            1 << config.state,
        )?;
        done |= seen;
        let mut trace = NO_TRACE;
        if self.trace.is_enabled() {
            trace = self
                .trace
                .record(config.trace, self.call_in[slot as usize], self.event);
            ones(0, seen).for_each(|slot| {
                trace = self
                    .trace
                    .record(trace, self.call_in[slot as usize], self.event)
            });
        }
        Ok(Config {
            done,
            free,
            trace,
            previous: NO_INDEX,
            state,
            dominated: false,
        })
    }

    /// Processes the return of `call`. Replaces the current configurations with those in which
    /// `call` has been linearized.
    pub(super) fn process_return(
        &mut self,
        transitions: &mut dyn Transitions,
        call: u32,
        watchdog: Watchdog<'_>,
    ) -> Result<(), Halt> {
        self.trace.returned(call, self.event);
        let slot = u32::from(self.slot_of[call as usize]);
        let bit = 1u64 << slot;
        if self.will_succeed {
            return self.process_return_unchecked(transitions, slot);
        }
        if self.frontier.iter().all(|config| config.done & bit != 0)
            && !(self.all_constraints_invoked && self.frontier.len() > 1)
        {
            self.close(slot);
            self.frontier
                .iter_mut()
                .for_each(|config| config.done &= !bit);
            return Ok(());
        }
        let without = |config: &Config| Config {
            done: config.done & !bit,
            free: config.free & !bit,
            ..*config
        };
        self.after.clear();
        self.seen.clear();
        for at in 0..self.frontier.len() {
            let config = self.frontier[at];
            if (config.done | config.free) & bit != 0 {
                if self.is_certain_to_succeed(&config) {
                    self.succeed_with(slot, without(&config));
                    return Ok(());
                }
                self.after.insert(without(&config), self.observers);
            }
            if config.done & bit == 0 {
                self.seen.push(config);
            }
        }
        let mut cursor = 0;
        while let Some(config) = self.seen.all.get(cursor).copied() {
            cursor += 1;
            if config.dominated {
                continue;
            }
            self.visits += 1;
            if self.visits.is_multiple_of(256) && !watchdog(self.progress()) {
                return Err(Halt::Stopped);
            }
            let candidates = self.open & !config.done;
            let legal = self.legal_in(transitions, config.state, candidates, 0)?;
            self.seen.meter.add_steps(1);
            for other in ones(0, legal) {
                if self.returns_earlier[other as usize] & !config.done != 0 {
                    continue;
                }
                let Some(state) = self.step(transitions, config.state, other, 0)? else {
                    continue;
                };
                // An overwrite that is not returning now is useless unless some non-overwriting
                // call can follow it.
                let pinned = 1 << config.state;
                if other != slot
                    && self.overwriters >> other & 1 == 1
                    && self.legal_in(transitions, state, candidates & !self.overwriters, pinned)?
                        == 0
                {
                    continue;
                }
                let next = self.linearize(transitions, &config, other, state)?;
                if (next.done | next.free) & bit != 0 {
                    if self.is_certain_to_succeed(&next) {
                        self.succeed_with(slot, without(&next));
                        return Ok(());
                    }
                    self.after.insert(without(&next), self.observers);
                    if next.done & bit != 0 {
                        continue;
                    }
                }
                self.seen.insert(next, self.observers);
            }
        }
        if self.after.all.is_empty() {
            let states = self
                .frontier
                .iter()
                .fold(0, |states, config| states | 1 << config.state);
            let mut open: Vec<u32> = ones(0, self.open & !bit)
                .map(|slot| self.call_in[slot as usize])
                .collect();
            open.sort_unstable();
            let taken = ones(0, states).map(|state| {
                let configs = self
                    .frontier
                    .iter()
                    .filter(|config| u32::from(config.state) == state);
                let all = configs.fold(self.open, |all, config| all & config.done);
                ones(0, all)
                    .map(|slot| self.call_in[slot as usize])
                    .collect()
            });
            return Err(Halt::NotLinearizable(states, open, taken.collect()));
        }
        self.close(slot);
        self.frontier.clear();
        self.frontier
            .extend(self.after.all.iter().filter(|config| !config.dominated));
        Ok(())
    }

    /// Frees `slot` and replaces all current configurations with `certain`, which is known to
    /// extend to a linearization of the whole history.
    fn succeed_with(&mut self, slot: u32, certain: Config) {
        self.close(slot);
        self.frontier = vec![certain];
        self.will_succeed = true;
    }

    /// Processes a return after the history is already known to be linearizable. All remaining
    /// calls are legal in every state, so this only extends the linearization.
    fn process_return_unchecked(
        &mut self,
        transitions: &mut dyn Transitions,
        slot: u32,
    ) -> Result<(), Halt> {
        let mut config = self.frontier[0];
        if config.done >> slot & 1 == 0
            && let Some(state) = self.step(transitions, config.state, slot, 0)?
        {
            config = self.linearize(transitions, &config, slot, state)?;
        }
        (config.done, config.free) = (config.done & !(1 << slot), config.free & !(1 << slot));
        self.close(slot);
        self.frontier[0] = config;
        Ok(())
    }
}
