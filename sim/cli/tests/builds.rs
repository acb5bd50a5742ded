//! Tests of what each selection of features builds, and of which builds share their libraries.

use crate::support::{expect_exit, root};
use std::{collections::BTreeSet, process::Command};

/// Returns the name, version and features of each package that `selection` builds.
fn packages(selection: &str) -> BTreeSet<String> {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args([
        "tree",
        "--offline",
        // Without a target, Cargo merges a library of the program with the same one of a macro.
        "--target=host-tuple",
        "--locked",
        "--prefix=none",
        "--format={p} {f}",
    ]);
    cargo.args(selection.split(' ')).current_dir(root());
    let tree = expect_exit(&cargo.output().unwrap(), 0);
    let lines = tree.lines().map(|line| line.trim_end_matches("(*)").trim());
    lines.map(str::to_string).collect()
}

fn name(package: &str) -> &str {
    package.split(' ').next().unwrap()
}

#[test]
fn each_feature_links_only_its_own_product() {
    let cluster = [
        "openraft",
        "squall-etcd",
        "squall-cluster",
        "squall-primary-backup",
    ];
    let programs = ["squall-binary", "squall-supervisor", "squall-image"];
    for (features, has_cluster, has_programs) in [
        ("default", true, true),
        ("cluster", true, false),
        ("cli", false, true),
        ("", false, false),
    ] {
        let linked = packages(&format!(
            "-e normal --no-default-features --features={features}"
        ));
        let links = |wanted: &str| linked.iter().any(|it| name(it) == wanted);
        assert!(links("squall-run") && !links("hyper"), "{features}");
        assert_eq!(cluster.map(links), [has_cluster; 4], "{features}");
        assert_eq!(programs.map(links), [has_programs; 3], "{features}");
    }
}

/// Returns the names of the packages of `first` that `second` compiles again with other features.
fn rebuilt(first: &str, second: &str) -> Vec<String> {
    let differing = &packages(first) - &packages(second);
    differing.iter().map(|it| name(it).to_string()).collect()
}

#[test]
fn the_two_commands_of_the_readme_share_the_libraries_of_the_binary() {
    let rebuilt = rebuilt("-e normal,build --features _as-tested", "--workspace");
    assert_eq!(rebuilt, ["squall", "squall-host"]);
}

#[test]
fn the_long_tests_share_the_release_build() {
    let tests = "-p squall -p squall-tests -p squall-supervisor";
    assert_eq!(rebuilt("-e normal,build", tests), [""; 0]);
}
