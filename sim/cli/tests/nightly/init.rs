//! Tests of the defaults and errors of `squall night init`. They also check that the nightly
//! workflow committed in this repository is up to date.

use super::{
    gitlab::{self, Trigger},
    site::{Program, Site},
};
use crate::support::{expect_exit, files_below, quick, squall, text};
use std::{fs, path::Path};

fn site(program: Program) -> Site {
    let site = Site::new(program);
    site.write("scenarios/quick.yaml", &quick("quick", ""));
    site
}

fn init(site: &Site, args: &str) -> std::process::Output {
    site.squall(
        &["night", "init"]
            .into_iter()
            .chain(args.split(' '))
            .collect::<Vec<_>>(),
    )
}

#[test]
#[ignore = "slow; CI runs it"]
fn the_committed_workflow_is_up_to_date() {
    let (root, out) = (
        Path::new(env!("CARGO_MANIFEST_DIR")).join("../.."),
        tempfile::tempdir().unwrap(),
    );
    expect_exit(
        &squall(
            &root,
            &[
                "night",
                "init",
                "--scheduler",
                "github",
                "--out",
                out.path().to_str().unwrap(),
            ],
        ),
        0,
    );
    let read =
        |dir: &Path| fs::read_to_string(dir.join(".github/workflows/squall-night.yml")).unwrap();
    assert_eq!(
        read(&root),
        read(out.path()),
        "run `squall night init --scheduler github --force`"
    );
}

#[test]
fn a_hosted_job_states_its_cost_and_pins_its_runner() {
    let site = site(Program::Installed);
    for (args, minutes) in [("gitlab --tasks 3 --budget 10m", 30), ("github", 8 * 300)] {
        let args = format!("--squall ./squall --scheduler {args}");
        let shown = expect_exit(&init(&site, &args), 0);
        assert!(shown.contains(&format!(" {minutes} runner-min")), "{shown}");
    }
    let workflow = site.read(".github/workflows/squall-night.yml");
    assert!(workflow.contains("runs-on: ubuntu-24.04") && !workflow.contains("-latest"));
}

#[test]
fn every_job_has_a_budget() {
    for scheduler in ["cron", "slurm", "github", "gitlab", "kubernetes --image x"] {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("quick.yaml"), quick("quick", "")).unwrap();
        let line = format!("night init quick.yaml --squall ./squall --scheduler {scheduler}");
        expect_exit(&squall(dir.path(), &Vec::from_iter(line.split(' '))), 0);
        let files = files_below(dir.path());
        let job = String::from_iter(files.iter().map(|it| fs::read_to_string(it).unwrap()));
        assert!(job.contains(" --budget "), "{job}");
    }
}

#[test]
fn an_installed_binary_is_installed_from_its_own_origin() {
    let site = site(Program::Installed);
    let output = init(&site, "--scheduler github");
    let (url, commit) = (env!("SQUALL_ORIGIN_URL"), env!("SQUALL_COMMIT"));
    if url.is_empty() {
        expect_exit(&output, 2);
        return assert!(text(&output.stderr).contains("pass --git URL"));
    }
    expect_exit(&output, 0);
    let workflow = site.read(".github/workflows/squall-night.yml");
    assert!(
        workflow.contains(url)
            && workflow.contains(&format!("--rev {commit} squall"))
            && !workflow.contains("cargo build"),
        "{workflow}"
    );
    assert_eq!(
        text(&output.stderr).contains("exists only on this machine"),
        url.starts_with("file://")
    );
    expect_exit(
        &init(
            &site,
            "--scheduler github --force --git https://user:secret@example.org/squall",
        ),
        0,
    );
    assert!(
        site.read(".github/workflows/squall-night.yml")
            .contains("--git https://example.org/squall ")
    );
}

#[test]
fn a_job_unpacks_a_release_that_has_the_stated_hash() {
    let site = site(Program::Installed);
    fs::remove_file(site.path("home/.cargo/bin/cargo")).unwrap();
    let shell = |script| {
        site.command("sh", &site.project)
            .args(["-ec", script])
            .output()
            .unwrap()
    };
    let pack = "install -D ~/built s-1/bin/squall; tar -czf s.tar.gz s-1; sha256sum s.tar.gz";
    let hash = expect_exit(&shell(pack), 0);
    for (hash, code) in [(&*"0".repeat(64), 1), (&hash[..64], 0)] {
        let args = format!("--scheduler cron --force --count 1 --release s.tar.gz#sha256={hash}");
        expect_exit(&init(&site, &args), 0);
        expect_exit(&shell("./squall-night.sh"), code);
        assert_eq!(site.project.join("reports/junit.xml").exists(), code == 0);
    }
}

#[test]
fn gitlab_jobs_ignore_pushes_and_stay_within_its_limits() {
    let site = site(Program::Checkout);
    expect_exit(&init(&site, "--scheduler gitlab --tasks 200"), 0);
    assert!(gitlab::pipeline(&site, 1, Trigger::Push).is_none());
    let jobs = gitlab::jobs(&site);
    assert_eq!(jobs[1].1["parallel"], 200);
    assert!(
        jobs[2].1["needs"].is_null(),
        "`needs` is limited to 50 jobs"
    );
}

