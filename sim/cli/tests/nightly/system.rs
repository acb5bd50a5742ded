//! Tests of jobs for a system file, and of jobs with known failures.

use super::{
    SCHEDULERS, github, gitlab, kubernetes, scripts,
    site::{Outcome, Program, Site},
};
use crate::{
    support::{broken_store, expect_exit, scenarios, text},
    system_files::NODE,
};
use squall_report::CommandLine;
use std::fs;

/// A scenario that always fails the `never` checker.
const RESTART: &str = "format: 1\nname: restart\ncluster: { nodes: 1 }\nduration: 1s\n\
    workloads: [register: { clients: 1, think: 200ms }]\nnever: [node-restarted]\n\
    faults: [{ at: 500ms, kill: { target: n1, restart_after: 100ms } }]\n";

/// Creates a project whose server exists only after a package and a script have installed it.
fn project() -> Site {
    let site = Site::new(Program::Installed);
    let shipped = fs::read_to_string(scenarios().join("../systems/squall-node.yaml")).unwrap();
    let keys = "binary: ./server\nfiles: { notes: { from: ../notes.txt } }\n\
        install: { packages: [libnode], run: [./build.sh] }";
    site.write(
        "my system/node.yaml",
        &shipped.replace("binary: squall-node", keys),
    );
    site.write(
        "my system/other.yaml",
        &shipped.replace("name: squall-node", "name: other"),
    );
    site.write("notes.txt", "notes\n");
    site.write(
        "my system/node.known-failures.yaml",
        "format: 1\nknown_failures: [{ fingerprint: never, link: TICKET-7, until: 2999-01-01 }]\n",
    );
    let build = format!("#!/bin/sh\nln -sf {} server\n", CommandLine::quote(&*NODE));
    site.install(
        site.project.join("my system/build.sh").to_str().unwrap(),
        &build,
    );
    site.install("home/.cargo/bin/sudo", "#!/bin/sh\nexec \"$@\"\n");
    site.install(
        "home/.cargo/bin/apt-get",
        "#!/bin/sh\necho \"apt-get $*\"\n",
    );
    site.write("scenarios/restart.yaml", RESTART);
    let plan = site.squall(&[
        "plan",
        "scenarios/restart.yaml",
        "--system",
        "my system/node.yaml",
    ]);
    let plan = expect_exit(&plan, 0).replace("name: restart", "name: saved");
    site.write("scenarios/regressions/saved.yaml", &plan);
    site.write(
        "scenarios/regressions/other.yaml",
        &plan.replace("squall-node", "other"),
    );
    site
}

fn run(site: &Site, scheduler: &str, extra: &[&str]) -> Outcome {
    site.generate_with(
        scheduler,
        &[&["--system", "my system/node.yaml"], extra].concat(),
    );
    site.commit();
    match scheduler {
        "cron" => scripts::cron(site),
        "slurm" => scripts::slurm(site),
        "github" => github::GitHub::new(site, "squall-night.yml", "merged").run(1),
        "gitlab" => gitlab::pipeline(site, 1, gitlab::NIGHTLY).unwrap(),
        _ => kubernetes::job(site, 1),
    }
}

