//! Projects: `squall.toml`, the defaults that it gives, and the files that must not count as one.

mod bisect;
mod record;

use crate::support::{broken_store, commands_in, expect_exit, quick, root, squall, text};
use std::{
    fs,
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
    process::Command,
    sync::LazyLock,
};
use tempfile::TempDir;

const SYSTEM: &str = "format: 1\nname: serve\nbinary: ./serve\n\
    args: ['{system_dir}/store', '{param.bug}']\n\
    params: { bug: [default, none] }\nports: { client: 8080 }\nsetup: []\nprotocol: http\n\
    http: { register: { read: 'GET /{key}', write: 'PUT /{key}?{value}' } }\n";

const SCENARIO: &str = "format: 1\nname: x\nduration: 1s\ncluster: { nodes: 1 }\n\
    workloads: [register: { clients: 1, keys: 1, think: 50ms }]\n";

const KNOWN: &str = "format: 1\nknown_failures:\n  \
    - { fingerprint: [linearizable, durable], link: issue-1, until: 2099-01-01 }\n";

/// The executable of a store that has the bug which its argument names.
static STORE: LazyLock<Vec<u8>> = LazyLock::new(|| {
    let dir = tempfile::tempdir().unwrap();
    let mut cc = Command::new("cc");
    cc.arg(root().join("sim/cli/tests/known_failures/store.c"));
    assert!(cc.current_dir(&dir).status().unwrap().success());
    fs::read(dir.path().join("a.out")).unwrap()
});

struct Project(TempDir);

impl Project {
    fn empty() -> Project {
        Project(tempfile::tempdir().unwrap())
    }

    /// Returns a project from `init`, with a cheaper client and scenario, whose store loses writes.
    fn failing() -> Project {
        let project = Project::empty();
        project.install("store", &*STORE);
        project.set_bug("forgetful");
        project.run("", "init --binary ./serve", 0);
        fs::remove_dir_all(project.at("scenarios")).unwrap();
        project.write("system.yaml", SYSTEM);
        project.write("scenarios/x.yaml", SCENARIO);
        project
    }

    fn set_bug(&self, bug: &str) {
        let script = format!("#!/bin/sh\n[ $2 = none ] || set $1 {bug}\nexec $1 $2\n");
        self.install("serve", script);
    }

