//! The `test` section, which makes the program a test that runs to completion.

use super::values::{HostPath, KeyRule, List, Text, VariableName};
use squall_scenario::language::{Check, arguments, words};
use std::time::Duration;

arguments! {
    /// The settings of a test program.
    pub struct TestProgram, "`test`" {
        /// the directory, relative to this file, of which the disk starts as a copy
        project: HostPath = HostPath(".".to_string()),
        /// the working directory, relative to `project`
        workdir: Option<HostPath>,
        /// the paths to leave out of the copy, relative to `project`
        exclude: List<HostPath>,
        /// the variables to take from Squall's own environment. Reports hide their values
        inherit: Option<List<Text>>,
        /// the Python interpreter whose installation or virtual environment comes first in `PATH`
        python: Option<HostPath>,
        /// the simulated time within which the program must exit
        timeout: Duration = Duration::from_secs(120),
        /// the longest stall of a thread that a swarm draws
        max_stall: Duration = Duration::from_millis(8),
        /// the program's test framework, through which a scenario's `test` selects one test
        runner: Option<TestRunner>,
        /// the tests that are selected by arguments of their own
        cases: List<TestCase>,
    }
    check check
}

words! {
    /// A test framework that can list its tests, and run one of them.
    pub enum TestRunner, "a test runner" {
        /// Go's package `testing`.
        Go = "go",
        /// Rust's default test harness.
        Libtest = "libtest",
        /// Python's pytest.
        Pytest = "pytest",
    }
}

arguments! {
    /// A test that a scenario's `test` can select.
    pub struct TestCase, "a test case" {
        /// the test's name
        name: Text,
        /// the arguments that replace the program's `args`, without placeholders
        args: List<Text>,
    }
}

fn check(test: &TestProgram, check: &mut Check<'_>) {
    for (key, time) in [("timeout", test.timeout), ("max_stall", test.max_stall)] {
        if time.is_zero() || time > Duration::from_secs(3600) {
            check.error(
                key,
                format!("`{key}` must be greater than 0 and at most 1h"),
            );
        }
    }
    let mut inherited = test.inherit.iter().flat_map(|it| &it.0);
    if let Some(message) = inherited.find_map(|it| VariableName::violation(&it.0)) {
        check.error("inherit", message);
    }
    for (key, paths) in [
        ("workdir", test.workdir.as_slice()),
        ("exclude", &test.exclude.0),
    ] {
        if paths
            .iter()
            .flat_map(|it| it.0.split('/'))
            .any(|it| ["", ".", ".."].contains(&it))
        {
            check
                .error(key, format!("`{key}` must be below `project`"))
                .help = Some("write a relative path without `.`, `..` or a final `/`".to_string());
        }
    }
}

/// Reports the keys of a system file with `test` that apply only to servers.
pub(super) fn reject_server_keys(check: &mut Check<'_>) {
    for key in [
        "protocol",
        "nodes",
        "setup",
        "actions",
        "membership",
        "commands",
        "templates",
        "upgrade",
        "ready",
        "restart",
        "fatal",
        "stagger",
        "guarantees",
        "invariants",
        "image",
        "workdir",
        "health",
    ] {
        if check.is_given(key) {
            check
                .error(key, format!("`{key}` cannot be combined with `test`"))
                .help = Some("remove one of them".to_string());
        }
    }
}
