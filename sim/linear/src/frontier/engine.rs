//! The state of the general search, its cache of transitions, and the handling of invocations.

use super::{
    config::{CACHED_STATES, Config, ConfigSet, FxMap, NO_INDEX},
    lookahead::Lookahead,
};
use crate::{
    bits::{Bits, CountsTable, ones},
    call::NEVER,
    decision::{NotLinearizable, Progress, Watchdog},
    model::{CallOf, Context, Model, OpKind},
    states::States,
    trace::{NO_TRACE, Trace},
};
use std::cell::Cell;

/// A search strategy. `Beam` and `Relaxed` are approximate: `Beam` can only prove a history
/// linearizable, and `Relaxed` can only prove it not linearizable.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Strategy {
    /// Explores every possible configuration.
    Exact,
    /// Keeps about this many configurations at each return, and linearizes indeterminate calls only
    /// where needed. It can only prove a history linearizable.
    Beam(usize),
    /// Lets each indeterminate call take effect any number of times. It can only prove a history
    /// not linearizable.
    Relaxed,
}

/// The reason why a search ended early.
pub(crate) enum Halt<S> {
    NotLinearizable(NotLinearizable<S>),
    Stopped,
}

pub(super) fn is_always_legal(kind: OpKind) -> bool {
    matches!(kind, OpKind::Overwrites | OpKind::Adds)
}

pub(super) const ILLEGAL: u32 = u32::MAX;

/// Marks a transition that is not in the cache yet.
pub(super) const UNCACHED: u32 = u32::MAX - 1;

/// The state of a search. Calls are identified by their index, and each open call that will return
/// also has a *slot*: its bit in a configuration's bit sets.
pub(crate) struct Engine<M: Model> {
    pub(super) kinds: Vec<OpKind>,
    pub(super) states: States<M::State>,
    /// Cached transitions from the first `CACHED_STATES` states. Table 0 has a row for each open
    /// call that will return. Table 1 has a row for each class of indeterminate calls with equal
    /// inputs.
    pub(super) steps: [Vec<[u32; CACHED_STATES]>; 2],
    pub(super) used: CountsTable,
    /// The slots (bit positions) that are currently assigned to open calls.
    pub(super) open: Bits,
    pub(super) call_in: Vec<u32>,
    pub(super) slot_of: Vec<u32>,
    pub(super) free_slots: Vec<u32>,
    pub(super) slots: u32,
    /// The bit set of the open calls that are read-only.
    pub(super) observers: Bits,
    /// The bit set of the open calls that overwrite the state.
    pub(super) overwriters: Bits,
    /// A bit mask for the call in each of the first 64 slots. The mask holds the open overwriting
    /// calls that have the same input and effect as that call, but return earlier.
    pub(super) returns_earlier: [u64; 64],
    /// For each cached state, a bit mask of the open calls whose legality in that state has been
    /// computed and stored in `legal`. It covers only the first 64 slots.
    pub(super) legality_known: [u64; CACHED_STATES],
    /// For each cached state, a bit mask of the open calls that are known to be legal in that
    /// state. It covers only the first 64 slots.
    pub(super) legal: [u64; CACHED_STATES],
    /// The indeterminate calls invoked so far, grouped into classes by input.
    pub(super) classes: Vec<Vec<u32>>,
    pub(super) class_of_input: FxMap<M::Input, usize>,
    pub(super) class_of: Vec<u32>,
    /// Precomputed facts about upcoming calls, used to prune states that cannot explain a later
    /// read. `None` if the search does not prune.
    pub(super) lookahead: Option<Lookahead>,
    /// The states that can be reached from the configuration being expanded by linearizing one
    /// indeterminate overwriting call.
    pub(super) overwrite_targets: Vec<u32>,
    /// The indexes in `classes` of the groups of indeterminate calls that overwrite the state.
    pub(super) overwriting_classes: Vec<usize>,
    /// The bit set of the open calls that can be illegal, depending on the state.
    pub(super) constrained: Bits,
    /// Whether every call that can be illegal in some state has already been invoked.
    pub(super) all_constraints_invoked: bool,
    /// Whether the first configuration of the frontier is certain to extend to a linearization of
    /// the whole history.
    pub(super) will_succeed: bool,
    pub(super) trace: Trace,
    pub(super) strategy: Strategy,
    /// The search may prune a state because it cannot lead to some call's response. This is the
    /// last such call to return, or `NO_INDEX` if no state was pruned.
    pub(super) last_pruning_call: Cell<u32>,
    pub(super) event: usize,
    pub(super) visits: u64,
    pub(super) frontier: Vec<Config>,
    /// The configurations that have linearized the returning call, which form the next frontier.
    pub(super) after: ConfigSet,
    /// The configurations that have yet to linearize the returning call, and must be extended with
    /// more calls.
    pub(super) seen: ConfigSet,
    /// Scratch vectors for `process_return`, kept to reuse their allocations.
    pub(super) scratch: [Vec<u32>; 4],
}

