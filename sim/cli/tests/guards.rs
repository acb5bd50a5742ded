//! Checks that CI runs each test in `.ci/guards.tsv` on every change, and that the reason of an
//! ignored test names the right stage.

use crate::support::{root, source::rust_files};
use std::{collections::BTreeSet, fs};

/// The words with which a reason refers to the stage that runs the ignored `full_` tests.
const EXHAUSTIVE: &str = "stage `exhaustive`";

/// The parts of a test's path that `.ci/long-tests` leaves to other slow stages.
const OTHER_STAGES: [&str; 2] = ["tune_", "real_file_systems"];

struct Test {
    name: String,
    /// The `ignore` attribute, if the test has one.
    ignore: Option<String>,
}

impl Test {
    fn is_exhaustive(&self) -> bool {
        self.ignore.is_some() && self.name.starts_with("full_")
    }

    /// Returns whether a default stage of CI runs this test, which is defined in `file`.
    fn gates(&self, file: &str) -> bool {
        let path = format!("{file}::{}", self.name);
        let has_other_stage = OTHER_STAGES.iter().any(|part| path.contains(part));
        self.ignore.is_none() || !(self.is_exhaustive() || has_other_stage)
    }

    /// Returns whether the reason for ignoring this test agrees with the stage that runs it.
    fn has_true_reason(&self, file: &str) -> bool {
        let reason = self.ignore.as_deref().unwrap_or_default();
        reason.contains(EXHAUSTIVE) == self.is_exhaustive()
            && (self.gates(file) || !reason.contains("CI runs it"))
    }
}

/// Lists the tests in a formatted source file. Parsing every file with syn would take seconds.
fn tests_in(source: &str) -> Vec<Test> {
    let mut tests = Vec::new();
    let (mut is_test, mut ignore) = (false, None);
    for line in source.lines().map(str::trim) {
        if line == "#[test]" || line.starts_with("#[tokio::test") {
            is_test = true;
        } else if line.starts_with("#[ignore") {
            ignore = Some(line.to_string());
        } else if let Some(rest) = line.trim_start_matches("async ").strip_prefix("fn ") {
            if is_test {
                let name = rest.split('(').next().unwrap().to_string();
                tests.push(Test { name, ignore });
            }
            (is_test, ignore) = (false, None);
        }
    }
    tests
}

#[test]
fn every_listed_guard_exists_and_gates() {
    let list = fs::read_to_string(root().join(".ci/guards.tsv")).unwrap();
    let (mut seen, mut errors) = (BTreeSet::new(), Vec::new());
    for line in list.lines().filter(|line| !line.starts_with('#')) {
        let [file, name, result] = Vec::from_iter(line.split('\t'))[..] else {
            panic!("a line needs three fields that are separated by tabs: {line:?}");
        };
        assert!(result.ends_with('.'), "a sentence is missing: {line:?}");
        assert!(seen.insert(line), "a line is repeated: {line:?}");
        let source = fs::read_to_string(root().join(file)).unwrap_or_default();
        match tests_in(&source).iter().find(|test| test.name == name) {
            None => errors.push(format!("{file} has no test `{name}`")),
            Some(test) if test.gates(file) => {}
            Some(_) => errors.push(format!("{file}: only a slow stage runs `{name}`")),
        }
    }
    assert!(!seen.is_empty(), "the list is empty");
    assert!(errors.is_empty(), "see .ci/guards.tsv: {errors:#?}");
}

#[test]
fn the_reason_of_an_ignored_test_names_the_stage_that_runs_it() {
    let (root, mut errors) = (root(), Vec::new());
    for path in rust_files() {
        let file = path.strip_prefix(&root).unwrap().display().to_string();
        let source = fs::read_to_string(&path).unwrap();
        if !source.contains("#[ignore") {
            continue;
        }
        for test in tests_in(&source) {
            if !test.has_true_reason(&file) {
                errors.push(format!("{file}: {}", test.name));
            }
        }
    }
    assert!(
        errors.is_empty(),
        "exactly the ignored `full_` tests must name the {EXHAUSTIVE}, \
         and only a test that gates may say \"CI runs it\": {errors:#?}"
    );
}

#[test]
fn tests_of_slow_stages_and_false_reasons_are_recognized() {
    let exhaustive = "#[ignore = \"the slow stage `exhaustive` runs it\"]";
    let default = "#[ignore = \"slow; CI runs it\"]";
    for (attribute, name, gates, has_true_reason) in [
        ("", "full_disk", true, true),
        (default, "a", true, true),
        (default, "full_a", false, false),
        (default, "tune_a", false, false),
        ("#[ignore]", "full_a", false, false),
        (exhaustive, "full_a", false, true),
        (exhaustive, "a", true, false),
    ] {
        let source = format!("#[test]\n{attribute}\nfn {name}() {{}}\nfn helper() {{}}\n");
        let [test] = &tests_in(&source)[..] else {
            panic!("{source}");
        };
        assert_eq!(test.gates("a.rs"), gates, "{source}");
        assert_eq!(test.has_true_reason("a.rs"), has_true_reason, "{source}");
    }
}
