//! Follows a history to find the last time at which faults could make the service unavailable.

use crate::thresholds::SAME_FAULT_WITHIN;
use squall_history::{
    Effect, EffectChange as Change, EffectResult, Entry, EntryKind, FaultRef, NodeId, Observation,
    Party, SimTime,
};
use std::{collections::BTreeSet, ops::Range};

#[derive(Default)]
pub(super) struct Disturbances {
    /// The number of entries that have been read.
    seen: usize,
    active: Vec<FaultRef>,
    down: BTreeSet<NodeId>,
    changed: Option<SimTime>,
    /// The times at which faults started, or nodes stopped without one.
    starts: Vec<SimTime>,
    /// The periods in which a fault was active or a node was down. An open one ends at `SimTime::MAX`.
    periods: Vec<Range<SimTime>>,
    /// The last time at which a fault paused or resumed the commands' host, or changed its clock.
    pub(super) host_hit: Option<SimTime>,
    is_host_paused: bool,
}

impl Disturbances {
    /// Returns the end of the last disturbance, which is [`SimTime::MAX`] if it continues.
    pub(super) fn last(&self) -> Option<SimTime> {
        let is_over = self.active.is_empty() && self.down.is_empty();
        self.changed
            .map(|at| if is_over { at } else { SimTime::MAX })
    }

    /// Returns the times at which faults have started since `time`.
    pub(super) fn starts_since(&self, time: SimTime) -> Vec<SimTime> {
        self.starts[self.starts.partition_point(|it| *it < time)..].to_vec()
    }

    /// Returns the periods of disturbance that end after `time`.
    pub(super) fn periods_since(&self, time: SimTime) -> Vec<Range<SimTime>> {
        self.periods[self.periods.partition_point(|it| it.end <= time)..].to_vec()
    }

    fn update_periods(&mut self, at: SimTime) {
        let continues = self.last() == Some(SimTime::MAX);
        match self.periods.last_mut().filter(|it| it.end == SimTime::MAX) {
            Some(open) if !continues => open.end = at,
            None if continues => self.periods.push(at..SimTime::MAX),
            _ => {}
        }
    }

    fn note_start(&mut self, at: SimTime) {
        if self
            .starts
            .last()
            .is_none_or(|last| *last + SAME_FAULT_WITHIN < at)
        {
            self.starts.push(at);
        }
    }

    /// Reads the new entries. `clients` are those that run commands.
    pub(super) fn follow(&mut self, history: &[Entry], clients: &Range<u32>) {
        for Entry { t, what } in &history[std::mem::replace(&mut self.seen, history.len())..] {
            match what {
                EntryKind::Effect(effect) => self.on_effect(*t, effect, clients),
                EntryKind::Node {
                    node,
                    saw: Observation::Stopped,
                } => {
                    if self.active.is_empty() {
                        self.note_start(*t);
                    }
                    self.down.insert(*node);
                    self.changed = Some(*t);
                }
                EntryKind::Node {
                    node,
                    saw: Observation::Booted { .. },
                } if self.down.remove(node) => {
                    self.changed = Some(*t);
                }
                EntryKind::Healed { .. } => {
                    self.active.clear();
                    self.changed = self.changed.and(Some(*t));
                    self.host_hit = self.host_hit.max(self.is_host_paused.then_some(*t));
                }
                _ => {}
            }
            self.update_periods(*t);
        }
    }

    fn on_effect(&mut self, at: SimTime, effect: &Effect, clients: &Range<u32>) {
        if effect.fault.is_heal() || matches!(effect.change, Change::Load { .. }) {
            return;
        }
        match (effect.result, &effect.change) {
            (EffectResult::NoTarget | EffectResult::Spared, _) => return,
            // `down` covers these.
            (_, Change::Kill | Change::PowerLoss { .. } | Change::Wipe) => {}
            (EffectResult::Started | EffectResult::Asked, _) | (_, Change::Clock { .. }) => {
                self.active.push(effect.fault.clone());
            }
            (EffectResult::Stopped, _) | (_, Change::Admin { .. }) => {
                if let Some(index) = self.active.iter().position(|it| *it == effect.fault) {
                    self.active.swap_remove(index);
                }
            }
            _ => {}
        }
        self.changed = Some(at);
        if !matches!(effect.result, EffectResult::Stopped | EffectResult::NotHit) {
            self.note_start(at);
        }
        let is_own = |it: &Party| matches!(it, Party::Client(id) if clients.contains(&id.0));
        if matches!(effect.change, Change::Pause | Change::Clock { .. })
            && effect.on.iter().any(is_own)
        {
            self.host_hit = Some(at);
            self.is_host_paused = effect.result == EffectResult::Started;
        }
    }
}
