//! Compares the JSON that commands print and store with the listings of its keys, in both
//! directions: every listed key is emitted, and every emitted key is listed.

use super::{
    FIRST, LATEST, RELEASES, compile_programs, documents, fixture,
    key_listing::{Listing, Step},
    read, stored,
};
use crate::support::{binary, expect_exit, files_below, root, squall, text};
use serde_json::{Value, json};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    io::{BufRead as _, BufReader, Write as _},
    net::TcpListener,
    sync::LazyLock,
};
use tempfile::TempDir;

/// The address of an HTTP server without any data, for `squall record`.
static ENDPOINT: LazyLock<String> = LazyLock::new(|| {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    std::thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            let lines = BufReader::new(&stream).lines().map_while(Result::ok);
            let head = String::from_iter(lines.take_while(|line| !line.is_empty()));
            let status = if head.starts_with("GET") { 404 } else { 200 };
            _ = write!(stream, "HTTP/1.0 {status} -\r\n\r\n");
        }
    });
    address.to_string()
});

fn released(release: &str) -> Listing {
    let listing = Listing::parse(&fs::read_to_string(fixture(release, "json-keys.txt")).unwrap());
    let count: usize = listing.steps.iter().map(|step| step.keys.len()).sum();
    assert!(count > 200, "{release} has {count} keys");
    listing
}

/// Returns the listing of the last release with the additions since then.
fn current() -> Listing {
    let paths = [
        fixture(LATEST, "json-keys.txt"),
        root().join(".ci/api/json-keys.txt"),
    ];
    Listing::parse(&paths.map(|it| fs::read_to_string(it).unwrap()).concat())
}

/// Runs a step, and returns its JSON documents.
fn run(dir: &TempDir, step: &Step) -> Vec<Value> {
    if let Some(path) = &step.file {
        return documents(&read(dir, path));
    }
    if let Some(script) = step.command.strip_prefix("sh ") {
        let mut shell = crate::support::command("sh");
        shell.args(["-ec", script]).env("SQUALL", binary());
        expect_exit(&shell.current_dir(dir).output().unwrap(), 0);
        return Vec::new();
    }
    let words = step.command.split(' ').skip(1);
    let args = words.map(|word| if word == "ENDPOINT" { &ENDPOINT } else { word });
    let output = squall(dir.path(), &Vec::from_iter(args));
    if step.keys.is_empty() && !step.command.contains(" --json") {
        return Vec::new();
    }
    assert!(
        !output.stdout.is_empty(),
        "{step}: {}",
        text(&output.stderr)
    );
    documents(&text(&output.stdout))
}

/// Runs each selected step once, and compares its output with every release but the first, whose
/// inputs differ.
fn compare(dir: &TempDir, is_selected: impl Fn(&Step) -> bool) {
    let current = current();
    let (mut outputs, mut problems) = (BTreeMap::new(), String::new());
    for step in current.steps.iter().filter(|step| is_selected(step)) {
        let output = run(dir, step);
        problems += &describe("not emitted", step, step.missing(&output));
        problems += &describe(
            "not in .ci/api/json-keys.txt",
            step,
            current.unlisted(step, &output),
        );
        outputs.insert(step.to_string(), output);
    }
    assert!(!outputs.is_empty());
    for release in RELEASES
        .into_iter()
        .filter(|it| ![FIRST, LATEST].contains(it))
    {
        for step in released(release)
            .steps
            .iter()
            .filter(|step| is_selected(step))
        {
            let output = outputs.get(&step.to_string());
            let output =
                output.unwrap_or_else(|| panic!("{LATEST} lacks a step of {release}: {step}"));
            problems += &describe(
                &format!("in {release}, but not emitted"),
                step,
                step.missing(output),
            );
        }
    }
    assert!(problems.is_empty(), "{problems}");
}

/// Formats keys as a listing has them, or returns nothing if there are none.
fn describe(problem: &str, step: &Step, keys: Vec<String>) -> String {
    if keys.is_empty() {
        return String::new();
    }
    format!(
        "# These keys are {problem}:\n{step}\n  {}\n",
        keys.join("\n  ")
    )
}

const FAILING_RUN: &str = "squall run failing.yaml --seed 1 --json";

#[test]
fn a_run_emits_exactly_the_listed_keys() {
    compare(&stored(LATEST), |step| step.command == FAILING_RUN);
}

#[test]
#[ignore = "runs every command, with hundreds of simulations"]
fn all_commands_emit_exactly_the_listed_keys() {
    let dir = stored(LATEST);
    compile_programs(&dir);
    let before = files_below(dir.path());
    compare(&dir, |_| true);

    let listing = current();
    let formats = BTreeSet::from_iter(listing.steps.iter().map(Step::format));
    for path in files_below(dir.path()) {
        let is_json = path
            .extension()
            .is_some_and(|it| it == "json" || it == "jsonl");
        let name = path.file_name().unwrap().to_str().unwrap();
        assert!(
            !is_json || before.contains(&path) || formats.contains(name),
            "no step of .ci/api/json-keys.txt reads a file like {}",
            path.display()
        );
    }
}

#[test]
#[ignore = "sweeps three scenarios"]
fn keys_of_1657bdb_are_emitted() {
    let dir = stored(FIRST);
    for step in released(FIRST).steps {
        assert_eq!(step.missing(&run(&dir, &step)), [""; 0], "{step}");
    }
}

#[test]
fn every_command_that_prints_json_has_listed_keys() {
    let listing = current();
    let mut pending = vec![(String::new(), squall_commands::command())];
    let mut count = 0;
    while let Some((parent, command)) = pending.pop() {
        let name = format!("{parent}{} ", command.get_name());
        if command
            .get_arguments()
            .any(|it| it.get_long() == Some("json"))
        {
            let lists_it = |step: &Step| {
                step.command.starts_with(&name) && step.file.is_none() && !step.keys.is_empty()
            };
            assert!(
                listing.steps.iter().any(lists_it),
                "add `{name}--json` to .ci/api/json-keys.txt"
            );
            count += 1;
        }
        pending.extend(
            command
                .get_subcommands()
                .map(|it| (name.clone(), it.clone())),
        );
    }
    assert!(count > 10, "{count}");
}

#[test]
fn a_key_that_is_added_to_real_output_is_detected() {
    let listing = current();
    let step = listing
        .steps
        .iter()
        .find(|it| it.command == FAILING_RUN)
        .unwrap();
    let mut output = run(&stored(LATEST), step);
    output[0]["novel"] = Value::Null;
    output[0]["findings"][0]["novel"] = json!([1]);
    output[0]["kinds"]["take"]["novel"] = json!({});
    assert_eq!(
        listing.unlisted(step, &output),
        [
            ".findings[].novel[] number",
            ".kinds.take.novel object",
            ".novel null"
        ]
    );
}
