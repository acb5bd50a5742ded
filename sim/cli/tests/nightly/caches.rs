//! Tests that a job compiles Squall only when no earlier run has.

use super::{
    github::GitHub,
    gitlab::{self, Trigger},
    kubernetes,
    site::{Outcome, Program, Site},
};
use crate::support::{expect_exit, quick, text};

/// Creates a project with a committed job.
fn project(program: Program, scheduler: &str, mode: &str) -> Site {
    let site = Site::new(program);
    site.write("scenarios/quick.yaml", &quick("quick", ""));
    site.generate_with(scheduler, &["--mode", mode]);
    site.commit();
    site
}

/// Checks that a run passed, and returns whether it built Squall from scratch.
fn compiled(site: &Site, outcome: &Outcome) -> bool {
    let log = site.take_log();
    assert_eq!(outcome.exit, 0, "{log}");
    log.contains("Compiling squall")
}

#[test]
#[ignore = "slow; CI runs it"]
fn pull_requests_reuse_the_build_of_the_default_branch() {
    let site = project(Program::Installed, "github", "pr");
    let mut github = GitHub::new(&site, "squall-pr.yml", "merged");
    let push = github.run_on("push", 1);
    assert!(compiled(&site, &push) && !push.junit.exists());
    let pull_request = github.run_on("pull_request", 2);
    assert!(!compiled(&site, &pull_request) && pull_request.junit.exists());
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_a_harness_is_rebuilt_on_its_cached_dependencies() {
    let site = project(Program::Harness, "github", "pr");
    let mut github = GitHub::new(&site, "squall-pr.yml", "merged");
    assert!(compiled(&site, &github.run_on("push", 1)));
    let (exit, log) = (github.run_on("pull_request", 2).exit, site.take_log());
    assert!(
        exit == 0 && log.contains("Reusing the cached build"),
        "{log}"
    );
    site.write("harness/Cargo.lock", "# Another commit of Squall\n");
    site.commit();
    assert!(compiled(&site, &github.run_on("push", 3)));
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_gitlab_and_kubernetes_compile_a_commit_once() {
    let site = project(Program::Installed, "gitlab", "pr");
    for id in [1, 2] {
        let outcome = gitlab::pipeline(&site, id, Trigger::Branch).unwrap();
        assert_eq!(compiled(&site, &outcome), id == 1);
    }
    let site = project(Program::Installed, "kubernetes", "night");
    for id in [1, 2] {
        assert_eq!(compiled(&site, &kubernetes::job(&site, id)), id == 1);
    }
}

#[test]
fn each_commit_has_its_own_cache_and_a_tag_has_none() {
    let site = Site::new(Program::Installed);
    site.write("scenarios/quick.yaml", &quick("quick", ""));
    let key = |rev: &str| {
        let line = "night init --scheduler gitlab --mode pr --force --git https://example.org/squall --rev";
        let output = site.squall(&Vec::from_iter(line.split(' ').chain([rev])));
        expect_exit(&output, 0);
        let jobs = gitlab::jobs(&site);
        let build = jobs.iter().find(|(name, _)| name == "squall-pr-build");
        let key = build.unwrap().1["cache"]["key"]
            .as_str()
            .map(str::to_string);
        let warned = text(&output.stderr).contains("is not a commit hash");
        assert_eq!(warned, key.is_none());
        key
    };
    let (first, second) = (key("0123abc"), key("0123abd"));
    assert!(first.is_some() && second.is_some() && first != second);
    assert_eq!(key("v1.0"), None);
}
