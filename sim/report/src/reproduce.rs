//! Chooses the commands that reproduce a failure of a sweep.

use crate::{CommandLine, RunStatus, SelectedScenario, Sweep, result::RunResult};

impl Sweep {
    /// Returns the command that replays the saved run of `record`. Returns `None` if the run was
    /// not saved, or if a replay would not reproduce the failure.
    pub fn replay_command(&self, record: &RunResult) -> Option<CommandLine> {
        // A single replay cannot show that two runs differ.
        record
            .kept
            .as_ref()
            .filter(|_| record.verdict != RunStatus::NonDeterministic)
            .map(|kept| self.with_system(CommandLine::replay(kept)))
    }

    /// Returns the command that reproduces `record` from its scenario file, or `None` if that file
    /// is unknown.
    pub fn rerun_command(&self, record: &RunResult) -> Option<CommandLine> {
        let (file, is_plan) = &self
            .selected
            .iter()
            .find(|selected| selected.scenario == record.scenario)?
            .file;
        let file = self
            .context
            .plan_files
            .get(&(record.scenario.clone(), record.seed.clone()))
            .unwrap_or(file);
        if file.is_empty() || self.tally(&record.scenario).is_masked(&record.seed) {
            return None;
        }
        let seed = if *is_plan {
            None
        } else {
            Some(record.seed.parse::<u64>().ok()?)
        };
        // Only a sweep enforces limits and compares two processes.
        let sweep = || {
            let command = CommandLine::new("sweep").path(file).arg("--no-regressions");
            seed.into_iter().fold(command, |command, seed| {
                command.option("--seeds", format!("{seed}..{}", seed.saturating_add(1)))
            })
        };
        let command = match record.verdict {
            RunStatus::Valid | RunStatus::Unknown | RunStatus::Invalid => seed
                .into_iter()
                .fold(CommandLine::new("run").path(file), |command, seed| {
                    command.option("--seed", seed)
                }),
            RunStatus::Crashed => sweep(),
            RunStatus::NonDeterministic => sweep().option("--recheck", "100%"),
            RunStatus::TimedOut | RunStatus::OutOfMemory => self.with_limits(sweep()),
        };
        Some(self.with_selection(command))
    }

    /// Returns the commands that reproduce a failed run: first the one that replays the saved run,
    /// then the one that runs the scenario file again.
    pub fn commands(&self, record: &RunResult) -> Vec<CommandLine> {
        self.replay_command(record)
            .into_iter()
            .chain(self.rerun_command(record))
            .collect()
    }

    /// Returns the command that runs all seeds of a canary again, or `None` if its file is unknown.
    pub fn canary_command(&self, canary: &SelectedScenario) -> Option<CommandLine> {
        let (file, is_plan) = &canary.file;
        let first = self.context.first_seed;
        let command = CommandLine::new("sweep").path(file).arg("--no-regressions");
        let seeds = format!("{first}..{}", first.saturating_add(canary.seeds.max(1)));
        (!file.is_empty()).then(|| {
            self.with_selection(if *is_plan {
                command
            } else {
                command.option("--seeds", seeds)
            })
        })
    }

    /// Adds the options that select the sweep's system file, if it has one.
    pub(crate) fn with_system(&self, command: CommandLine) -> CommandLine {
        command.with_recorded_system(&self.context.system_options)
    }

    /// Adds the options that select the sweep's system file and planted bugs.
    fn with_selection(&self, command: CommandLine) -> CommandLine {
        self.context
            .bugs
            .iter()
            .fold(self.with_system(command), |command, bug| {
                command.option("--bug", bug)
            })
    }

    fn with_limits(&self, mut command: CommandLine) -> CommandLine {
        if let Some(timeout) = self.context.timeout {
            let is_whole = timeout.subsec_nanos() == 0;
            let text = if is_whole {
                format!("{}s", timeout.as_secs())
            } else {
                format!("{}ms", timeout.as_millis().max(1))
            };
            command = command.option("--run-timeout", text);
        }
        if let Some(bytes) = self.context.memory_limit {
            command = command.option("--memory-limit", format!("{}MiB", bytes.div_ceil(1 << 20)));
        }
        command
    }
}
