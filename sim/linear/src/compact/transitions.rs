//! The interface through which the compact search uses a model, with states and calls as indexes.

use crate::{
    bits::ones,
    model::{Context, Model, OpKind},
};
use rustc_hash::FxBuildHasher;
use std::hash::BuildHasher;

/// The number of bits in a mask, and so the maximum number of calls that can be open, or states
/// that can be in use, at one time.
pub(super) const WORD: usize = 64;

/// The reason why a search ended early.
pub(super) enum Halt {
    /// The history is not linearizable. The fields are the bit mask of the possible states, the
    /// pending calls, and, for each state, the pending calls that were already linearized.
    NotLinearizable(u64, Vec<u32>, Vec<Vec<u32>>),
    /// The watchdog stopped the search.
    Stopped,
    /// The search needs more than 64 pending calls or more than 64 states at one time.
    Full,
}

/// The state transitions that a history's calls cause in the model. States and calls are passed as
/// indexes, so the trait does not depend on the model's types.
pub(super) trait Transitions {
    fn op_kind(&self, call: u32) -> OpKind;
    fn is_legal(&self, state: u8, call: u32) -> bool;
    /// Returns the state after `call`, or `None` if the call is illegal. Fails with [`Halt::Full`]
    /// if there is no index left for a new state.
    fn step(&mut self, state: u8, call: u32) -> Result<Option<u8>, Halt>;
    /// Frees every state that is not in the mask `states`.
    fn retain(&mut self, states: u64);
    /// Returns whether two calls have the same input and output.
    fn are_equivalent(&self, one: u32, other: u32) -> bool;
    /// Returns the position at which `call` returns.
    fn returned(&self, call: u32) -> usize;
}

pub(super) struct ModelTransitions<'c, M: Model> {
    context: Context<'c, M>,
    pub(super) states: Vec<M::State>,
    hashes: Vec<u64>,
    /// The mask of the indexes in `states` that are in use.
    live: u64,
}

impl<'c, M: Model> ModelTransitions<'c, M> {
    pub(super) fn new(context: Context<'c, M>) -> Self {
        ModelTransitions {
            context,
            states: vec![],
            hashes: vec![],
            live: 0,
        }
    }

    pub(super) fn intern(&mut self, state: M::State) -> Result<u8, Halt> {
        let hash = FxBuildHasher.hash_one(&state);
        if let Some(known) = ones(0, self.live)
            .find(|at| self.hashes[*at as usize] == hash && self.states[*at as usize] == state)
        {
            return Ok(known as u8);
        }
        let at = (!self.live).trailing_zeros() as usize;
        match at {
            WORD => return Err(Halt::Full),
            at if at == self.states.len() => {
                self.states.push(state);
                self.hashes.push(hash);
            }
            at => (self.states[at], self.hashes[at]) = (state, hash),
        }
        self.live |= 1 << at;
        Ok(at as u8)
    }

    fn next_state(&self, state: u8, call: u32) -> Option<M::State> {
        let call = &self.context.calls[call as usize];
        self.context.model.step(
            &self.states[state as usize],
            &call.input,
            call.output.as_ref(),
        )
    }
}

impl<M: Model> Transitions for ModelTransitions<'_, M> {
    fn op_kind(&self, call: u32) -> OpKind {
        let call = &self.context.calls[call as usize];
        self.context
            .model
            .op_kind(&call.input, call.output.as_ref())
    }

    fn is_legal(&self, state: u8, call: u32) -> bool {
        self.next_state(state, call).is_some()
    }

    fn step(&mut self, state: u8, call: u32) -> Result<Option<u8>, Halt> {
        self.next_state(state, call)
            .map(|next| self.intern(next))
            .transpose()
    }

    fn retain(&mut self, states: u64) {
        self.live &= states;
    }

    fn are_equivalent(&self, one: u32, other: u32) -> bool {
        let (one, other) = (
            &self.context.calls[one as usize],
            &self.context.calls[other as usize],
        );
        one.input == other.input
            && self
                .context
                .model
                .same_output(one.output.as_ref(), other.output.as_ref())
    }

    fn returned(&self, call: u32) -> usize {
        self.context.calls[call as usize].returned
    }
}
