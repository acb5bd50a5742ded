//! Makes every change to the flags and to the main JSON keys visible in a review.

use crate::support::{broken_store, expect_exit, squall, text};
use serde_json::Value;
use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
};

/// Lists each command with every spelling of its flags.
fn flags() -> String {
    let mut lines = BTreeSet::new();
    let mut pending = vec![(String::new(), squall_commands::command())];
    while let Some((parent, command)) = pending.pop() {
        let path = format!("{parent}{}", command.get_name());
        let mut flags = BTreeSet::new();
        for argument in command.get_arguments() {
            let aliases = argument.get_all_aliases().unwrap_or_default();
            let names = argument.get_long().into_iter().chain(aliases);
            flags.extend(names.map(|name| format!(" --{name}")));
            flags.extend(argument.get_short().map(|letter| format!(" -{letter}")));
        }
        let aliases = String::from_iter(command.get_all_aliases().map(|name| format!(", {name}")));
        lines.insert(format!("{path}{aliases}:{}\n", String::from_iter(flags)));
        for subcommand in command.get_subcommands() {
            pending.push((format!("{path} "), subcommand.clone()));
        }
    }
    String::from_iter(lines)
}

/// Lists the keys of a JSON object, and those of the objects in its arrays.
fn keys(title: &str, json: &str) -> String {
    let document: Value = serde_json::from_str(json).unwrap();
    let mut found = BTreeMap::<String, BTreeSet<&String>>::new();
    for (key, value) in document.as_object().unwrap() {
        found.entry(".".to_string()).or_default().insert(key);
        let items = value.as_array().into_iter().flatten();
        for item in items.filter_map(Value::as_object) {
            found
                .entry(format!(".{key}[]"))
                .or_default()
                .extend(item.keys());
        }
    }
    let mut listing = format!("\n{title}\n");
    for (path, names) in found {
        let names = Vec::from_iter(names.into_iter().cloned());
        listing += &format!("  {path}: {}\n", names.join(" "));
    }
    listing
}

#[test]
fn flags_and_json_keys() {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("broken.yaml"), broken_store("broken", "")).unwrap();
    let mut listing = flags();
    for line in [
        "run broken.yaml --seed 1 --json",
        "check --json",
        "sweep broken.yaml --seed 1 --jobs 1 --recheck 0% --cause-share 0% --json",
    ] {
        let output = squall(dir.path(), &Vec::from_iter(line.split(' ')));
        listing += &keys(&format!("squall {line}"), &expect_exit(&output, 1));
    }
    for file in [
        "sweep.json",
        "records.jsonl",
        "broken/1/run.json",
        "broken/1/verdict.json",
        "broken/1/failure.json",
    ] {
        let path = dir.path().join("reports/latest").join(file);
        listing += &keys(file, &fs::read_to_string(path).unwrap());
    }
    insta::assert_snapshot!(listing);
}

#[test]
fn old_spellings_are_usage_errors() {
    let dir = tempfile::tempdir().unwrap();
    // `--help` stops the parser only after it has accepted every earlier flag and value.
    let parse = |line: String| {
        squall(
            dir.path(),
            &Vec::from_iter(line.split(' ').chain(["--help"])),
        )
    };
    for [command, old, current] in [
        ["bench", "world", "simulator"],
        ["bisect", "--binary x", "--squall x"],
        ["check", "--format edn", "--export edn"],
        ["check", "--nil-is-seen", "--nil-means-absent"],
        ["check", "--time-limit 1s", "--budget 1s"],
        ["init", "--squall dir", "--path dir"],
        ["night", "acknowledge", "mark-known"],
        ["night", "know", "mark-known"],
        ["night add", "--history a.jsonl", "--nights a.jsonl"],
        ["night init", "--binary x", "--squall x"],
        ["night init", "--engine cron", "--scheduler cron"],
        ["night init", "--time-budget 1h", "--budget 1h"],
        ["night mark-known", "--history a.jsonl", "--nights a.jsonl"],
        ["replay", "--keep", "--save"],
        ["replay", "--led-to c1", "--causes-of c1"],
        ["run", "--keep", "--save"],
        ["score", "--timeout 1m", "--run-timeout 1m"],
        ["sweep", "--bites", "--sensitivity"],
        ["sweep", "--expect-detection", "--sensitivity"],
        ["sweep", "--time-budget 1h", "--budget 1h"],
        ["sweep", "--timeout 1m", "--run-timeout 1m"],
        ["test", "--timeout 1m", "--simulated-timeout 1m"],
        ["verify", "--timings 5", "--count 5"],
    ] {
        let rejected = parse(format!("{command} {old}"));
        assert_eq!(rejected.status.code(), Some(2), "{command} {old}");
        let error = text(&rejected.stderr);
        assert!(error.contains("Usage: squall"), "{command} {old}: {error}");
        expect_exit(&parse(format!("{command} {current}")), 0);
    }
}
