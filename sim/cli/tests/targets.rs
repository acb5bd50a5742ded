//! Checks that Cargo runs every test. The manifests turn off empty test programs (`test = false`,
//! `doctest = false`) and the discovery of integration tests (`autotests = false`), so a test in
//! the wrong place would be skipped without notice.

use crate::{support::files_below, tidy::METADATA};
use serde_json::Value;
use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
};

fn workspace_packages() -> impl Iterator<Item = &'static Value> {
    let members = METADATA["workspace_members"].as_array().unwrap();
    METADATA["packages"]
        .as_array()
        .unwrap()
        .iter()
        .filter(|package| members.contains(&package["id"]))
}

/// Returns the root file of a target, and all files that it reaches through `mod` declarations.
fn files_of(target: &Value) -> BTreeSet<PathBuf> {
    let root = PathBuf::from(target["src_path"].as_str().unwrap());
    // Each file, with the directory that holds its submodules.
    let mut todo = vec![(root.clone(), root.parent().unwrap().to_path_buf())];
    let mut found = BTreeSet::new();
    while let Some((file, below)) = todo.pop() {
        let source = fs::read_to_string(&file).unwrap();
        let mut explicit = None;
        for line in source.lines().map(str::trim) {
            if let Some(path) = line
                .strip_prefix("#[path = \"")
                .and_then(|rest| rest.strip_suffix("\"]"))
            {
                explicit = Some(file.with_file_name(path));
            } else if let Some(name) = declared_module(line) {
                let candidates = explicit.take().into_iter().chain([
                    below.join(format!("{name}.rs")),
                    below.join(name).join("mod.rs"),
                ]);
                todo.extend(
                    candidates
                        .filter(|path| path.is_file())
                        .take(1)
                        .map(|path| (path, below.join(name))),
                );
            }
        }
        found.insert(file.canonicalize().unwrap());
    }
    found
}

fn declared_module(line: &str) -> Option<&str> {
    let (visibility, name) = line.strip_suffix(';')?.split_once("mod ")?;
    (visibility.is_empty() || visibility.starts_with("pub")).then_some(name)
}

fn has_test(source: &str) -> bool {
    source
        .lines()
        .map(str::trim)
        .any(|line| line.starts_with("#[test]") || line.starts_with("#[tokio::test"))
}

/// Returns whether a doc comment has a fenced block that rustdoc would compile.
fn has_doctest(source: &str) -> bool {
    let comments = source.lines().map(str::trim).filter_map(|line| {
        line.strip_prefix("///")
            .or_else(|| line.strip_prefix("//!"))
    });
    let mut opening_fences = comments
        .filter_map(|line| line.trim().strip_prefix("```"))
        .step_by(2);
    opening_fences.any(|info| {
        ["", "rust", "no_run", "should_panic", "compile_fail"]
            .contains(&info.split(',').next().unwrap())
    })
}

#[test]
fn tests_and_doctests_are_recognized() {
    assert!(
        has_test("mod tests {\n    #[test]\n    fn a() {}\n}")
            && has_test("#[tokio::test(flavor = \"multi_thread\")]")
    );
    assert!(!has_test("// #[test]\nfn a() {}"));
    assert!(
        has_doctest("//! ```text\n//! a\n//! ```\n/// ```\n/// a();\n/// ```")
            && has_doctest("/// ```no_run\n/// ```")
    );
    assert!(!has_doctest("//! ```text\n//! a\n//! ```\n// ```"));
}

#[test]
fn every_test_is_in_a_target_that_cargo_tests() {
    let mut checked = 0;
    for package in workspace_packages() {
        let targets = package["targets"].as_array().unwrap();
        let tested: BTreeSet<PathBuf> = targets
            .iter()
            .filter(|target| target["test"] == true)
            .flat_map(files_of)
            .collect();
        let package_dir = Path::new(package["manifest_path"].as_str().unwrap())
            .parent()
            .unwrap()
            .canonicalize()
            .unwrap();
        let dirs = ["src", "tests", "examples"].map(|name| package_dir.join(name));
        for file in dirs
            .iter()
            .filter(|dir| dir.is_dir())
            .flat_map(|dir| files_below(dir))
        {
            // A fixture with its own manifest is a different package.
            let is_in_package = file
                .ancestors()
                .find(|dir| dir.join("Cargo.toml").is_file())
                == Some(package_dir.as_path());
            if is_in_package
                && file.extension().is_some_and(|e| e == "rs")
                && has_test(&fs::read_to_string(&file).unwrap())
            {
                let fix = "declare it with `mod`, or remove `test = false` from its target";
                assert!(
                    tested.contains(&file),
                    "the tests in {} never run: {fix}",
                    file.display()
                );
                checked += 1;
            }
        }
    }
    assert!(checked > 100, "only {checked} files with tests were found");
}

#[test]
fn every_doctest_is_in_a_library_that_cargo_tests() {
    let mut checked = 0;
    let targets = workspace_packages().flat_map(|package| package["targets"].as_array().unwrap());
    for library in targets.filter(|target| target["kind"][0] == "lib") {
        for file in files_of(library)
            .into_iter()
            .filter(|file| has_doctest(&fs::read_to_string(file).unwrap()))
        {
            assert!(
                library["doctest"] == true,
                "the doctests in {} never run: remove `doctest = false` from its crate",
                file.display()
            );
            checked += 1;
        }
    }
    assert!(checked > 0, "no doctest was found");
}

#[test]
fn the_leader_of_binaries_is_inferred_only_if_a_fault_needs_it() {
    let project = crate::empty_runs::Project::new();
    project.system("nodes: { a: { count: 1, clients: false }, b: { count: 1 } }");
    let run = |target: &str, parts: &[&str]| {
        let fault = format!("faults: [{{ at: 1s, pause: {{ target: {target}, for: 50ms }} }}]");
        project.scenario(
            2,
            &[
                "workloads: [register: { clients: 1, keys: 1, think: 30ms }]\n",
                &fault,
            ],
        );
        project.expect("run s.yaml --system system.yaml", 0, parts)
    };
    run("leader", &["inferred: n2 at"]);
    assert!(!run("n2", &[]).contains("inferred"));
}