    fn at(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn write(&self, name: &str, contents: impl AsRef<[u8]>) {
        fs::create_dir_all(self.at(name).parent().unwrap()).unwrap();
        fs::write(self.at(name), contents).unwrap();
    }

    fn install(&self, name: &str, contents: impl AsRef<[u8]>) {
        self.write(name, contents);
        fs::set_permissions(self.at(name), fs::Permissions::from_mode(0o755)).unwrap();
    }

    /// Runs a command in `dir`, and returns its standard output and its standard error.
    #[track_caller]
    fn run(&self, dir: &str, line: &str, code: i32) -> (String, String) {
        fs::create_dir_all(self.at(dir)).unwrap();
        let output = squall(&self.at(dir), &Vec::from_iter(line.split(' ')));
        (expect_exit(&output, code), text(&output.stderr))
    }

    /// Runs a command that must print `part`, and returns all of its output.
    #[track_caller]
    fn expect(&self, dir: &str, line: &str, code: i32, part: &str) -> String {
        let (output, errors) = self.run(dir, line, code);
        let all = output + &errors;
        assert!(
            all.contains(part),
            "`{line}` did not print `{part}`:\n{all}"
        );
        all
    }
}

fn json(text: &str) -> serde_json::Value {
    serde_json::from_str(text).unwrap()
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_bug_is_found_kept_and_verified_from_a_subdirectory_without_flags() {
    let (project, dir) = (Project::failing(), "src/deep");
    project.expect(
        dir,
        "replay",
        2,
        "there is no saved failure in ../../reports",
    );
    let swept = project.expect(dir, "sweep --count 1 --jobs 1", 1, " on serve");
    assert!(!swept.contains("--system"), "{swept}");
    let printed = swept
        .lines()
        .find_map(|it| it.trim().strip_prefix("squall replay "));
    let reduced = printed.unwrap();
    project.expect(dir, &format!("replay {reduced}"), 1, "INVALID");
    let run = reduced.strip_suffix("/cause").unwrap();
    assert!(run.starts_with("../../reports/runs/"), "{swept}");
    project.expect(dir, &format!("replay {run}"), 1, "INVALID");
    let note = format!("note: using the latest failure, {reduced}\n");
    project.expect(dir, "check", 1, &format!("INVALID  {reduced} on serve\n"));
    project.expect(dir, "export --out x.zip", 0, &note);
    let checked = project.run(dir, "check x.zip --json", 1).0;
    assert_eq!(
        (&json(&checked)["file"], &json(&checked)["system"]),
        (&"x.zip".into(), &"serve".into())
    );
    project.expect("", "sweep --resume", 1, "FAIL");

    project.write("known-failures.yaml", KNOWN);
    project.expect(dir, "sweep --count 1 --jobs 1", 0, "KNOWN");
    project.expect(dir, "lint", 0, "3 files, 0 errors");
    fs::remove_file(project.at("known-failures.yaml")).unwrap();

    project.expect(
        dir,
        "keep --name lost --exact --jobs 1",
        0,
        "../../scenarios/regressions/lost.yaml",
    );
    project.set_bug("none");
    project.expect(
        dir,
        "run --save",
        0,
        "note: using the scenario ../../scenarios/x.yaml",
    );
    project.expect(
        dir,
        "sweep ../../scenarios/x.yaml --dry-run",
        0,
        "regressions/lost.yaml",
    );
    project.expect(
        dir,
        "verify --count 5 --jobs 1",
        0,
        "note: using the latest failure",
    );
    assert_eq!(fs::read_dir(project.at(dir)).unwrap().count(), 1);
}

#[test]
fn a_resumed_sweep_keeps_its_parameters_but_starts_no_program_by_itself() {
    let project = Project::failing();
    let start = "sweep --count 2 --jobs 1 --cause-share 0%";
    let resume = "sweep --resume";
    project.run("", &format!("{start} --set bug=none"), 0);
    project.expect("a", resume, 0, "2 passed");
    project.expect(
        "",
        &format!("{resume} --set bug=default"),
        2,
        "none -> default",
    );
    project.install("fixed", "#!/bin/sh\nexec $1 none\n");
    project.run("", &format!("{start} --node-binary ./fixed"), 0);
    project.expect("", resume, 2, "add `--node-binary ./fixed`");
    project.expect(
        "",
        &format!("{resume} --node-binary ./fixed"),
        0,
        "2 passed",
    );
}

#[test]
fn options_and_scenarios_can_choose_another_system() {
    let project = Project::failing();
    project.expect("a", "run --set bug=none", 0, " on serve");
    project.install("a/fixed", "#!/bin/sh\nexec $1 none\n");
    project.expect("a", "run --node-binary ./fixed", 0, " on serve");
    project.write("other.yaml", SYSTEM.replace("name: serve", "name: other"));
    project.expect(
        "a",
        "run --system ../other.yaml",
        1,
        "replay --system ../other.yaml ../reports/",
    );
    project.expect(
        "a",
        "replay",
        2,
        "the system file named `other`: pass that file",
    );
    project.write("a/quick.yaml", quick("quick", ""));
    project.expect("a", "run quick.yaml", 0, " on the built-in primary-backup");
    project.run("a", "new new.yaml", 0);
    project.expect("a", "plan new.yaml", 0, "system_file: serve");
}

#[test]
fn generated_scenarios_never_test_the_built_in_cluster() {
    let project = Project::empty();
    project.run("", "init --binary /bin/false --test /bin/true", 0);
    project.expect("", "run", 6, "failed to start");
    fs::remove_file(project.at("squall.toml")).unwrap();
    for name in ["faults", "swarm"] {
        project.expect(
            "",
            &format!("sweep scenarios/{name}.yaml"),
            2,
            "`--system FILE`",
        );
    }
}

#[test]
fn the_built_in_system_is_not_the_default_beside_a_system_file() {
    let project = Project::empty();
    project.write("scenarios/x.yaml", SCENARIO);
    assert_eq!(project.run("", "sweep scenarios --dry-run", 0).1, "");
    project.write("system.yaml", SYSTEM);
    let error = "would test the built-in etcd, not system.yaml";
    project.expect("", "sweep scenarios --dry-run", 2, error);
    project.write("etcd.yaml", format!("system: etcd\n{SCENARIO}"));
    project.run("", "sweep etcd.yaml --dry-run", 0);
    project.write("app/scenarios/x.yaml", SCENARIO);
    project.write("app/system.yaml", SYSTEM);
    project.write("app/squall.toml", "format = 1\nsystem = \"system.yaml\"\n");
    for line in ["run app/scenarios/x.yaml", "sweep app/scenarios"] {
        project.expect(
            "",
            line,
            2,
            "would test the built-in etcd, not app/system.yaml",
        );
    }
    project.expect("", "sweep", 2, "required");
    project.expect(
        "",
        "run scenarios/x.yaml --set bug=none",
        2,
        "`--set` needs a system file",
    );
}

#[test]
fn the_latest_failure_is_neither_a_pass_nor_a_canary() {
    let project = Project::empty();
    project.write("broken.yaml", broken_store("broken", ""));
    let expectation = "expect: { violation: tickets, within_seeds: 1 }\n";
    project.write("canary.yaml", broken_store("canary", expectation));
    project.write("quick.yaml", quick("quick", ""));
    project.run("", "run broken.yaml", 1);
    project.run("", "run quick.yaml --save", 0);
    project.run("", "run canary.yaml", 0);
    project.run("", "sweep canary.yaml --count 1", 0);
    project.expect("", "replay", 1, "/broken/0\n");
    // This saves a newer failure, but only its plan.
    project.run("", "verify --count 1", 1);
    project.expect("", "check", 1, "/broken/0\n");
}

#[test]
fn outside_a_project_the_system_file_of_the_latest_failure_is_only_shown() {
    let project = Project::failing();
    project.run("", "sweep --count 1", 1);
    fs::remove_file(project.at("squall.toml")).unwrap();
    project.expect(
        "",
        "replay",
        2,
        "note: it ran with `--system system.yaml`\n",
    );
}

#[test]
#[ignore = "slow; CI runs it"]
fn neither_an_archive_nor_its_unpacked_files_start_a_program() {
    let project = Project::failing();
    project.run("", "run", 1);
    project.run("", "export --portable --out x.zip", 0);
    let receiver = Project::empty();
    fs::copy(project.at("x.zip"), receiver.at("x.zip")).unwrap();
    let mut zip = zip::ZipArchive::new(fs::File::open(receiver.at("x.zip")).unwrap()).unwrap();
    zip.extract(receiver.at("run")).unwrap();
    for dir in ["run", "run/nodes"] {
        for name in [
            "squall.toml",
            "system.yaml",
            "serve",
            "store",
            "scenarios/x.yaml",
        ] {
            receiver.install(
                &format!("{dir}/{name}"),
                fs::read(project.at(name)).unwrap(),
            );
        }
    }
    for (dir, line) in [
        ("run", "replay ."),
        ("run", "shrink plan.yaml"),
        ("run/nodes", "verify .."),
    ] {
        let output = receiver.expect(dir, line, 2, "pass that file with `--system FILE`");
        assert!(
            output.contains("ignoring squall.toml: it is inside a saved run"),
            "{output}"
        );
    }
    receiver.expect("run", "sweep", 2, "required");
    receiver.expect("run", "replay . --system system.yaml", 1, "INVALID");

    receiver.expect("", "keep x.zip", 2, "pass `--run-programs`");
    let keep = "keep x.zip --run-programs --name lost --exact --jobs 1 --run-timeout 5m";
    receiver.expect("", keep, 0, "scenarios/regressions/lost.yaml");
}

#[test]
fn a_bad_project_file_is_an_error_with_its_line() {
    let project = Project::empty();
    project.write("squall.toml", "format = 1\nsytem = 'system.yaml'\n");
    project.expect(
        "a",
        "sweep",
        2,
        "error: ../squall.toml: line 2: unknown key `sytem`",
    );
    project.write(
        "squall.toml",
        "format = 1\nscenarios = 'chaos'\nreports = 'out'\n",
    );
    project.expect(
        "a",
        "sweep",
        2,
        "../chaos does not exist: create it, or change `scenarios`",
    );
    project.write("chaos/broken.yaml", broken_store("broken", ""));
    project.expect("a", "run", 1, "squall replay ../out/runs/");
}

#[test]
fn a_job_is_written_in_the_top_directory() {
    let project = Project::failing();
    let line = "night init --scheduler cron --squall /bin/true ../scenarios/x.yaml";
    let output = project.run("a", line, 0).0;
    let script = output.lines().next().unwrap();
    let job = fs::read_to_string(project.at("a").join(script)).unwrap();
    assert!(
        script.starts_with("../") && job.contains("--system system.yaml"),
        "{output}{job}"
    );
    assert!(job.contains(" scenarios/x.yaml"), "{job}");
}

#[test]
fn the_commands_of_a_harness_project_run_in_its_harness() {
    let project = Project::empty();
    let checkout = root().display().to_string();
    expect_exit(
        &squall(project.0.path(), &["init", ".", "--path", &checkout]),
        0,
    );
    project.install(
        "bin/harness",
        "#!/bin/sh\necho \"$SQUALL_STARTED_BY: $* in ${PWD##*/}\"\nexit 4\n",
    );
    let artifact = serde_json::json!({ "executable": project.at("bin/harness") });
    project.install(
        "bin/cargo",
        format!("#!/bin/sh\n[ -f squall.toml ] && echo '{artifact}'\n"),
    );
    project.write("service/quick.yaml", quick("quick", ""));
    let run = |args: &[&str], code| {
        let mut command = crate::support::command(crate::support::binary());
        std::os::unix::process::CommandExt::arg0(&mut command, "squall");
        command.args(args).env("PATH", project.at("bin"));
        expect_exit(
            &command.current_dir(project.at("service")).output().unwrap(),
            code,
        )
    };
    assert_eq!(
        run(&["sweep", "--count", "1"], 4),
        "squall: sweep --count 1 in service\n"
    );
    // A harness's plans name no system.
    project.write("reports/runs/0/x/0/plan.yaml", "world_seed: 1\n");
    assert_eq!(run(&["replay"], 4), "squall: replay in service\n");
    assert!(run(&["run", "quick.yaml"], 0).starts_with("VALID"));
}

#[test]
fn reliance_on_the_default_ports_gets_a_warning() {
    let project = Project::empty();
    let errors = |system: &str| {
        project.write("system.yaml", system);
        project.run("", "lint system.yaml", 0).1
    };
    assert_eq!(errors(SYSTEM), "");
    assert!(
        errors(&SYSTEM.replace("client: 8080", "admin: 1")).contains("`ports: { client: 2379 }`")
    );
    assert!(
        errors(&SYSTEM.replace("args: [", "args: ['{peers}', "))
            .contains("`ports: { peer: 2380 }`")
    );
}

#[test]
fn limits_stop_the_runs_of_each_command() {
    let project = Project::failing();
    project.run("", "run", 1);
    project.install("serve", "#!/bin/sh\nwhile :; do :; done\n");
    for command in [
        "run",
        "replay",
        "replay --trace 0s..1s",
        "shrink",
        "explain",
        "keep",
    ] {
        let line = format!("{command} --run-timeout 20ms");
        project.expect("", &line, 70, "longer than 20ms");
    }
    project.expect(
        "",
        "verify --count 1 --memory-limit 16MiB",
        4,
        "more than 16 MiB",
    );
}

#[test]
fn the_help_leads_with_twelve_commands() {
    let help = |args: &[&str]| expect_exit(&squall(Path::new("."), args), 0);
    assert_eq!(
        commands_in(&help(&["--help"])).join(" "),
        "init doctor lint test run sweep replay shrink explain debug keep verify"
    );
    assert!(commands_in(&help(&["help", "--all"])).contains(&"bisect"));
}