impl<M: Model> Engine<M> {
    pub(crate) fn new(states: &[M::State], order: bool) -> Self {
        let mut engine = Engine {
            kinds: vec![],
            states: States::default(),
            steps: [vec![], vec![]],
            used: CountsTable::default(),
            open: Bits::default(),
            call_in: vec![],
            slot_of: vec![],
            free_slots: vec![],
            slots: 0,
            observers: Bits::default(),
            overwriters: Bits::default(),
            returns_earlier: [0; 64],
            legality_known: [0; CACHED_STATES],
            legal: [0; CACHED_STATES],
            classes: vec![],
            class_of_input: FxMap::default(),
            class_of: vec![],
            lookahead: None,
            overwriting_classes: vec![],
            overwrite_targets: vec![],
            constrained: Bits::default(),
            all_constraints_invoked: false,
            will_succeed: false,
            trace: Trace::new(order),
            strategy: Strategy::Exact,
            last_pruning_call: Cell::new(NO_INDEX),
            event: 0,
            visits: 0,
            frontier: vec![],
            after: ConfigSet::default(),
            seen: ConfigSet::default(),
            scratch: Default::default(),
        };
        let states: Vec<u32> = states
            .iter()
            .map(|state| engine.states.intern(state.clone()))
            .collect();
        let first = |state: u32| Config {
            state,
            done: Bits::default(),
            free: Bits::default(),
            used: 0,
            trace: NO_TRACE,
            previous: NO_INDEX,
        };
        engine.frontier = states.into_iter().map(first).collect();
        engine
    }

    /// Sizes the per-call tables for `calls` calls.
    pub(super) fn resize(&mut self, calls: usize) {
        self.kinds.resize(calls, OpKind::Changes);
        self.slot_of.resize(calls, NO_INDEX);
        self.class_of.resize(calls, NO_INDEX);
        self.trace.resize(calls);
    }

    /// Returns the table and the row in `steps` that cache the transitions of `call`.
    pub(super) fn row(&self, call: u32) -> (usize, usize) {
        match self.slot_of[call as usize] {
            u32::MAX => (1, self.class_of[call as usize] as usize),
            slot => (0, slot as usize),
        }
    }

    pub(super) fn step(&mut self, context: Context<'_, M>, state: u32, call: u32) -> Option<u32> {
        self.step_unless(context, state, call, |_, _| false)
    }

    /// Returns the state after `call`, or `None` if the call is illegal or `reject` rejects the new
    /// state. A cached transition does not consult `reject`.
    pub(super) fn step_unless(
        &mut self,
        context: Context<'_, M>,
        state: u32,
        call: u32,
        reject: impl FnOnce(&Self, &M::State) -> bool,
    ) -> Option<u32> {
        let (rows, row) = self.row(call);
        let known = self.steps[rows][row]
            .get(state as usize)
            .copied()
            .unwrap_or(UNCACHED);
        if known != UNCACHED {
            return (known != ILLEGAL).then_some(known);
        }
        let entry = &context.calls[call as usize];
        // An indeterminate call has no observed response.
        let output = if entry.returned == NEVER {
            None
        } else {
            entry.output.as_ref()
        };
        let next = match context
            .model
            .step(&self.states[state], &entry.input, output)
        {
            None => ILLEGAL,
            Some(_) if self.kinds[call as usize] == OpKind::Observes => state,
            Some(next) if reject(self, &next) => return None,
            Some(next) => self.states.intern(next),
        };
        if let Some(step) = self.steps[rows][row].get_mut(state as usize) {
            *step = next;
        }
        (next != ILLEGAL).then_some(next)
    }

    pub(super) fn record(&mut self, before: u32, call: u32) -> u32 {
        self.trace.record(before, call, self.event)
    }