#[test]
fn each_gitlab_trigger_starts_only_its_own_jobs() {
    let site = site(Program::Checkout);
    for mode in ["night", "soak", "pr"] {
        let args = format!("--scheduler gitlab --mode {mode}");
        expect_exit(&init(&site, &args), 0);
    }
    for (trigger, mode) in [
        (gitlab::NIGHTLY, "night"),
        (Trigger::Schedule("squall-soak"), "soak"),
    ] {
        let expected = ["-build", "", "-merge"].map(|step| format!("squall-{mode}{step}"));
        assert_eq!(started(&site, trigger), expected);
    }
    let expected = ["-start", "-build", "", "-merge"].map(|step| format!("squall-pr{step}"));
    assert_eq!(started(&site, Trigger::Branch), expected);
    for trigger in [
        Trigger::Push,
        Trigger::MergeRequest,
        Trigger::Schedule("Update dependencies"),
    ] {
        assert!(started(&site, trigger).is_empty());
    }
}

fn started(site: &Site, trigger: Trigger) -> Vec<String> {
    let jobs = gitlab::started(site, trigger).into_iter();
    jobs.map(|(name, _)| name).collect()
}

#[test]
fn a_change_has_one_gitlab_pipeline_with_the_projects_jobs_and_squalls() {
    let site = site(Program::Checkout);
    let describe = |keys: &str| {
        let include = "include: [{ local: squall-*.gitlab-ci.yml }]";
        site.write(
            ".gitlab-ci.yml",
            &format!("{include}\nunit:\n  script: [make]\n  {keys}\n"),
        );
    };
    for (keys, may_skip) in [("only: [tags]", true), ("", false)] {
        describe(keys);
        let output = init(&site, "--scheduler gitlab --mode pr --force");
        expect_exit(&output, 0);
        assert_eq!(text(&output.stderr).contains("`only`"), may_skip);
    }
    let all = ["unit", "squall-pr-build", "squall-pr", "squall-pr-merge"];
    assert_eq!(started(&site, Trigger::Branch), all);
    assert!(started(&site, Trigger::MergeRequest).is_empty());
    // The same file follows the project to the other kind of pipeline.
    describe(r#"rules: [{ if: '$CI_PIPELINE_SOURCE == "merge_request_event"' }]"#);
    assert_eq!(started(&site, Trigger::MergeRequest), all);
    assert!(started(&site, Trigger::Branch).is_empty());
}

#[test]
fn a_weekly_script_does_not_share_its_reports_with_the_nightly_one() {
    let site = site(Program::Installed);
    expect_exit(&init(&site, "--scheduler cron --mode soak --count 1"), 0);
    let mut script = site.command("bash", &site.project);
    let exit = site.execute("soak", script.arg("squall-soak.sh"));
    assert_eq!(exit, 0, "{}", site.take_log());
    assert_eq!(site.read("nights.jsonl").lines().count(), 1);
    for name in ["latest", "junit.xml"] {
        assert!(site.project.join("reports/soak").join(name).exists());
        assert!(!site.project.join("reports").join(name).exists());
    }
}

#[test]
fn a_job_that_could_not_run_is_not_written() {
    let site = site(Program::Checkout);
    site.write("twins/a.yaml", &quick("twin", ""));
    site.write("twins/b.yaml", &quick("twin", ""));
    site.write("invalid.yaml", "format: 1\n");
    for (args, code, expected) in [
        ("--scheduler cron --release a.deb", 2, ".whl or .tar.gz"),
        ("--scheduler cron --release a.whl", 2, "does not exist"),
        (
            "--scheduler cron --release a.whl --rev 1",
            2,
            "Pass only one",
        ),
        (
            "--scheduler cron --release a.whl#sha256=1",
            2,
            "64 hexadecimal",
        ),
        (
            "--scheduler cron --release http://a.invalid/a.whl",
            2,
            "must use https",
        ),
        (
            "--scheduler cron --release https://a:b@a.invalid/a.whl",
            2,
            "credentials",
        ),
        ("--scheduler cron twins", 2, "are both named `twin`"),
        ("--scheduler cron invalid.yaml", 65, "no job was written"),
        ("--scheduler cron nowhere", 2, "nowhere does not exist"),
        ("--scheduler cron --tasks 3", 2, "remove --tasks"),
        (
            "--scheduler cron --out /elsewhere",
            2,
            "below this directory",
        ),
        ("--scheduler cron --image rust", 2, "--image applies only"),
        (
            "--scheduler cron --squall x --git y",
            2,
            "--git and --rev install Squall",
        ),
        ("--scheduler gitlab --tasks 201", 2, "at most 200"),
        ("--scheduler gitlab --mode pr --tasks 50", 2, "at most 49"),
        ("--scheduler github --budget 6h", 2, "at most 315m"),
        ("--scheduler github ${{x}}", 2, "job files cannot hold"),
    ] {
        let output = init(&site, args);
        expect_exit(&output, code);
        assert!(
            text(&output.stderr).contains(expected),
            "{args}: {}",
            text(&output.stderr)
        );
    }
    assert!(!site.project.join("squall-night.sh").exists());
    site.write("squall-night.sh", "edited");
    expect_exit(&init(&site, "--scheduler cron"), 2);
    assert_eq!(site.read("squall-night.sh"), "edited");
}

#[test]
fn the_printed_crontab_line_runs_a_script_in_a_subdirectory() {
    let site = site(Program::Installed);
    let printed = expect_exit(
        &site.squall(&[
            "night",
            "init",
            "--scheduler",
            "cron",
            "--count",
            "1",
            "--out",
            "ci/100% jobs",
        ]),
        0,
    );
    let command = printed
        .lines()
        .last()
        .unwrap()
        .splitn(6, ' ')
        .last()
        .unwrap();
    assert!(
        !command.replace("\\%", "").contains('%'),
        "cron would cut {command}"
    );
    let exit = site.execute(
        "cron",
        site.command("sh", &site.path("home"))
            .args(["-c", &command.replace("\\%", "%")]),
    );
    assert!(
        exit == 0 && site.project.join("nights.html").exists(),
        "{}",
        site.take_log()
    );
}
