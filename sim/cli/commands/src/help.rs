//! The top-level help, which groups the commands by task. clap itself supports only one list.

use clap::Command;

/// Each heading, and the commands under it.
const GROUPS: &[(&str, &[&str])] = &[
    ("Set up", &["init", "examples", "doctor", "completions"]),
    (
        "Write scenarios",
        &["new", "lint", "plan", "list", "schema"],
    ),
    ("Run", &["test", "run", "sweep", "merge", "night"]),
    (
        "Debug a failure",
        &["replay", "debug", "shrink", "explain", "bisect", "export"],
    ),
    ("Guard a fix", &["keep", "verify"]),
    ("Check real systems", &["record", "check"]),
    ("Measure and tune", &["score", "bench", "tune"]),
];

/// Makes `program` list its commands by task. Commands that this build lacks are left out.
pub(crate) fn grouped(program: Command) -> Command {
    let styles = program.get_styles();
    let (header, literal) = (*styles.get_header(), *styles.get_literal());
    let line = |name: &&str| {
        let about = program.find_subcommand(name)?.get_about()?;
        Some(format!("  {literal}{name:11}{literal:#}  {about}\n"))
    };
    let mut template = "{about}\n\n{usage-heading} {usage}\n\n".to_string();
    for (heading, names) in GROUPS {
        let lines: String = names.iter().filter_map(line).collect();
        template += &format!("{header}{heading}:{header:#}\n{lines}\n");
    }
    template += &format!("{header}Options:{header:#}\n{{options}}{{after-help}}");
    program
        .help_template(template)
        .after_help("Use `help COMMAND` or `COMMAND --help` for the options of a command.")
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::CommandFactory;

    #[test]
    fn every_command_is_listed_once_on_a_short_line() {
        let program = crate::Cli::command();
        let help = grouped(program.clone()).render_help().to_string();
        for command in program.get_subcommands() {
            let (name, about) = (command.get_name(), command.get_about().unwrap());
            let line = format!("\n  {name:11}  {about}\n");
            assert_eq!(help.matches(&line).count(), 1, "{name}:\n{help}");
        }
        assert!(help.lines().all(|line| line.len() <= 100), "{help}");
    }

    #[test]
    fn a_harness_lists_only_its_own_commands() {
        let harness = Command::new("my-harness").subcommand(Command::new("score").about("Score"));
        let help = grouped(harness).render_help().to_string();
        assert!(help.contains("Usage: my-harness "), "{help}");
        assert!(
            help.contains("Measure and tune:\n  score        Score\n\nOptions:"),
            "{help}"
        );
    }
}
