//! The top-level help, which groups the commands by task. clap itself supports only one list.

use clap::{ArgMatches, Command, Error};
use std::ffi::OsString;

type Groups = [(&'static str, &'static [&'static str])];

/// The headings of `--help`, and the commands under each.
const MAIN: &Groups = &[
    ("Set up", &["init", "doctor", "lint"]),
    ("Run", &["test", "run", "sweep"]),
    ("Debug a failure", &["replay", "shrink", "explain", "debug"]),
    ("Guard a fix", &["keep", "verify"]),
];

/// The groups that `help --all` adds.
const OTHERS: &Groups = &[
    (
        "Write scenarios",
        &["new", "examples", "plan", "list", "schema"],
    ),
    ("Run in CI", &["merge", "night"]),
    ("Trace and share a failure", &["bisect", "export"]),
    ("Check real systems", &["record", "check"]),
    ("Measure and tune", &["score", "tune"]),
    ("Configure a shell", &["completions"]),
];

/// Parses this process's arguments. Like clap, this returns a request for help as an error.
pub(crate) fn parse(program: Command) -> Result<ArgMatches, Error> {
    let mut arguments: Vec<OsString> = crate::groups::arguments();
    let is_all = matches!(&arguments[..], [_, help, all]
        if all == "--all" && ["help", "--help", "-h"].iter().any(|it| help == it));
    if is_all {
        arguments.pop();
    }
    grouped(program, is_all).try_get_matches_from(arguments)
}

/// Makes `program` list its commands by task. Commands that this build lacks are left out.
fn grouped(program: Command, is_all: bool) -> Command {
    let styles = program.get_styles();
    let (header, literal) = (*styles.get_header(), *styles.get_literal());
    let line = |name: &&str| {
        let about = program.find_subcommand(name)?.get_about()?;
        Some(format!("  {literal}{name:11}{literal:#}  {about}\n"))
    };
    let mut template = "{about}\n\n{usage-heading} {usage}\n\n".to_string();
    for (heading, names) in MAIN.iter().chain(OTHERS.iter().filter(|_| is_all)) {
        let lines: String = names.iter().filter_map(line).collect();
        template += &format!("{header}{heading}:{header:#}\n{lines}\n");
    }
    template += &format!("{header}Options:{header:#}\n{{options}}{{after-help}}");
    program.help_template(template).after_help(if is_all {
        "Use `help COMMAND` for the options of a command."
    } else {
        "Use `help COMMAND` for the options of a command, and `help --all` for more commands."
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_visible_command_is_listed_once_on_a_short_line() {
        let program = crate::command_line::command();
        let help = grouped(program.clone(), true).render_help().to_string();
        for command in program.get_subcommands() {
            let (name, about) = (command.get_name(), command.get_about().unwrap());
            let line = format!("\n  {name:11}  {about}\n");
            let expected = usize::from(!command.is_hide_set());
            assert_eq!(help.matches(&line).count(), expected, "{name}:\n{help}");
        }
        assert!(help.lines().all(|line| line.len() <= 100), "{help}");
    }

    #[test]
    fn a_harness_lists_only_its_own_commands() {
        let harness = Command::new("my-harness").subcommand(Command::new("keep").about("Keep"));
        let help = grouped(harness, false).render_help().to_string();
        assert!(help.contains("Usage: my-harness "), "{help}");
        assert!(
            help.contains("Guard a fix:\n  keep         Keep\n\nOptions:"),
            "{help}"
        );
    }
}
