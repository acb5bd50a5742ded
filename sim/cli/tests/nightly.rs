//! Tests that the generated CI jobs work, unedited, for three consecutive nightly runs: the first
//! passes, the second fails, and the third passes after a fix.
//!
//! Each scheduler is emulated from the generated file alone. `.ci/night` repeats the test on a real
//! Slurm.

mod caches;
mod github;
mod gitlab;
mod init;
mod kubernetes;
mod scripts;
mod site;
mod system;

use crate::support::{broken_store, quick};
use serde_json::Value;
use site::{Outcome, Program, Site};
use std::{collections::BTreeSet, fs};

/// The cause of the failure in the second nightly run.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Defect {
    /// A scenario that is expected to fail (a canary) passes instead. This case is cheap to test,
    /// because there is no failure to shrink.
    UncaughtCanary,
    /// A checker finds a violation in the store under test.
    Violation,
}

/// The number of seeds in each nightly run.
const SEEDS: usize = 2;

const STORE: &str = "format: 1\nname: store\ncluster: { nodes: 1 }\n\
     workloads: [ txn: { clients: 1, keys: 3, think: 10ms } ]\nduration: 1s\n";

/// Commits scenarios that pass, or that fail because of `defect`.
fn commit_scenarios(site: &Site, defect: Option<Defect>) {
    let canary = "expect: { violation: tickets, within_seeds: 1 }\n";
    let bugs = if defect == Some(Defect::Violation) {
        "bugs: [txn-revision-per-op]\n"
    } else {
        ""
    };
    site.write("scenarios/the store.yaml", &format!("{STORE}{bugs}"));
    // With its timing fixed, the broken store fails under every seed.
    let caught = broken_store("canary", &format!("world_seed: 1\n{canary}"));
    site.write(
        "scenarios/canary.yaml",
        &if defect == Some(Defect::UncaughtCanary) {
            quick("canary", canary)
        } else {
            caught
        },
    );
    site.commit();
}

/// Performs and checks three nightly runs. The closure `night` runs the job on the project's latest
/// commit. It receives the number of the run, starting at 1.
fn three_nights(site: &Site, defect: Defect, mut night: impl FnMut(u64) -> Outcome) {
    let fingerprint = if defect == Defect::Violation {
        "linearizable/"
    } else {
        "canary/not-caught"
    };
    let mut all_seeds = BTreeSet::new();
    for number in 1..=3 {
        let is_red = number == 2;
        commit_scenarios(site, is_red.then_some(defect));
        let Outcome {
            exit,
            junit,
            history,
        } = night(number);
        let log = site.take_log();
        assert_eq!(exit, i32::from(is_red), "night {number}:\n{log}");

        let junit = fs::read_to_string(&junit)
            .unwrap_or_else(|e| panic!("night {number}: {}: {e}\n{log}", junit.display()));
        let report = roxmltree::Document::parse(&junit).unwrap();
        let is_failure = |node: roxmltree::Node<'_, '_>| {
            node.has_tag_name("failure") || node.has_tag_name("error")
        };
        assert_eq!(
            report.descendants().any(is_failure),
            is_red,
            "night {number}: {junit}"
        );
        let cases = report
            .descendants()
            .filter(|node| node.attribute("classname") == Some("store"));
        all_seeds.extend(cases.map(|case| case.attribute("name").unwrap().to_string()));
        assert_eq!(
            all_seeds.len(),
            SEEDS * number as usize,
            "each night has new seeds: {junit}"
        );

        let lines = fs::read_to_string(history.join("nights.jsonl")).unwrap();
        let found = |line: &str| {
            serde_json::from_str::<Value>(line).unwrap()["night"]["found"]
                .to_string()
                .contains(fingerprint)
        };
        assert_eq!(
            lines.lines().map(found).collect::<Vec<_>>(),
            [false, true, false][..number as usize],
            "{lines}"
        );
        let page = fs::read_to_string(history.join("nights.html")).unwrap();
        assert!(
            page.contains(["Findings: 0", ">new<", ">resolved<"][number as usize - 1]),
            "night {number}: {page}"
        );
        if is_red {
            let drafts: Vec<_> = fs::read_dir(history.join("issues"))
                .unwrap()
                .map(|entry| entry.unwrap().path())
                .collect();
            let draft = fs::read_to_string(&drafts[0]).unwrap();
            assert!(
                drafts.len() == 1 && draft.contains(fingerprint),
                "{drafts:?}: {draft}"
            );
            assert_eq!(
                draft.contains("# Shrunk from"),
                defect == Defect::Violation,
                "{draft}"
            );
        }
    }
}

