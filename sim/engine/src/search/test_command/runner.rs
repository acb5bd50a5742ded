//! Recognizes the test frameworks that can list their tests, and reads their lists.

use memchr::memmem;
use std::{collections::BTreeSet, fs, path::Path};

/// A value of `test.runner` in a system file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Runner {
    Go,
    Libtest,
    Pytest,
}

impl Runner {
    /// Returns the framework of the program at `path`, unless `args` make it run more than tests.
    pub(super) fn of(path: &Path, args: &[String]) -> Option<Runner> {
        let name = path.file_name()?.to_str()?;
        let module = args.iter().skip_while(|arg| *arg != "-m").nth(1);
        let has = |options: &[&str]| {
            let mut given = args.iter().filter_map(|arg| arg.split('=').next());
            given.any(|option| options.contains(&option))
        };
        if ["pytest", "pytest-3", "py.test", "py.test-3"].contains(&name)
            || (name.starts_with("python") && module.is_some_and(|module| module == "pytest"))
        {
            return Some(Runner::Pytest);
        }
        let bytes = fs::read(path)
            .ok()
            .filter(|bytes| bytes.starts_with(b"\x7fELF"))?;
        let contains = |text: &[u8]| memmem::find(&bytes, text).is_some();
        if contains(b"\0testing.(*M).Run\0") {
            return (!has(&["-test.bench", "-test.fuzz"])).then_some(Runner::Go);
        }
        let is_libtest = contains(b"RUST_TEST_THREADS") && contains(b"exclude-should-panic");
        (is_libtest && !has(&["--bench", "--list"])).then_some(Runner::Libtest)
    }

    /// Returns the tests in the output of a run that lists them.
    pub(super) fn tests(self, output: &[String]) -> Vec<String> {
        let is_go_test = |line: &&str| {
            ["Test", "Example", "Fuzz"]
                .iter()
                .any(|prefix| line.starts_with(prefix))
                && line.chars().all(|c| c.is_alphanumeric() || c == '_')
        };
        let names = output.iter().filter_map(|line| match self {
            Runner::Go => Some(line.as_str()).filter(is_go_test),
            Runner::Libtest | Runner::Pytest => line
                .strip_suffix(": test")
                .or(line.strip_suffix(": benchmark")),
        });
        let mut seen = BTreeSet::new();
        names
            .filter(|name| !name.is_empty() && seen.insert(*name))
            .map(String::from)
            .collect()
    }

    /// Returns whether the output of the whole program has a passing result for `test`.
    pub(crate) fn reports_pass(self, output: &[String], test: &str) -> bool {
        output
            .iter()
            .any(|line| match (self, &Vec::from_iter(line.split(' '))[..]) {
                (Runner::Go, ["---", "PASS:", name, _])
                | (Runner::Libtest, ["test", name, "...", "ok"])
                | (Runner::Pytest, [name, "PASSED", ..]) => *name == test,
                _ => false,
            })
    }
}
