//! Reaches the subcommands and their arguments by name, whatever their types.

use clap::{ArgMatches, parser::ValueSource};
use std::path::PathBuf;

/// Applies `change` to every subcommand, with its full name, such as `night init`.
pub(crate) fn map_commands(
    program: clap::Command,
    change: &dyn Fn(&str, clap::Command) -> clap::Command,
) -> clap::Command {
    program.mut_subcommands(|command| {
        let name = command.get_name().to_string();
        let command = map_commands(command, &|inner, it| change(&format!("{name} {inner}"), it));
        change(&name, command)
    })
}

/// The subcommand that the user chose, and its arguments by id.
pub(crate) struct Invocation {
    /// The full name, such as `night init`.
    pub(crate) name: String,
    pub(crate) matches: ArgMatches,
    command: clap::Command,
}

impl Invocation {
    pub(crate) fn new(mut command: &clap::Command, mut matches: &ArgMatches) -> Invocation {
        let mut names = Vec::new();
        while let Some((name, inner)) = matches.subcommand() {
            names.push(name);
            let found = command.find_subcommand(name);
            (command, matches) = (found.expect("clap has matched this name"), inner);
        }
        Invocation {
            name: names.join(" "),
            matches: matches.clone(),
            command: command.clone(),
        }
    }

    /// Returns whether the command has the argument `id`.
    pub(crate) fn accepts(&self, id: &str) -> bool {
        self.command.get_arguments().any(|arg| arg.get_id() == id)
    }

    /// Returns whether the user gave the argument `id`.
    pub(crate) fn has(&self, id: &str) -> bool {
        self.accepts(id) && self.matches.value_source(id) == Some(ValueSource::CommandLine)
    }

    /// Returns whether the user omitted the argument `id`, which the command has.
    pub(crate) fn lacks(&self, id: &str) -> bool {
        self.accepts(id) && !self.has(id)
    }

    /// Returns the values that the user gave for `id`.
    pub(crate) fn paths(&self, id: &str) -> Vec<PathBuf> {
        let values = self.has(id).then(|| self.matches.get_raw(id));
        values
            .flatten()
            .into_iter()
            .flatten()
            .map(PathBuf::from)
            .collect()
    }

    /// Returns the default of `id` outside a project.
    pub(crate) fn usual(&self, id: &str) -> Vec<PathBuf> {
        let args = self
            .command
            .get_arguments()
            .filter(|arg| arg.get_id() == id);
        let values = args.flat_map(|arg| arg.get_default_values());
        values.map(PathBuf::from).collect()
    }
}
