//! The keys `commands` and `template_options`.

use super::template::Template;
use super::{
    commands::Command,
    values::{HostPath, List, Map, MountPoint, Pattern, VariableName},
};
use squall_history::Schedule;
use squall_scenario::language::{Check, arguments};
use std::time::Duration;

arguments! {
    /// A command that tests the service from a client's host.
    pub struct ClientCommand, "a command" {
        /// the part of a run in which the command runs. A final check has `after`; `eventually`
        /// and `finally` are its forms in test templates
        phase: Schedule = Schedule::During,
        /// the command
        @flat command: Command,
        /// whether an exit counts even if the command met an outage
        strict: bool = false,
        /// the image in which the command runs, which must be the same for all commands
        image: Option<HostPath>,
        /// the directory, relative to this file, in a private copy of which the command starts
        workdir: Option<HostPath>,
        /// the command's surroundings
        @flat options: CommandOptions,
    }
    check |it, check| {
        check_outages(it.strict, check);
        if it.workdir.is_some() && it.image.is_some() {
            check.error("workdir", "a command with an `image` cannot have a `workdir`").help =
                Some("remove it, and change the directory in `run`".to_string());
        }
    }
}

arguments! {
    /// The keys that commands and templates have in common.
    pub struct CommandOptions, "a command" {
        /// the environment variables. None are inherited
        env: Map<VariableName, Template>,
        /// further readable paths, each with its path on the host, relative to this file
        mounts: Map<MountPoint, HostPath>,
        /// the output lines that show that a command met an outage
        outages: List<Pattern>,
    }
}

arguments! {
    /// The settings of all commands in `templates`.
    pub struct TemplateOptions, "`template_options`" {
        /// the simulated time after which a command is killed
        timeout: Duration = Duration::from_secs(600),
        /// whether an exit counts even if the command met an outage
        strict: bool = true,
        /// the commands' surroundings
        @flat options: CommandOptions,
    }
    check |it, check| {
        check_outages(it.strict, check);
        super::commands::check_timeout(it.timeout, check);
    }
}

fn check_outages(is_strict: bool, check: &mut Check<'_>) {
    if is_strict && check.is_given("outages") {
        check
            .error("outages", "`outages` has no effect on a strict command")
            .help = Some("remove it, or write `strict: false`".to_string());
    }
}

impl ClientCommand {
    /// Returns the arguments and the values of the variables.
    pub fn templates(&self) -> impl Iterator<Item = &Template> {
        self.command
            .args()
            .iter()
            .chain(self.options.env.0.iter().map(|it| &it.1))
    }
}
