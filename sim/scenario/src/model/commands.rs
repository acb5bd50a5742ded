//! Chooses the commands of a system file that one run executes.

use super::spec::Spec;
use crate::{
    Decoder,
    faults::build::shortens_timeouts,
    language::Arguments,
    values::Seed,
    workloads::Commands,
    yaml::{Diagnostic, Node},
};
use squall_history::{ClientId, CommandOp, Schedule, stream};
use std::ops::Range;

impl Spec {
    fn client_commands(&self) -> &[CommandOp] {
        self.profile
            .binary
            .as_ref()
            .map_or(&[], |binary| &binary.client_commands)
    }

    fn command_workload(&self) -> Option<&Commands> {
        self.workloads
            .iter()
            .find_map(|workload| Commands::of(&**workload))
    }

    /// Returns the numbers of the clients of the `commands` workload.
    pub fn command_clients(&self) -> Range<u32> {
        let earlier = self
            .workloads
            .iter()
            .take_while(|workload| Commands::of(&***workload).is_none());
        let first = 1 + earlier.map(|workload| workload.clients()).sum::<u32>();
        first
            ..first
                + self
                    .command_workload()
                    .map_or(0, |workload| workload.clients.to_u32())
    }

    /// Returns the additional client host on which all commands run, if the system file has any.
    pub fn command_host(&self) -> Option<ClientId> {
        (!self.client_commands().is_empty()).then(|| ClientId(self.clients() + 1))
    }

    /// Returns the number of client hosts, including the [`command_host`](Self::command_host).
    pub fn client_hosts(&self) -> u32 {
        self.command_host().map_or(self.clients(), |host| host.0)
    }

    /// Returns the seed with which a plan chooses its commands.
    pub fn command_seed(&self) -> u64 {
        let planned = self.command_workload().and_then(Arguments::fixed);
        let of_plan = || self.seed.as_ref()?.parse().ok();
        planned
            .map(|workload| workload.seed)
            .or_else(of_plan)
            .unwrap_or_default()
    }

    /// Returns the commands that some seed of the scenario runs.
    pub fn possible_commands(&self) -> Vec<&CommandOp> {
        let workload = self.command_workload();
        let named = workload.and_then(|workload| workload.template.as_ref());
        let is_possible = |command: &&CommandOp| {
            (workload.is_some() || !command.phase.is_load())
                && command
                    .template()
                    .zip(named)
                    .is_none_or(|(own, named)| own == named.0)
        };
        self.client_commands().iter().filter(is_possible).collect()
    }

    /// Returns the commands that a plan runs, in the order of the system file.
    pub fn chosen_commands(&self) -> Vec<&CommandOp> {
        use Schedule::{During, Eventually, Finally, First, Serial, Singleton};
        let mut all = self.possible_commands();
        let seed = self.command_seed();
        retain_one(&mut all, seed, "template", CommandOp::template);
        retain_one(&mut all, seed, "first", |command| {
            (command.phase == First).then_some(&*command.name)
        });
        retain_one(&mut all, seed, "drivers", |command| match command.phase {
            Singleton => Some(&*command.name),
            During | Serial => Some(""),
            _ => None,
        });
        retain_one(&mut all, seed, "last", |command| {
            matches!(command.phase, Eventually | Finally).then_some(&*command.name)
        });
        all
    }

    /// Replaces the seed with which a plan chooses its commands.
    pub fn set_command_seed(&mut self, seed: u64) {
        let Some(mut commands) = self.command_workload().cloned() else {
            self.seed = Some(seed.to_string());
            return;
        };
        commands.seed = Seed(Some(seed));
        let mut workloads = self.workloads.iter_mut();
        if let Some(workload) = workloads.find(|workload| Commands::of(&***workload).is_some()) {
            *workload = Box::new(commands);
        }
    }
}

/// Retains one random group of commands, and those that have no group. Each group draws its own
/// rank, so that adding a command changes few plans.
fn retain_one(
    all: &mut Vec<&CommandOp>,
    seed: u64,
    label: &str,
    group: fn(&CommandOp) -> Option<&str>,
) {
    let rank = |name: &&str| stream(seed, &format!("commands {label} {name}")).bits();
    let chosen = all.iter().copied().filter_map(group).max_by_key(rank);
    all.retain(|command| group(command).is_none() || group(command) == chosen);
}

/// Reports the parts of a scenario that conflict with the system file's commands.
pub(super) fn check(d: &mut Decoder, scenario: &Spec, tree: &Node) {
    let count = scenario
        .workloads
        .iter()
        .filter_map(|workload| Commands::of(&**workload))
        .count();
    let commands = scenario.client_commands();
    // Shrinking may remove the workload from a plan.
    let must_have_load = !d.is_plan() || scenario.workloads.is_empty();
    let (key, message, help) = if count > 1 {
        (
            "workloads",
            "a scenario can have only one `commands` workload",
            "raise its `clients` instead",
        )
    } else if count == 1 && commands.is_empty() && scenario.profile.binary.is_some() {
        (
            "workloads",
            "the system file has no commands for the `commands` workload",
            "add `commands` or `templates` to it",
        )
    } else if must_have_load && count == 0 && commands.iter().any(|command| command.phase.is_load())
    {
        (
            "workloads",
            "no workload runs the system file's commands",
            "add `commands: {}` to `workloads`, or write `workloads: all`",
        )
    } else if scenario.sets_up_during_faults && !commands.is_empty() {
        (
            "setup",
            "the system file's commands start after a setup without faults",
            "remove `setup: during-faults`",
        )
    } else if count == 1
        && scenario.workloads.len() == 1
        && !d.is_plan()
        && (scenario.faults.iter()).any(|scheduled| shortens_timeouts(&*scheduled.fault))
    {
        (
            "faults",
            "the `timeout` of a load spike does not apply to commands",
            "remove it, or shorten the command's own `timeout` in the system file",
        )
    } else {
        return;
    };
    d.mistakes
        .push(Diagnostic::new(tree.get(key).unwrap_or(tree).place, message).help(help));
}
