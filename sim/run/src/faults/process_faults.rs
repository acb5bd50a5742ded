//! Chooses the process of a node that a fault is limited to, and turns the fault's effects into
//! signals for it.

use crate::{context::RunContext, faults::overlap::Firing};
use squall_effect::{Effect, Party};
use squall_history::{EffectChange as Change, EffectResult, FaultRef, stream};
use squall_machine::{Process, ProcessEntry};
use squall_scenario::{LinuxSignal, ProcessScope, ProcessTarget};
use std::{collections::BTreeMap, sync::Arc};

const SIGCONT: i32 = 18;
const SIGSTOP: i32 = 19;

/// The number of characters of a command line that reports show.
const COMMAND_SHOWN: usize = 60;

/// The process that one occurrence of a fault has chosen on one node.
struct Victim {
    boot: Arc<Process>,
    entry: ProcessEntry,
    kill_signal: LinuxSignal,
}

impl Victim {
    fn signal(&self, number: i32) -> bool {
        let table = self.boot.process_table();
        table.is_some_and(|table| table.signal(self.entry.pid, number))
    }
}

/// The faults on single processes that have fired.
#[derive(Default)]
pub(crate) struct ProcessFaults {
    victims: BTreeMap<Firing, BTreeMap<Party, Victim>>,
    /// The number of active pauses of each process, by host, boot and process id.
    pauses: BTreeMap<(Party, u32, u32), u32>,
}

impl ProcessFaults {
    /// Chooses a process on each of `hosts`, and records those on which none matches.
    pub(crate) fn choose(
        &mut self,
        context: &RunContext,
        (firing, fault): (Firing, &FaultRef),
        scope: &ProcessScope,
        hosts: Vec<Party>,
    ) {
        let victims = self.victims.entry(firing).or_default();
        for host in hosts {
            // The attempts of a regression thus find its process even if the order has changed.
            let label = format!("process of {} on {host}", fault.id);
            let random = stream(context.plan.world_seed(), &label).bits();
            if let Some((boot, entry)) = find(context, host, &scope.target, random) {
                let kill_signal = scope.kill_signal;
                victims.insert(
                    host,
                    Victim {
                        boot,
                        entry,
                        kill_signal,
                    },
                );
                continue;
            }
            let (kind, pattern) = (&fault.kind, scope.target.pattern().unwrap_or("any"));
            let text = format!("{kind}: skipped, no process of {host} matches `{pattern}`");
            context.record_effect(
                fault,
                vec![host],
                Change::Said { text },
                EffectResult::NoTarget,
            );
        }
    }

    /// Returns whether `firing` is limited to single processes.
    pub(crate) fn includes(&self, firing: Firing) -> bool {
        self.victims.contains_key(&firing)
    }

    /// Applies `effect` to the chosen process. Returns the effects that apply to its whole node.
    pub(crate) fn perform(
        &mut self,
        context: &RunContext,
        (firing, fault): (Firing, &FaultRef),
        effect: Effect,
    ) -> Vec<Effect> {
        use EffectResult::{Applied, Started, Stopped};
        let victims = &self.victims[&firing];
        let Some((&host, victim)) = effect.party().and_then(|it| victims.get_key_value(&it)) else {
            return vec![];
        };
        let ProcessEntry {
            pid,
            name,
            command_line,
            ..
        } = &victim.entry;
        let pauses = self
            .pauses
            .entry((host, victim.boot.incarnation, *pid))
            .or_default();
        let (action, result) = match effect {
            Effect::Kill { .. } if victim.signal(victim.kill_signal.number) => {
                (format!("send {} to", victim.kill_signal.name), Applied)
            }
            Effect::Stop { signal, .. } if victim.signal(signal.number()) => {
                (format!("send {signal} to"), Applied)
            }
            Effect::Pause { .. } => {
                *pauses += 1;
                victim.signal(SIGSTOP);
                ("pause".to_string(), Started)
            }
            Effect::Resume { .. } => {
                *pauses -= 1;
                if *pauses == 0 {
                    victim.signal(SIGCONT);
                }
                ("resume".to_string(), Stopped)
            }
            Effect::Boot { node } if victim.boot.is_alive() => {
                return vec![
                    Effect::Kill {
                        node,
                        power_loss: None,
                    },
                    effect,
                ];
            }
            // The process or its node has already ended.
            _ => return vec![],
        };
        let shown = if command_line.contains(name) {
            command_line.clone()
        } else {
            format!("{name}: {command_line}")
        };
        let text = format!("{action} process {pid} of {host} ({shown:.COMMAND_SHOWN$})");
        context.record_effect(fault, vec![host], Change::Said { text }, result);
        vec![]
    }
}

fn find(
    context: &RunContext,
    host: Party,
    target: &ProcessTarget,
    random: u64,
) -> Option<(Arc<Process>, ProcessEntry)> {
    let boot = context.machine.process(context.host(host))?;
    let mut all = boot.process_table()?.list();
    if let Some(pattern) = target.pattern() {
        let is_match = context.plan.profile().binary.as_ref()?.is_match;
        let matches = |text: &str| is_match(pattern, text) == Ok(true);
        all.retain(|it| matches(&it.name) || matches(&it.command_line));
    }
    Some((boot, target.choose(&all, random)?.clone()))
}
