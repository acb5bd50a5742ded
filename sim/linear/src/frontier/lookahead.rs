//! Looks ahead at future calls, so that the search can discard states that cannot lead to the
//! response of a later read.

use crate::{
    call::NEVER,
    model::{Context, Model, OpKind},
};

/// Precomputed facts about the rest of the history at each event.
pub(super) struct Lookahead {
    /// For each event, the first read-only call that is invoked after the event and has a known
    /// response.
    pub(super) next_read: Vec<Option<u32>>,
    /// For each event, the number of overwriting calls invoked before it.
    pub(super) overwriters: Vec<u32>,
    /// For each call, the event at which it returns.
    pub(super) returns: Vec<u32>,
}

impl Lookahead {
    pub(super) fn new<M: Model>(
        context: Context<'_, M>,
        events: &[(usize, bool, u32)],
    ) -> Lookahead {
        let kind = |i: u32| {
            let call = &context.calls[i as usize];
            context.model.op_kind(
                &call.input,
                if call.returned == NEVER {
                    None
                } else {
                    call.output.as_ref()
                },
            )
        };
        let (mut ahead, mut next) = (vec![None; events.len()], None);
        let (mut overwriters, mut count) = (Vec::with_capacity(events.len() + 1), 0);
        let mut returned = vec![u32::MAX; context.calls.len()];
        for (at, &(_, returns, i)) in events.iter().enumerate() {
            overwriters.push(count);
            count += u32::from(!returns && kind(i) == OpKind::Overwrites);
            if returns {
                returned[i as usize] = at as u32;
            }
        }
        for (at, &(_, returns, i)) in events.iter().enumerate().rev() {
            ahead[at] = next;
            let call = &context.calls[i as usize];
            if !returns
                && call.returned != NEVER
                && call.output.is_some()
                && kind(i) == OpKind::Observes
            {
                next = Some(i);
            }
        }
        Lookahead {
            next_read: ahead,
            overwriters,
            returns: returned,
        }
    }
}
