//! Handles the return of a call. The search keeps only the configurations in which that call can be
//! linearized by then.

use super::{
    config::{CACHED_STATES, Config, NO_INDEX},
    engine::{Engine, Halt, UNCACHED},
};
use crate::{
    bits::{EMPTY, ones},
    call::{CallId, NEVER},
    decision::{NotLinearizable, Watchdog},
    model::{Context, Model, OpKind},
};
use std::collections::BTreeMap;

impl<M: Model> Engine<M> {
    /// Processes the return of `call`, replacing the frontier with the configurations that have
    /// linearized it.
    pub(crate) fn process_return(
        &mut self,
        context: Context<'_, M>,
        call: u32,
        watchdog: Watchdog<'_>,
    ) -> Result<(), Halt<M::State>> {
        self.tick(watchdog)?;
        self.trace.returned(call, self.event);
        let slot = self.slot_of[call as usize];
        let is_linearized = |c: &Config| c.done.contains(slot) || c.free.contains(slot);
        let without = |mut c: Config| {
            c.done.remove(slot);
            c.free.remove(slot);
            c
        };
        if self.frontier.iter().all(|c| c.done.contains(slot))
            && !(self.all_constraints_invoked && self.frontier.len() > 1)
        {
            // The common case: every configuration has already linearized the call.
            self.close(call);
            // Clearing the same bit in all configurations cannot make one dominate another.
            self.frontier
                .iter_mut()
                .for_each(|config| config.done.remove(slot));
            return Ok(());
        }
        self.after.clear();
        self.seen.clear();
        for config in &self.frontier {
            if is_linearized(config) {
                if self.is_certain_to_succeed(config) {
                    let certain = without(config.clone());
                    self.close(call);
                    self.frontier = vec![certain];
                    self.will_succeed = true;
                    return Ok(());
                }
                self.after
                    .insert(without(config.clone()), &self.observers, &self.used);
            }
            // A free call was accepted above as overwritten, but it may also take effect only now.
            if !config.done.contains(slot) {
                self.seen.push(config.clone());
            }
        }
        let mut cursor = 0;
        let [mut candidates, mut successors, mut counts, mut reached] =
            std::mem::take(&mut self.scratch);
        while cursor < self.seen.all.len() {
            let at = cursor;
            cursor += 1;
            if !self.seen.is_undominated(at) {
                continue;
            }
            self.visits += 1;
            if self.visits.is_multiple_of(256) && !watchdog(self.progress()) {
                return Err(Halt::Stopped);
            }
            let config = self.seen.all[at].clone();
            if !self.classes.is_empty() {
                self.used
                    .write_dense(config.used, self.classes.len(), &mut counts);
            }
            candidates.clear();
            for at in 0..self.open.words() {
                for slot in ones(at, self.open.word(at) & !config.done.word(at)) {
                    let is_late = at == 0
                        && self.overwriters.contains(slot)
                        && self.returns_earlier[slot as usize] & !config.done.word(0) != 0;
                    if !is_late {
                        candidates.push(self.call_in[slot as usize]);
                    }
                }
            }
            let next_unused = |engine: &Self, class: usize| {
                engine.classes[class].get(counts[class] as usize).copied()
            };
            reached.clear();
            successors.clear();
            for class in 0..self.classes.len() {
                let Some(other) = next_unused(self, class)
                    .filter(|other| self.kinds[*other as usize] != OpKind::Overwrites)
                else {
                    continue;
                };
                successors.push(other);
                if let Some(next) = self
                    .step(context, config.state, other)
                    .filter(|next| *next != config.state)
                {
                    candidates.push(other);
                    if self.kinds[other as usize] == OpKind::Sets {
                        reached.push(next);
                    }
                }
            }
            // An overwrite can replace a compare-and-swap that reaches the same state, but not the
            // other way round, so save the overwrite for later.
            let hides_overwrite = self.would_hide_overwrite(&config);
            self.overwrite_targets.clear();
            for at in 0..self.overwriting_classes.len() {
                let Some(other) = next_unused(self, self.overwriting_classes[at]) else {
                    continue;
                };
                let Some(next) = self.step(context, config.state, other) else {
                    continue;
                };
                self.overwrite_targets.push(next);
                if (hides_overwrite || !reached.contains(&next))
                    && !self.has_equivalent_open_call(context, &config, other)
                {
                    candidates.push(other);
                }
            }
            (self.seen.meter).add_steps(1 + candidates.len() + self.classes.len());
            for &other in &candidates {
                let indeterminate = (other != call).then_some(&successors[..]);
                let Some(next) = self.linearize(context, &config, other, indeterminate) else {
                    continue;
                };
                // The returning call was linearized directly or as a read, or was overwritten
                // unobserved.
                if is_linearized(&next) {
                    if self.is_certain_to_succeed(&next) {
                        self.close(call);
                        self.frontier = vec![without(next)];
                        self.will_succeed = true;
                        return Ok(());
                    }
                    if next.done.contains(slot) {
                        self.after
                            .insert(without(next), &self.observers, &self.used);
                        continue;
                    }
                    self.after
                        .insert(without(next.clone()), &self.observers, &self.used);
                }
                self.seen.insert(next, &self.observers, &self.used);
            }
        }
        if self.after.is_empty() {
            return Err(Halt::NotLinearizable(self.violation(context, call)));
        }
        self.scratch = [candidates, successors, counts, reached];
        self.close(call);
        self.after.drain_into(&mut self.frontier);
        self.collect_states();
        Ok(())
    }

