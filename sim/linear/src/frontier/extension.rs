//! Advances the search by one step: linearizes one more call in a configuration.

use super::{
    config::{CACHED_STATES, Config, NO_INDEX},
    engine::{Engine, Strategy},
};
use crate::{
    bits::ones,
    call::NEVER,
    model::{Context, Model, OpKind},
};

impl<M: Model> Engine<M> {
    /// Returns the configuration after linearizing `call`, or `None` if the call is illegal, leads
    /// to a dead end or need not be tried.
    ///
    /// An indeterminate or overwriting call need not be tried unless some non-overwriting call can
    /// follow it. `indeterminate` lists the indeterminate calls that are candidates to follow it.
    /// Pass `None` for the call that is returning, which must always be tried.
    pub(super) fn linearize(
        &mut self,
        context: Context<'_, M>,
        config: &Config,
        call: u32,
        indeterminate: Option<&[u32]>,
    ) -> Option<Config> {
        let state = self.step_unless(context, config.state, call, |engine, next| {
            engine.is_dead_end(context, config, next)
        })?;
        let class = self.class_of[call as usize];
        let is_indeterminate = class != u32::MAX;
        let overwrites = self.kinds[call as usize] == OpKind::Overwrites;
        // Skip an indeterminate call that neither changes the state nor hides an open overwrite.
        if state == config.state
            && is_indeterminate
            && !(overwrites && self.would_hide_overwrite(config))
        {
            return None;
        }
        if (overwrites || is_indeterminate)
            && let Some(indeterminate) = indeterminate
            && !self.has_successor(
                context,
                config,
                state,
                indeterminate,
                overwrites && is_indeterminate,
            )
        {
            return None;
        }
        let mut after = Config {
            state,
            ..config.clone()
        };
        if !is_indeterminate {
            let slot = self.slot_of[call as usize];
            after.done.insert(slot);
            after.free.remove(slot);
        } else if self.strategy == Strategy::Relaxed {
        } else {
            after.used = self.used.add(after.used, class as usize)
        }
        after.trace = self.record(config.trace, call);
        if overwrites {
            // Every other open overwrite may have taken effect, unobserved, just before this one.
            after.free.insert_difference(&self.overwriters, &after.done);
        }
        // A cached transition has skipped the dead-end check above.
        if (state as usize) < CACHED_STATES
            && self.is_dead_end(context, &after, &self.states[state])
        {
            return None;
        }
        self.linearize_reads(context, &mut after);
        Some(after)
    }

    /// Returns whether an open call that is not yet linearized has the same effect as the given
    /// indeterminate overwrite. The open call can then go first, because any other order stays
    /// valid if the two are swapped.
    pub(super) fn has_equivalent_open_call(
        &self,
        context: Context<'_, M>,
        config: &Config,
        indeterminate: u32,
    ) -> bool {
        let indeterminate = &context.calls[indeterminate as usize];
        let after = |output: Option<&M::Output>| {
            context
                .model
                .step(&self.states[0], &indeterminate.input, output)
        };
        self.overwriters.without(&config.done).any(|slot| {
            let open = &context.calls[self.call_in[slot as usize] as usize];
            open.input == indeterminate.input && after(open.output.as_ref()) == after(None)
        })
    }

    /// Returns whether `config` has an open overwriting call that is in neither `done` nor `free`.
    /// Linearizing another overwrite would add that call to `free`, because it may have taken
    /// effect just before, unobserved.
    pub(super) fn would_hide_overwrite(&self, config: &Config) -> bool {
        (0..self.overwriters.words())
            .any(|w| self.overwriters.word(w) & !config.done.word(w) & !config.free.word(w) != 0)
    }

