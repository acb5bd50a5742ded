//! Finds the programs of `cargo nextest run`, through `cargo nextest list`.

use super::{Program, read_json};
use crate::Error;
use serde::Deserialize;
use std::{collections::BTreeMap, path::PathBuf, process::Command};

/// The options that only control how nextest runs tests and reports them, without and with a value.
const RUN_FLAGS: [&str; 9] = [
    "--fail-fast",
    "--ff",
    "--no-fail-fast",
    "--nff",
    "--no-capture",
    "--nocapture",
    "--hide-progress-bar",
    "--no-output-indent",
    "--no-input-handler",
];
const RUN_OPTIONS: [&str; 13] = [
    "-j",
    "--jobs",
    "--test-threads",
    "--retries",
    "--max-fail",
    "--no-tests",
    "--failure-output",
    "--success-output",
    "--status-level",
    "--final-status-level",
    "--show-progress",
    "--message-format",
    "--message-format-version",
];

#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct List {
    rust_suites: BTreeMap<String, Suite>,
}

#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct Suite {
    package_name: String,
    binary_path: String,
    cwd: PathBuf,
    testcases: BTreeMap<String, Case>,
}

#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct Case {
    ignored: bool,
    filter_match: Match,
}

#[derive(Deserialize)]
struct Match {
    /// The filter that excludes the test, if one does.
    reason: Option<String>,
}

/// `cargo` ends with the word `nextest`, and `args` follow the word `run`.
pub(super) fn programs(mut cargo: Command, args: &[String]) -> Result<Vec<Program>, Error> {
    cargo.args(["list", "--message-format=json"]);
    let mut args = args.iter().map(String::as_str);
    while let Some(arg) = args.next() {
        let name = arg.split('=').next().unwrap_or_default();
        if RUN_OPTIONS.contains(&arg) {
            args.next();
        } else if !(RUN_OPTIONS.contains(&name)
            || RUN_FLAGS.contains(&arg)
            || arg.starts_with("-j"))
        {
            cargo.arg(arg);
        }
    }
    let list: List = read_json(cargo, "cargo nextest list")?;
    Ok(list.rust_suites.into_values().filter_map(program).collect())
}

fn program(suite: Suite) -> Option<Program> {
    let cases = &suite.testcases;
    let runs_ignored = cases
        .values()
        .any(|it| it.ignored && it.filter_match.reason.is_none());
    // An ignored test stays, so that the results name it.
    let is_selected = |case: &Case| {
        let reason = case.filter_match.reason.as_deref();
        reason.is_none_or(|it| it == "ignored" && case.ignored && !runs_ignored)
    };
    let names = Vec::from_iter(
        cases
            .iter()
            .filter(|it| is_selected(it.1))
            .map(|it| it.0.clone()),
    );
    let mut args = Vec::from_iter(runs_ignored.then(|| "--include-ignored".to_string()));
    if names.is_empty() {
        return None;
    } else if names.len() < cases.len() {
        args.extend(["--exact".to_string()].into_iter().chain(names));
    }
    let env = [
        ("CARGO_MANIFEST_DIR", suite.cwd.display().to_string()),
        ("CARGO_PKG_NAME", suite.package_name),
        ("NEXTEST", "1".to_string()),
    ];
    Some(Program {
        dir: suite.cwd,
        binary: suite.binary_path,
        args,
        env: env.map(|(name, value)| (name.to_string(), value)).into(),
        isolates_tests: true,
        ..Program::default()
    })
}
