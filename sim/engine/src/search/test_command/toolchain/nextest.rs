//! Finds the programs of `cargo nextest run`, through `cargo nextest list`.

use super::{
    Program, RECORDER, calls_in,
    cargo::{keep_own_variables, set_runner},
    read_json, write_script,
};
use crate::Error;
use serde::Deserialize;
use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    process::Command,
};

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

/// The variables that have the same value in every simulated run.
const FIXED_VARIABLES: [(&str, &str); 3] = [
    ("NEXTEST", "1"),
    ("NEXTEST_RUN_ID", "00000000-0000-4000-8000-000000000000"),
    ("NEXTEST_TEST_PHASE", "run"),
];

#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct List {
    rust_suites: BTreeMap<String, Suite>,
}

#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct Suite {
    binary_path: String,
    cwd: PathBuf,
    testcases: BTreeMap<String, ListedTest>,
}

#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct ListedTest {
    ignored: bool,
    filter_match: Match,
}

#[derive(Deserialize)]
struct Match {
    /// The filter that excludes the test, if one does.
    reason: Option<String>,
}

/// `cargo` ends with the word `nextest`, and `args` follow the word `run`.
pub(super) fn programs(
    mut cargo: Command,
    args: &[String],
    scratch: &Path,
) -> Result<Vec<Program>, Error> {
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
    // nextest lists the tests of a binary with the variables with which it runs them.
    let dir = tempfile::tempdir_in(scratch).map_err(Error::io(scratch))?;
    let runner = write_script(dir.path(), &format!("{RECORDER}exec \"$@\"\n"))?;
    set_runner(&mut cargo, &runner);
    let list: List = read_json(cargo, "cargo nextest list")?;
    let suites = list.rust_suites.into_values();
    let calls = calls_in(dir.path())?;
    Ok(suites.filter_map(|suite| program(suite, &calls)).collect())
}

fn program(suite: Suite, calls: &[Program]) -> Option<Program> {
    let cases = &suite.testcases;
    let runs_ignored = cases
        .values()
        .any(|case| case.ignored && case.filter_match.reason.is_none());
    // An ignored test stays, so that the results name it.
    let is_selected = |case: &ListedTest| {
        let reason = case.filter_match.reason.as_deref();
        reason.is_none_or(|reason| reason == "ignored" && case.ignored && !runs_ignored)
    };
    let names = Vec::from_iter(
        cases
            .iter()
            .filter(|(_, case)| is_selected(case))
            .map(|(name, _)| name.clone()),
    );
    let mut args = Vec::from_iter(runs_ignored.then(|| "--include-ignored".to_string()));
    if names.is_empty() {
        return None;
    } else if names.len() < cases.len() {
        args.extend(["--exact".to_string()].into_iter().chain(names));
    }
    let call = calls.iter().find(|call| call.binary == suite.binary_path);
    let mut program = Program {
        dir: suite.cwd,
        binary: suite.binary_path,
        args,
        env: call.map(|call| call.env.clone()).unwrap_or_default(),
        isolates_tests: true,
        ..Program::default()
    };
    keep_own_variables(&mut program);
    program
        .env
        .extend(FIXED_VARIABLES.map(|(name, value)| (name.into(), value.into())));
    Some(program)
}
