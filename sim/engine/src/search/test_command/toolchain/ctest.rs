//! Finds the programs of `ctest`, through its list of tests in JSON.

use super::{Case, Program, read_json};
use crate::Error;
use serde::Deserialize;
use serde_json::Value;
use std::{collections::BTreeMap, path::Path};

/// The properties that change neither how a test runs alone nor what its exit code means.
const NEUTRAL: [&str; 9] = [
    "COST",
    "DEF_SOURCE_LINE",
    "ENVIRONMENT",
    "LABELS",
    "PROCESSORS",
    "RESOURCE_LOCK",
    "RUN_SERIAL",
    "TIMEOUT",
    "WORKING_DIRECTORY",
];

/// The beginnings of the options with which ctest runs scripts or builds, even if it only lists tests.
const OTHER_MODES: [&str; 9] = [
    "-S",
    "--script",
    "-D",
    "--dashboard",
    "-M",
    "--test-model",
    "-T",
    "--test-action",
    "--build-and-test",
];

#[derive(Deserialize)]
struct List {
    tests: Vec<Test>,
}

#[derive(Deserialize)]
struct Test {
    name: String,
    #[serde(default)]
    command: Vec<String>,
    #[serde(default)]
    properties: Vec<Property>,
}

#[derive(Deserialize)]
struct Property {
    name: String,
    value: Value,
}

/// A program, and the arguments with which it runs one test.
struct Invocation {
    program: Program,
    args: Vec<String>,
}

impl Test {
    fn property(&self, name: &str) -> &Value {
        self.properties
            .iter()
            .find(|property| property.name == name)
            .map_or(&Value::Null, |property| &property.value)
    }

    /// Returns the test's own program and arguments, unless it needs ctest, as `WILL_FAIL` does.
    fn direct(&self) -> Option<Invocation> {
        let (binary, args) = self.command.split_first()?;
        let variables = self
            .property("ENVIRONMENT")
            .as_array()
            .into_iter()
            .flatten();
        let variables = variables.filter_map(|variable| variable.as_str()?.split_once('='));
        let program = Program {
            dir: Path::new(self.property("WORKING_DIRECTORY").as_str()?)
                .canonicalize()
                .ok()?,
            binary: binary.clone(),
            env: variables
                .map(|(name, value)| (name.into(), value.into()))
                .collect(),
            ..Program::default()
        };
        // GoogleTest's discovery gives every test this property, and a skipped one exits with 0.
        let is_gtest = args.iter().any(|arg| arg.starts_with("--gtest_filter="));
        let is_neutral = |property: &Property| {
            NEUTRAL.contains(&property.name.as_str())
                || (is_gtest && property.name == "SKIP_REGULAR_EXPRESSION")
        };
        self.properties.iter().all(is_neutral).then(|| Invocation {
            program,
            args: args.to_vec(),
        })
    }

    /// Returns the arguments with which `ctest` runs only this test and its fixtures.
    fn through(&self, ctest: &Program) -> Vec<String> {
        let escape = |c: char| {
            if "^$.[]()|*+?\\".contains(c) {
                format!("\\{c}")
            } else {
                c.to_string()
            }
        };
        let pattern = format!("^{}$", String::from_iter(self.name.chars().map(escape)));
        let own = ["--output-on-failure", "--no-tests=error", "-R", &pattern].map(String::from);
        let mut args = Vec::new();
        let mut given = ctest.args.iter();
        while let Some(arg) = given.next() {
            match arg.as_str() {
                "-R" | "--tests-regex" | "-I" | "--tests-information" => _ = given.next(),
                _ => args.push(arg.clone()),
            }
        }
        [args, own.to_vec()].concat()
    }
}

/// Returns one program for the tests that share an executable, a directory and variables.
pub(super) fn programs(ctest: &Program) -> Result<Vec<Program>, Error> {
    if let Some(arg) = ctest
        .args
        .iter()
        .find(|arg| OTHER_MODES.iter().any(|mode| arg.starts_with(mode)))
    {
        return Err(Error::Usage(format!(
            "`ctest {}` cannot be simulated: build the project, and remove that option",
            arg.escape_debug()
        )));
    }
    let mut command = ctest.native();
    command.arg("--show-only=json-v1").args(&ctest.args);
    let list: List = read_json(command, "ctest --show-only")?;
    let mut groups = BTreeMap::<Program, Vec<_>>::new();
    let mut disabled = Vec::new();
    for test in list.tests {
        if test.property("DISABLED") == true {
            disabled.push(test.name);
            continue;
        } else if test.command.is_empty() {
            return Err(Error::Usage(format!(
                "ctest has no executable for the test `{}`: build the project first",
                test.name.escape_debug()
            )));
        }
        let Invocation { program, args } = test.direct().unwrap_or_else(|| Invocation {
            program: ctest.clone(),
            args: test.through(ctest),
        });
        groups.entry(program).or_default().push(Case {
            name: test.name,
            args,
        });
    }
    let programs = groups.into_iter().map(|(program, cases)| Program {
        cases,
        skipped: std::mem::take(&mut disabled),
        isolates_tests: true,
        ..program
    });
    Ok(programs.collect())
}
