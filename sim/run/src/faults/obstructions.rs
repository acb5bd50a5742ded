//! Finds the faults of links, disks and DNS that nothing has met.

use crate::context::RunContext;
use squall_effect::{DiskChange, DnsChange, Effect, Link};
use squall_history::{EffectChange, Entry, EntryKind, FaultRef, NodeId, Notice};
use squall_judge::FAULTS_UNNOTICED;
use std::{
    collections::BTreeSet,
    sync::{Mutex, MutexGuard},
};

/// A change that matters only if traffic or a disk operation meets it.
#[derive(PartialEq)]
enum Obstacle {
    Cut(Link),
    Shape(Link),
    Disk(NodeId, DiskChange),
    Dns(NodeId, DnsChange),
}

/// An active obstacle that nothing has met yet.
struct Pending {
    fault: String,
    obstacle: Obstacle,
}

/// The obstacles of a run.
#[derive(Default)]
pub(crate) struct Obstructions(Mutex<State>);

#[derive(Default)]
struct State {
    pending: Vec<Pending>,
    /// The ids of the faults that have placed an obstacle.
    placed: BTreeSet<String>,
    /// The ids of the faults with an obstacle that something has met.
    met: BTreeSet<String>,
}

impl State {
    fn poll(&mut self, context: &RunContext) {
        let machine = &context.machine;
        for Pending { fault, obstacle } in &self.pending {
            let is_met = match obstacle {
                Obstacle::Cut((from, to)) => {
                    machine.has_met_cut(context.host(*from), context.host(*to))
                }
                Obstacle::Shape((from, to)) => {
                    machine.has_met_shape(context.host(*from), context.host(*to))
                }
                Obstacle::Dns(node, change) => {
                    machine.has_met_dns_fault(machine.node(*node), *change)
                }
                Obstacle::Disk(node, change) => {
                    machine.has_met_disk_fault(machine.node(*node), change)
                }
            };
            self.met.extend(is_met.then(|| fault.clone()));
        }
        self.pending
            .retain(|pending| !self.met.contains(&pending.fault));
    }
}

impl Obstructions {
    /// Returns the state, with all that the machine has seen so far.
    fn polled(&self, context: &RunContext) -> MutexGuard<'_, State> {
        let mut state = self.0.lock().expect("this mutex is never poisoned");
        state.poll(context);
        state
    }

    /// Takes note of an effect that is about to be applied.
    pub(crate) fn note(&self, context: &RunContext, fault: &FaultRef, effect: &Effect) {
        // The effect may reset what the machine has seen.
        let mut state = self.polled(context);
        let each = |links: &[Link], new: fn(Link) -> Obstacle| {
            Vec::from_iter(links.iter().copied().map(new))
        };
        let obstacles = match effect {
            Effect::Cut(links) | Effect::Heal(links) => each(links, Obstacle::Cut),
            Effect::DegradeLink { links, .. } | Effect::RestoreLink { links, .. } => {
                each(links, Obstacle::Shape)
            }
            Effect::DegradeDisk { node, change } | Effect::RestoreDisk { node, change } => {
                vec![Obstacle::Disk(*node, change.clone())]
            }
            Effect::DegradeDns { node, change } | Effect::RestoreDns { node, change } => {
                vec![Obstacle::Dns(*node, *change)]
            }
            _ => return,
        };
        if let Effect::Heal(_)
        | Effect::RestoreLink { .. }
        | Effect::RestoreDisk { .. }
        | Effect::RestoreDns { .. } = effect
        {
            state.pending.retain(|pending| {
                pending.fault != fault.id || !obstacles.contains(&pending.obstacle)
            });
        } else if !state.met.contains(&fault.id) {
            state.placed.insert(fault.id.clone());
            state
                .pending
                .extend(obstacles.into_iter().map(|obstacle| Pending {
                    fault: fault.id.clone(),
                    obstacle,
                }));
        }
    }
}

/// Records the faults that have only changed links or disks which nothing used, and an event if the
/// run has no others.
pub(crate) fn note_unnoticed_faults(context: &RunContext, obstructions: &Obstructions) {
    let mut unmet = {
        let state = obstructions.polled(context);
        &state.placed - &state.met
    };
    let mut all = BTreeSet::new();
    context.recorder.inspect(|history: &[Entry]| {
        for entry in history {
            if let EntryKind::Effect(effect) = &entry.what
                && effect.took_effect()
                && !effect.fault.is_heal()
            {
                use EffectChange::{Cut, Disk, Dns, Shape};
                if !matches!(
                    effect.change,
                    Cut { .. } | Shape { .. } | Disk { .. } | Dns { .. }
                ) {
                    unmet.remove(&effect.fault.id);
                }
                all.insert(effect.fault.id.clone());
            }
        }
    });
    let faults = Vec::from_iter(all.intersection(&unmet).cloned());
    if faults.is_empty() {
        return;
    }
    if faults.len() == all.len() {
        context.record(EntryKind::Event {
            event: FAULTS_UNNOTICED,
            node: None,
        });
    }
    context.record(Notice::Unnoticed { faults }.into());
}