    /// Returns whether some call that does not overwrite the state can be linearized next in
    /// `state`. The candidates are the open calls that are not yet linearized, and the calls in
    /// `indeterminate`.
    pub(super) fn has_successor(
        &mut self,
        context: Context<'_, M>,
        config: &Config,
        state: u32,
        indeterminate: &[u32],
        overwrites: bool,
    ) -> bool {
        for at in 0..self.open.words() {
            let slots = self.open.word(at) & !config.done.word(at) & !self.overwriters.word(at);
            if at == 0 && (state as usize) < CACHED_STATES {
                if self.legal_in(context, state, slots) != 0 {
                    return true;
                }
            } else if ones(at, slots).any(|slot| {
                self.step(context, state, self.call_in[slot as usize])
                    .is_some()
            }) {
                return true;
            }
        }
        indeterminate.iter().any(|&call| {
            // An indeterminate call must change the state. It is also pointless after an
            // indeterminate overwrite if a single overwrite reaches the same state: that one can be
            // used now, and the pair can replace it later.
            let next = self.step(context, state, call);
            next.is_some_and(|next| {
                next != state && !(overwrites && self.overwrite_targets.contains(&next))
            })
        })
    }

    /// Returns a bit mask of the open calls in `slots` that are legal in `state`. Both masks cover
    /// the first 64 slots. `state` must be below `CACHED_STATES`.
    #[inline]
    pub(super) fn legal_in(&mut self, context: Context<'_, M>, state: u32, slots: u64) -> u64 {
        let unknown = slots & !self.legality_known[state as usize];
        for slot in ones(0, unknown) {
            let is_legal = self
                .step(context, state, self.call_in[slot as usize])
                .is_some();
            self.legal[state as usize] |= u64::from(is_legal) << slot;
        }
        self.legality_known[state as usize] |= unknown;
        self.legal[state as usize] & slots
    }

    /// Linearizes every open read-only call that is legal in `config`.
    #[inline]
    pub(super) fn linearize_reads(&mut self, context: Context<'_, M>, config: &mut Config) {
        let mut from = 0;
        if (config.state as usize) < CACHED_STATES {
            let now = self.legal_in(
                context,
                config.state,
                self.observers.word(0) & !config.done.word(0),
            );
            config.done.insert_first_word(now);
            if self.trace.is_enabled() {
                ones(0, now).for_each(|slot| {
                    config.trace = self.record(config.trace, self.call_in[slot as usize])
                });
            }
            from = 1;
        }
        for at in from..self.observers.words() {
            for slot in ones(at, self.observers.word(at) & !config.done.word(at)) {
                let call = self.call_in[slot as usize];
                if self.step(context, config.state, call).is_some() {
                    config.done.insert(slot);
                    config.trace = self.record(config.trace, call);
                }
            }
        }
    }

    /// Returns whether `state` is a dead end: an open or upcoming read returned a value that cannot
    /// be reached from `state`, and no overwriting call can take effect before that read returns.
    pub(super) fn is_dead_end(
        &self,
        context: Context<'_, M>,
        config: &Config,
        state: &M::State,
    ) -> bool {
        let Some(lookahead) = &self.lookahead else {
            return false;
        };
        let now = lookahead.overwriters[self.event.min(lookahead.overwriters.len()) - 1];
        let ahead = lookahead.next_read.get(self.event - 1).copied().flatten();
        let open = self
            .observers
            .without(&config.done)
            .map(|slot| self.call_in[slot as usize]);
        open.chain(ahead).any(|call| {
            let entry = &context.calls[call as usize];
            let Some(output) = &entry.output else {
                return false;
            };
            let is_unreachable =
                |state: &M::State| context.model.is_unreachable(state, &entry.input, output);
            if !is_unreachable(state)
                || lookahead.overwriters[lookahead.returns[call as usize] as usize] > now
            {
                return false;
            }
            let open = self
                .overwriters
                .without(&config.done)
                .map(|slot| self.call_in[slot as usize]);
            let indeterminate = self.overwriting_classes.iter();
            let indeterminate = indeterminate.filter_map(|class| {
                self.classes[*class]
                    .get(self.used.get(config.used, *class) as usize)
                    .copied()
            });
            let is_dead = !open.chain(indeterminate).any(|other| {
                let other = &context.calls[other as usize];
                let output = if other.returned == NEVER {
                    None
                } else {
                    other.output.as_ref()
                };
                context
                    .model
                    .step(state, &other.input, output)
                    .is_some_and(|next| !is_unreachable(&next))
            });
            if is_dead
                && (self.last_pruning_call.get() == NO_INDEX
                    || context.calls[self.last_pruning_call.get() as usize].returned
                        < entry.returned)
            {
                self.last_pruning_call.set(call);
            }
            is_dead
        })
    }
}
