//! Tests that the listing of commands and flags in `.ci/api` is current.

use crate::support::root;
use std::fs;

/// Returns every command with its arguments, their other spellings and their possible values.
fn commands_and_flags() -> String {
    let mut listing = String::new();
    let mut pending = vec![(String::new(), squall_commands::command())];
    while let Some((parent, command)) = pending.pop() {
        let path = format!("{parent}{}", command.get_name());
        let names = [path.as_str()].into_iter().chain(command.get_all_aliases());
        listing += &format!("{}\n", Vec::from_iter(names).join(", "));
        let mut lines = Vec::from_iter(command.get_arguments().map(|argument| {
            let aliases = argument.get_all_aliases().unwrap_or_default();
            let long = argument.get_long().into_iter().chain(aliases);
            let short = argument.get_short().map(|letter| format!("-{letter}"));
            let names = Vec::from_iter(long.map(|name| format!("--{name}")).chain(short));
            let values = argument.get_possible_values();
            let values = Vec::from_iter(values.iter().flat_map(|it| it.get_name_and_aliases()));
            let value = if !argument.get_action().takes_values() {
                String::new()
            } else if values.is_empty() {
                argument.get_value_names().unwrap_or_default().join(" ")
            } else {
                values.join("|")
            };
            format!("  {}\n", format!("{} {value}", names.join(", ")).trim())
        }));
        lines.sort();
        listing.extend(lines);
        let mut subcommands = Vec::from_iter(command.get_subcommands().cloned());
        subcommands.sort_by(|a, b| b.get_name().cmp(a.get_name()));
        pending.extend(subcommands.into_iter().map(|it| (format!("{path} "), it)));
    }
    listing
}

#[test]
fn commands_and_flags_are_listed() {
    let (path, actual) = (root().join(".ci/api/flags.txt"), commands_and_flags());
    if std::env::var("INSTA_UPDATE").is_ok_and(|mode| mode == "always") {
        return fs::write(path, actual).unwrap();
    }
    assert!(
        fs::read_to_string(path).unwrap() == actual,
        "the command line has changed: rerun with INSTA_UPDATE=always, and review .ci/api/flags.txt"
    );
}