fn check(scheduler: &str) {
    let site = project();
    let (outcome, log) = (run(&site, scheduler, &[]), site.take_log());
    assert_eq!(outcome.exit, 0, "{scheduler}: {log}");
    assert!(log.contains("0 failed, 3 known failures"), "{log}");
    let is_local = ["cron", "slurm"].contains(&scheduler);
    assert_eq!(log.contains("-- libnode"), !is_local, "{log}");
    let junit = fs::read_to_string(outcome.junit).unwrap();
    assert!(junit.contains("classname=\"saved\""), "{junit}");
    let page = fs::read_to_string(outcome.history.join("nights.html")).unwrap();
    assert!(
        page.contains("known: TICKET-7") && page.contains("--system"),
        "{page}"
    );
    assert!(!outcome.history.join("issues").exists());
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_pods_get_the_files_of_a_system_and_install_it() {
    check("kubernetes");
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_every_scheduler_runs_a_system_file() {
    for scheduler in SCHEDULERS {
        check(scheduler);
        let site = project();
        let outcome = run(&site, scheduler, &["--install", "rm 'my system/server'"]);
        assert_eq!(outcome.exit, 2, "{scheduler}: {}", site.take_log());
    }
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_a_replaced_pod_resumes_with_the_system_file() {
    let site = project();
    assert_eq!(run(&site, "kubernetes", &[]).exit, 0);
    site.take_log();
    let (exit, log) = (kubernetes::job(&site, 1).exit, site.take_log());
    assert!(exit == 0 && !log.contains("error"), "{log}");
}

#[test]
fn a_job_names_what_the_service_would_lack() {
    let site = project();
    let shipped = fs::read_to_string(scenarios().join("../systems/squall-node.yaml")).unwrap();
    site.write("bare.yaml", &shipped);
    site.write(
        "other.yaml",
        &shipped.replace("name: squall-node", "name: other"),
    );
    site.write(
        "unfit/unfit.yaml",
        &format!("{RESTART}bugs: [stale-read]\n"),
    );
    for (args, code, expected) in [
        (
            "kubernetes",
            2,
            "needs `squall-node`, which the pods would lack",
        ),
        (
            "github",
            0,
            "needs `squall-node`, which the job does not provide",
        ),
        ("cron scenarios unfit", 65, "unfit/unfit.yaml:8"),
        ("gitlab unfit/unfit.yaml", 65, "no job was written"),
        (
            "gitlab --install ${{x}}",
            2,
            "move the command into a script",
        ),
    ] {
        let line = format!("night init --squall ./squall --system bare.yaml --scheduler {args}");
        let output = site.squall(&line.split(' ').collect::<Vec<_>>());
        expect_exit(&output, code);
        assert!(
            text(&output.stderr).contains(expected),
            "{}",
            text(&output.stderr)
        );
    }
}

#[test]
fn a_compiled_server_that_git_does_not_track_needs_an_install_command() {
    let site = Site::new(Program::Installed);
    let shipped = fs::read_to_string(scenarios().join("../systems/squall-node.yaml")).unwrap();
    let system = shipped.replace("binary: squall-node", "binary: ./server");
    site.write("system.yaml", &system);
    site.write("scenarios/restart.yaml", RESTART);
    fs::copy("/bin/sh", site.project.join("server")).unwrap();
    let warns = |more: &str| {
        let line = "night init --force --squall ./squall --system system.yaml --scheduler github";
        let output = site.squall(&Vec::from_iter(
            line.split(' ').chain(more.split_whitespace()),
        ));
        expect_exit(&output, 0);
        text(&output.stderr).contains("server`, which the job does not provide")
    };
    assert!(warns(""));
    assert!(!warns("--install make"));
    site.commit();
    assert!(!warns(""));
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_cached_history_does_not_replace_committed_marks() {
    let site = Site::new(Program::Installed);
    let mark = |link: &str| {
        let mark = format!(r#""fingerprint":"tickets","link":"{link}","until":32503680000000"#);
        site.write("nights.jsonl", &format!("{{\"known\":{{{mark}}}}}\n"));
        site.commit();
    };
    site.write(
        "scenarios/red.yaml",
        &broken_store("red", "world_seed: 1\n"),
    );
    site.generate("github");
    let mut github = github::GitHub::new(&site, "squall-night.yml", "merged");
    for (night, link) in [(1, "TICKET-1"), (2, "TICKET-2")] {
        mark(link);
        let outcome = github.run(night);
        assert_eq!(outcome.exit, 0, "{}", site.take_log());
        let history = fs::read_to_string(outcome.history.join("nights.jsonl")).unwrap();
        assert_eq!(history.lines().count() as u64, night + 1, "{history}");
        assert!(history.lines().last().unwrap().contains(link), "{history}");
    }
}