    /// Processes the invocation of `call`. Its outcome must already be in `context`.
    pub(crate) fn invoke(
        &mut self,
        context: Context<'_, M>,
        call: u32,
        watchdog: Watchdog<'_>,
    ) -> Result<(), Halt<M::State>> {
        self.tick(watchdog)?;
        let i = call as usize;
        if self.kinds.len() <= i {
            self.resize(i + 1);
        }
        let entry = &context.calls[i];
        let is_indeterminate = entry.returned == NEVER;
        let kind = context.model.op_kind(
            &entry.input,
            if is_indeterminate {
                None
            } else {
                entry.output.as_ref()
            },
        );
        self.kinds[i] = kind;
        self.trace.invoked(call, self.event);
        if is_indeterminate {
            // An indeterminate read constrains nothing.
            if kind != OpKind::Observes {
                let class = match self.class_of_input.get(&entry.input) {
                    Some(class) => *class,
                    None => {
                        self.class_of_input
                            .insert(entry.input.clone(), self.classes.len());
                        self.classes.push(vec![]);
                        self.steps[1].push([UNCACHED; CACHED_STATES]);
                        if kind == OpKind::Overwrites {
                            self.overwriting_classes.push(self.classes.len() - 1);
                        }
                        self.classes.len() - 1
                    }
                };
                self.classes[class].push(call);
                self.class_of[i] = class as u32;
            }
            return Ok(());
        }
        let slot = self.free_slots.pop().unwrap_or_else(|| {
            self.slots += 1;
            self.steps[0].push([UNCACHED; CACHED_STATES]);
            self.slots - 1
        });
        self.steps[0][slot as usize] = [UNCACHED; CACHED_STATES];
        if slot < 64 {
            self.legality_known
                .iter_mut()
                .for_each(|slots| *slots &= !(1 << slot));
            self.legal
                .iter_mut()
                .for_each(|slots| *slots &= !(1 << slot));
        }
        self.slot_of[i] = slot;
        self.call_in.resize(self.slots as usize, NO_INDEX);
        self.call_in[slot as usize] = call;
        self.open.insert(slot);
        if !is_always_legal(kind) {
            self.constrained.insert(slot);
        }
        match kind {
            OpKind::Overwrites => {
                if slot < 64 {
                    self.order_equivalent_calls(context, slot);
                }
                self.overwriters.insert(slot);
            }
            OpKind::Changes | OpKind::Sets | OpKind::Adds => {}
            OpKind::Observes => {
                self.observers.insert(slot);
                let mut frontier = std::mem::take(&mut self.frontier);
                for config in &mut frontier {
                    if self.step(context, config.state, call).is_some() {
                        config.done.insert(slot);
                        config.trace = self.record(config.trace, call);
                    }
                }
                self.frontier = frontier;
            }
        }
        Ok(())
    }

    /// Updates `returns_earlier` for the overwriting call in `slot`. Of two equivalent overwrites,
    /// the one that returns earlier can be linearized first, because any other order stays valid if
    /// they are swapped.
    pub(super) fn order_equivalent_calls(&mut self, context: Context<'_, M>, slot: u32) {
        let call = |slot: u32| &context.calls[self.call_in[slot as usize] as usize];
        let after = |call: &CallOf<M>| {
            context
                .model
                .step(&self.states[0], &call.input, call.output.as_ref())
        };
        // Break ties by call index.
        let end = |slot: u32| (call(slot).returned, self.call_in[slot as usize]);
        let entry = call(slot);
        let mut earlier = 0;
        for other in ones(0, self.overwriters.word(0)) {
            if call(other).input == entry.input && after(call(other)) == after(entry) {
                if end(other) < end(slot) {
                    earlier |= 1 << other
                } else {
                    self.returns_earlier[other as usize] |= 1 << slot
                }
            }
        }
        self.returns_earlier[slot as usize] = earlier;
    }

    pub(super) fn tick(&mut self, watchdog: Watchdog<'_>) -> Result<(), Halt<M::State>> {
        self.event += 1;
        if self.event.is_multiple_of(4096) && !watchdog(self.progress()) {
            Err(Halt::Stopped)
        } else {
            Ok(())
        }
    }

    pub(super) fn progress(&self) -> Progress {
        Progress {
            visits: self.visits,
            bytes: self.bytes(),
            events: self.event,
        }
    }

    pub(super) fn close(&mut self, call: u32) {
        let slot = self.slot_of[call as usize];
        self.open.remove(slot);
        self.free_slots.push(slot);
        self.observers.remove(slot);
        self.overwriters.remove(slot);
        self.constrained.remove(slot);
        if slot < 64 {
            ones(0, self.overwriters.word(0))
                .for_each(|other| self.returns_earlier[other as usize] &= !(1 << slot));
        }
    }

    /// Returns whether `config` is certain to extend to a full linearization: all calls that could
    /// be illegal have been invoked and linearized.
    pub(super) fn is_certain_to_succeed(&self, config: &Config) -> bool {
        self.all_constraints_invoked
            && (0..self.constrained.words())
                .all(|w| self.constrained.word(w) & !config.done.word(w) == 0)
    }

    pub(super) fn bytes(&self) -> usize {
        let states = self.states.len() * (size_of::<M::State>() + 8)
            + self.steps[1].len() * size_of::<[u32; CACHED_STATES]>()
            + self.used.bytes();
        let used = self
            .seen
            .all
            .last()
            .map_or(0, |c| c.done.bytes() + c.free.bytes());
        let configs = self.seen.all.len() + self.after.all.len() + self.frontier.len();
        states + configs * (size_of::<Config>() + used + 8) + self.trace.bytes()
    }
}