/// Runs one night on GitHub. The second gets its history from the cache, and the third from the
/// artifact of the second, which failed.
fn night_on_github(github: &mut github::GitHub<'_>, number: u64) -> Outcome {
    if number == 3 {
        github.evict_caches();
    }
    github.run(number)
}

fn check(scheduler: &str, program: Program, defect: Defect) {
    let site = Site::new(program);
    commit_scenarios(&site, None);
    site.generate(scheduler);
    match scheduler {
        "cron" => three_nights(&site, defect, |_| scripts::cron(&site)),
        "slurm" => three_nights(&site, defect, |_| scripts::slurm(&site)),
        "github" => {
            let mut github = github::GitHub::new(&site, "squall-night.yml", "merged");
            three_nights(&site, defect, |number| night_on_github(&mut github, number));
        }
        "gitlab" => three_nights(&site, defect, |number| {
            gitlab::pipeline(&site, number, gitlab::NIGHTLY).expect("a schedule starts the jobs")
        }),
        "kubernetes" => three_nights(&site, defect, |number| {
            if program == Program::Installed {
                // The scenarios are in the manifest, which says to generate it again when they
                // change.
                site.generate(scheduler);
            }
            kubernetes::job(&site, number)
        }),
        _ => panic!("unknown scheduler {scheduler}"),
    }
}

const SCHEDULERS: [&str; 5] = ["cron", "github", "gitlab", "kubernetes", "slurm"];

#[test]
fn three_nights_with_cron() {
    check("cron", Program::Installed, Defect::UncaughtCanary);
}

#[test]
#[ignore = "slow; CI runs it"]
fn three_nights_on_github() {
    check("github", Program::Installed, Defect::UncaughtCanary);
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_three_nights_with_an_installed_binary() {
    SCHEDULERS
        .iter()
        .for_each(|scheduler| check(scheduler, Program::Installed, Defect::Violation));
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_three_nights_in_a_checkout() {
    SCHEDULERS
        .iter()
        .for_each(|scheduler| check(scheduler, Program::Checkout, Defect::UncaughtCanary));
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_three_nights_in_a_project_with_a_harness() {
    SCHEDULERS
        .iter()
        .for_each(|scheduler| check(scheduler, Program::Harness, Defect::UncaughtCanary));
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_three_nights_with_the_workflow_of_a_new_project() {
    let site = Site::new(Program::Harness);
    let mut github = github::GitHub::new(&site, "squall.yml", "reports");
    github.set_variable("SQUALL_NIGHTLY_SEEDS", &SEEDS.to_string());
    three_nights(&site, Defect::UncaughtCanary, |number| {
        night_on_github(&mut github, number)
    });
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_lost_runner_fails_the_nightly_run() {
    let site = Site::new(Program::Checkout);
    commit_scenarios(&site, None);
    site.generate("github");
    let mut github = github::GitHub::new(&site, "squall-night.yml", "merged");
    github.lost_shard = Some("2");
    let outcome = github.run(1);
    let junit = fs::read_to_string(outcome.junit).unwrap();
    assert!(
        outcome.exit == 4
            && junit.contains("<error")
            && junit.contains("no results from shard 2/2"),
        "{junit}\n{}",
        site.take_log()
    );
}