    /// Processes a return after the history is already known to be linearizable. All remaining
    /// calls are legal in every state, so this only extends the linearization.
    pub(super) fn process_return_unchecked(&mut self, context: Context<'_, M>, call: u32) {
        if !self.trace.is_enabled() {
            return;
        }
        self.event += 1;
        self.trace.returned(call, self.event);
        self.frontier.truncate(1);
        let slot = self.slot_of[call as usize];
        let config = self.frontier[0].clone();
        if !config.done.contains(slot)
            && let Some(next) = self.linearize(context, &config, call, None)
        {
            self.frontier[0] = next;
        }
        let config = &mut self.frontier[0];
        config.done.remove(slot);
        config.free.remove(slot);
        self.close(call);
    }

    /// Drops the interned states that the frontier no longer uses, once there are many of them.
    pub(super) fn collect_states(&mut self) {
        if self.states.len() < 1 << 12 || self.states.len() < 8 * self.frontier.len() {
            return;
        }
        let mut frontier = std::mem::take(&mut self.frontier);
        let old = std::mem::take(&mut self.states);
        self.steps
            .iter_mut()
            .for_each(|rows| rows.fill([UNCACHED; CACHED_STATES]));
        self.legality_known = [0; CACHED_STATES];
        self.legal = [0; CACHED_STATES];
        for config in &mut frontier {
            config.state = self.states.intern(old[config.state].clone());
        }
        self.frontier = frontier;
    }

    pub(super) fn violation(
        &self,
        context: Context<'_, M>,
        call: u32,
    ) -> NotLinearizable<M::State> {
        let mut taken_by_state: BTreeMap<u32, Vec<u32>> = BTreeMap::new();
        for config in &self.frontier {
            let slots = self
                .open
                .without(&EMPTY)
                .filter(|slot| config.done.contains(*slot))
                .map(|slot| self.call_in[slot as usize]);
            let indeterminate =
                self.classes.iter().enumerate().flat_map(|(class, calls)| {
                    &calls[..self.used.get(config.used, class) as usize]
                });
            let taken: Vec<u32> = slots.chain(indeterminate.copied()).collect();
            taken_by_state
                .entry(config.state)
                .and_modify(|known| known.retain(|call| taken.contains(call)))
                .or_insert(taken);
        }
        let waiting = self
            .open
            .without(&EMPTY)
            .map(|slot| self.call_in[slot as usize]);
        let mut open: Vec<u32> = waiting
            .chain(self.classes.iter().flatten().copied())
            .collect();
        open.retain(|other| *other != call);
        open.sort_unstable();
        NotLinearizable {
            call: context.calls[call as usize].id,
            states: taken_by_state
                .keys()
                .map(|s| self.states[*s].clone())
                .collect(),
            taken: taken_by_state
                .into_values()
                .map(|taken| {
                    taken
                        .into_iter()
                        .map(|c| context.calls[c as usize].id)
                        .collect()
                })
                .collect(),
            open: open
                .into_iter()
                .map(|c| context.calls[c as usize].id)
                .collect(),
            ahead: (self.last_pruning_call.get() != NO_INDEX)
                .then(|| context.calls[self.last_pruning_call.get() as usize].id),
        }
    }

    /// Returns a linearization that leads to the first configuration of the frontier.
    pub(super) fn order(&self, context: Context<'_, M>) -> Vec<CallId> {
        let calls = context.calls;
        let overwrites = |call: u32| self.kinds[call as usize] == OpKind::Overwrites;
        let order = self
            .trace
            .order(self.frontier[0].trace, overwrites, |call| {
                calls[call as usize].returned != NEVER
            });
        order
            .into_iter()
            .map(|call| calls[call as usize].id)
            .collect()
    }
}
