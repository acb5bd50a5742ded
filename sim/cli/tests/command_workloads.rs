//! Tests of a system file's `commands` and `templates`.

mod failed_tests;

use crate::support::{expect_exit, files_below, squall, text};
use std::{fs, os::unix::fs::PermissionsExt, process::Command};
use tempfile::TempDir;

const INVALID: i32 = 1;
const UNKNOWN: i32 = 4;
const MALFORMED: i32 = 65;

/// A shell command that prints the server's count of requests.
const COUNT: &str = "{system_dir}/service {first.ip}";
const KILL: &str = "faults: [{ at: 1s, kill: { target: n1, restart_after: 1s } }]";
const RUN: &str = "run s.yaml";

struct Project(TempDir);

impl Project {
    fn new(scenario: &str) -> Project {
        let project = Project(tempfile::tempdir().unwrap());
        project.compile(include_str!("command_workloads/service.c"));
        project.scenario(scenario);
        project
    }

    fn compile(&self, source: &str) {
        self.write("service.c", source, 0o644);
        let mut cc = Command::new("cc");
        assert!(
            cc.args(["-o", "service", "service.c"])
                .current_dir(&self.0)
                .status()
                .unwrap()
                .success()
        );
    }

    fn write(&self, file: &str, text: &str, mode: u32) {
        let path = self.0.path().join(file);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&path, text).unwrap();
        fs::set_permissions(path, fs::Permissions::from_mode(mode)).unwrap();
    }

    fn scenario(&self, keys: &str) {
        let load = if keys.contains("workloads") {
            ""
        } else {
            "workloads: [commands: { think: 400ms }]"
        };
        let start = "format: 1\nname: s\nduration: 3s\ncluster: { nodes: 1 }";
        self.write("s.yaml", &format!("{start}\n{load}\n{keys}\n"), 0o644);
    }

    fn system(&self, keys: &str) {
        let start = "format: 1\nname: r\nbinary: ./service\nports: { client: 80 }";
        self.write("system.yaml", &format!("{start}\n{keys}\n"), 0o644);
    }

    /// Defines the commands `a`, `b` and so on, each with its further keys and its script.
    fn commands(&self, all: &[(&str, &str)]) {
        let line = |(name, (keys, script)): (char, &(&str, &str))| {
            format!("  {name}: {{ run: [sh, -ec, '{script}'], {keys} }}\n")
        };
        self.system(&format!(
            "commands:\n{}",
            String::from_iter(('a'..).zip(all).map(line))
        ));
    }

    fn template(&self, path: &str, script: &str) {
        self.write(
            &format!("v1/{path}"),
            &format!("#!/bin/sh\nset -e\n{script}\n"),
            0o755,
        );
    }

    #[track_caller]
    fn expect(&self, line: &str, code: i32, parts: &[&str]) -> String {
        let args = Vec::from_iter(line.split(' ').chain(["--system=system.yaml"]));
        let output = squall(self.0.path(), &args);
        let all = expect_exit(&output, code) + &text(&output.stderr);
        for part in parts {
            assert!(all.contains(part), "`{line}` lacks `{part}`:\n{all}");
        }
        all
    }
}

#[test]
fn a_final_command_reads_the_files_of_earlier_ones() {
    let project = Project::new(KILL);
    project.commands(&[
        ("phase: before", &format!("sleep 1.5; {COUNT} > counts")),
        ("", &format!("{COUNT} >> counts")),
        ("phase: after", "! sort counts | uniq -d | grep -x 1"),
    ]);
    project.expect(
        RUN,
        INVALID,
        &["c exited with code 1: 1", "after a refused connection"],
    );
}

#[test]
#[ignore = "slow; CI runs it"]
fn only_evidence_of_an_outage_excuses_a_failure() {
    let project = Project::new("");
    let pause = "faults: [{ at: 1s, pause: { target: n1, for: 1s } }]";
    let swallows = format!("{COUNT} || (echo --- FAIL: A; echo a.go:1: EOF)");
    let in_fault =
        |script: &str| format!("if [ $(date +%S) = 01 ]; then {script}; else {COUNT}; fi");
    for (faults, keys, script, code, part) in [
        (KILL, "", COUNT, 0, "a refused connection"),
        (pause, "", COUNT, 0, "an unanswered request"),
        (pause, "timeout: 100ms", COUNT, 0, "reached its `timeout`"),
        (KILL, "strict: true", COUNT, INVALID, "it is `strict`"),
        (
            KILL,
            "",
            &in_fault("echo LOADING; false"),
            INVALID,
            "code 1: LOADING",
        ),
        (
            KILL,
            "outages: [LOAD]",
            &in_fault("echo LOADING; false"),
            0,
            "accepted",
        ),
        (KILL, "", &in_fault("exit 75"), 0, "accepted"),
        ("", "", &in_fault("exit 75"), INVALID, "code 75"),
        (
            "",
            "",
            &format!("{COUNT}; echo 1 failed in 1s"),
            INVALID,
            "but reported a failed test",
        ),
        (KILL, "", &swallows, 0, "accepted"),
        (KILL, "strict: true", &swallows, 0, "VALID"),
        (
            KILL,
            "",
            "[ $(date +%S) = 00 ] || exit 75",
            INVALID,
            "was not served",
        ),
        ("", "timeout: 1s", "sleep 9", INVALID, "raise its `timeout`"),
        ("", "", "echo 2 skipped in 0.1s", UNKNOWN, "ran no tests"),
        (
            "",
            "",
            "{system_dir}/service 127.0.0.1 || true",
            UNKNOWN,
            "never reached",
        ),
        ("", "", "echo no token", UNKNOWN, "never tried to reach"),
        ("", "", "absent", UNKNOWN, "code 127"),
        (
            KILL,
            "phase: singleton",
            "sleep 2; exit 75",
            UNKNOWN,
            "never exited with 0",
        ),
        (
            KILL,
            "phase: before",
            "true",
            UNKNOWN,
            "no operation succeeded",
        ),
        (
            "workloads: []",
            "phase: before",
            "true",
            UNKNOWN,
            "no workload",
        ),
        ("workloads: []", "phase: after", COUNT, 0, "VALID"),
        (KILL, "phase: after", COUNT, 0, "VALID"),
        (
            "checkers: [liveness]",
            "phase: after",
            "false",
            UNKNOWN,
            "no-panic",
        ),
    ] {
        project.scenario(faults);
        project.commands(&[(keys, script)]);
        project.expect(RUN, code, &[part]);
    }
    // The outage of one command does not excuse another one.
    project.scenario(KILL);
    project.commands(&[
        ("phase: anytime", COUNT),
        ("phase: singleton", "sleep 2; false"),
    ]);
    project.expect(RUN, INVALID, &["command: b exited"]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn the_work_of_one_command_does_not_hide_an_idle_one() {
    let project = Project::new("");
    project.write("sdk.sh", include_str!("assertions/sdk.sh"), 0o644);
    let asserts = ". {system_dir}/sdk.sh; always true a";
    let declares = ". {system_dir}/sdk.sh; assertion always false false a";
    let idle = "`b` never tried to reach";
    for (first, keys, second, code, part) in [
        (COUNT, "", "echo no token", UNKNOWN, idle),
        (COUNT, "", "test -e token || exit 0", UNKNOWN, idle),
        (asserts, "", "echo no token", UNKNOWN, idle),
        (COUNT, "", declares, UNKNOWN, idle),
        (COUNT, "", asserts, 0, "VALID"),
        (COUNT, "phase: anytime", "echo no token", UNKNOWN, idle),
        (COUNT, "phase: after", "test ! -e .config", UNKNOWN, idle),
        (COUNT, "phase: after", "test ! -e errors", 0, "VALID"),
    ] {
        project.commands(&[("", first), (keys, second)]);
        project.expect(RUN, code, &[part]);
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_go_test_passes_only_if_it_runs() {
    let project = Project::new("workloads: []");
    project.write(
        "a_test.go",
        include_str!("command_workloads/a_test.go"),
        0o644,
    );
    let mut go = Command::new("go");
    go.args(["test", "-c", "-o", "suite", "a_test.go"])
        .current_dir(&project.0);
    assert!(go.status().unwrap().success());
    for (run, code, part) in [
        ("./suite, -test.run=Count", 0, "VALID"),
        (
            "./suite, -test.run=Count, -test.count=2",
            INVALID,
            "got 2, want 1",
        ),
        ("./suite, -test.run=Skip", UNKNOWN, "ran no tests"),
        (
            "sh, -c, '{system_dir}/suite -test.run=Skip'",
            UNKNOWN,
            "`-test.v`",
        ),
        ("./suite, -test.run=Local", UNKNOWN, "never tried to reach"),
    ] {
        project.system(&format!(
            "commands: {{ a: {{ phase: after, run: [{run}], env: {{ HOST: '{{first.ip}}' }} }} }}"
        ));
        project.expect(RUN, code, &[part]);
    }
    for (command, code, part) in [
        (&["./suite", "-test.run=Skip"][..], UNKNOWN, "ran no tests"),
        (
            &["sh", "-c", "./suite -test.run=Skip"],
            UNKNOWN,
            "`-test.v`",
        ),
        (
            &["sh", "-c", "./suite -test.v -test.run=Skip >/dev/null"],
            UNKNOWN,
            "`-test.v`",
        ),
        (
            &["sh", "-c", "./suite -test.v -test.run=Skip"],
            UNKNOWN,
            "ran no tests",
        ),
        (&["sh", "-c", "./suite -test.v -test.run=Local"], 0, "PASS"),
        (
            &["sh", "-c", "./suite -test.v -test.run=Count | cat"],
            INVALID,
            "but reported a failed test",
        ),
    ] {
        let args = [&["test", "--count=8", "--budget=1h", "--"], command].concat();
        let report = expect_exit(&squall(project.0.path(), &args), code);
        assert!(report.contains(part), "{report}");
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn commands_run_with_built_in_workloads() {
    let project = Project::new("");
    project.compile(include_str!("empty_runs/register.c"));
    project.system(
        "protocol: http\nhttp: { register: { read: 'GET /{key}', write: { method: PUT, \
         path: '/{key}={value}', body: '' } } }\n\
         commands: { a: { run: [bash, -c, 'echo >/dev/udp/{first.ip}/9; touch done'] }, b: { phase: after, run: [cat, done] } }",
    );
    let register = "register: { clients: 1, keys: 1, think: 200ms }";
    project.scenario(&format!(
        "workloads: [commands: {{ think: 1s }}, {register}]"
    ));
    project.expect(
        "run s.yaml --json",
        0,
        &["\"linearizable\":\"valid\"", "run a", "run b"],
    );
    project.scenario(&format!("workloads: [{register}]"));
    project.expect(RUN, MALFORMED, &["add `commands: {}`"]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_failed_command_is_swept_replayed_and_shrunk() {
    let project = Project::new(KILL);
    // A strict command needs no experiments, which would multiply the cost of shrinking.
    let script = format!("n=$({COUNT}) || exit 0; mkdir $n 2>&1");
    project.commands(&[("strict: true", &script)]);
    project.expect(
        "sweep s.yaml --count 3 --recheck 100%",
        INVALID,
        &["no-panic/failed-command/a"],
    );
    let files = files_below(&project.0.path().join("reports"));
    let file = |name| files.iter().find(|it| it.ends_with(name)).unwrap();
    assert!(
        fs::read_to_string(file("c3.log"))
            .unwrap()
            .contains("File exists")
    );
    let run = file("plan.yaml").parent().unwrap().display();
    project.expect(&format!("replay {run}"), INVALID, &["File exists"]);
    project.expect(&format!("shrink {run}"), 0, &["1 fault"]);
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_templates_follow_their_schedules() {
    let project = Project::new("");
    project.system(&format!(
        "templates: v1\ntemplate_options: {{ env: {{ COUNT: '{COUNT}' }} }}"
    ));
    for (path, script) in [
        ("a/first_x", "mkdir first drivers"),
        ("a/first_y", "mkdir first drivers"),
        (
            "a/parallel_driver_p",
            "$COUNT; mkdir drivers/$SQUALL_EXECUTION; sleep 0.3; rmdir drivers/$SQUALL_EXECUTION",
        ),
        (
            "a/serial_driver_s",
            "rmdir drivers; sleep 0.3; mkdir drivers",
        ),
        (
            "a/singleton_driver_s",
            "$COUNT; rmdir drivers; sleep 5; mkdir drivers once",
        ),
        (
            "a/anytime_a",
            "/opt/antithesis/test/v1/a/helper_check first",
        ),
        ("a/helper_check", "test -d \"$1\""),
        ("a/finally_f", "rmdir drivers"),
        (
            "b/parallel_driver_endless",
            "$COUNT; test ! -e first; sleep 4; mkdir late; sleep 9999",
        ),
        ("b/eventually_e", "sleep 9; test ! -e late"),
    ] {
        project.template(path, script);
    }
    project.expect(
        "sweep s.yaml --seeds 0..16",
        UNKNOWN,
        &["`b/parallel_driver_endless` was not tested", "16 passed"],
    );
    project.scenario("workloads: [commands: { template: a, think: 0s }]\nfaults: [{ at: 100ms, kill: { target: c1 } }]");
    project.template("a/anytime_a", "sleep 1");
    for name in ["parallel_driver_p", "serial_driver_s"] {
        project.template(&format!("a/{name}"), "sleep 1");
    }
    project.expect(RUN, UNKNOWN, &["`a/finally_f` did not run"]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_command_can_stop_the_faults() {
    let project = Project::new(
        "faults: [{ at: 200ms, kill: { target: n1 } }, { at: 300ms, refuse: { target: n1, for: 2s } },\n  \
         { at: 1s, kill: { target: n1 } }, { at: 2s, kill: { target: n1 } }]",
    );
    let script =
        format!("sleep 0.5; $ANTITHESIS_STOP_FAULTS 1.2; sleep 0.7; {COUNT}; sleep 1; ! {COUNT}");
    project.commands(&[("phase: singleton, strict: true", &script)]);
    project.expect(
        RUN,
        4,
        &[
            "`kill/2` was not tested",
            "a command had stopped the faults",
        ],
    );
}

#[test]
fn swarms_spare_templates_the_harsh_faults() {
    let project = Project::new("");
    project.system("templates: v1/a");
    project.template("a/parallel_driver_p", "true");
    for (swarm, is_harsh) in [
        ("{}", false),
        ("{ chains: all }", false),
        ("{ kinds: [kill] }", true),
    ] {
        project.scenario(&format!("swarm: {swarm}"));
        let plans = String::from_iter(
            (0..6).map(|it| project.expect(&format!("plan s.yaml --seed {it}"), 0, &[])),
        );
        let has = |kind| plans.contains(&format!("id: {kind}"));
        assert_eq!(
            ["kill", "stop", "disk", "clock"].into_iter().any(has),
            is_harsh,
            "{plans}"
        );
    }
}

#[test]
fn mistakes_in_commands_and_templates_are_reported() {
    let project = Project::new("");
    project.write("plain/first_a", "", 0o644);
    project.write("misnamed/t/paralel_driver_a", "", 0o755);
    for (keys, message) in [
        ("templates: plain", "chmod +x"),
        ("templates: misnamed", "no known prefix"),
        ("templates: absent", "cannot read the templates"),
        (
            "commands: { a: { run: [ls], env: { A: '{ip}' } } }",
            "no placeholder `{ip}`",
        ),
        (
            "commands: { a: { run: [ls], strict: true, outages: [x] } }",
            "no effect",
        ),
        ("", "has no commands"),
    ] {
        project.system(keys);
        project.expect(RUN, MALFORMED, &[message]);
    }
}

#[test]
fn a_timeout_that_commands_would_ignore_is_refused() {
    let spike = |keys| format!("faults: [{{ at: 1s, load: {{ spike: {{ times: 2, {keys} }} }} }}]");
    let project = Project::new(&spike("timeout: 1ms, for: 1s"));
    project.commands(&[("", "true")]);
    project.expect("lint s.yaml", MALFORMED, &["does not apply to commands"]);
    project.scenario(&spike("for: 1s"));
    project.expect("lint s.yaml", 0, &[]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn init_writes_a_project_for_an_existing_test() {
    let project = Project::new("");
    project.write("my test.sh", "\"$1\" $HOST", 0o644);
    let init = |test| {
        squall(
            project.0.path(),
            &["init", "--binary=./service", "--port=80", "--test", test],
        )
    };
    assert!(text(&init("a | b").stderr).contains("needs a shell"));
    expect_exit(&init("HOST=localhost sh 'my test.sh' service"), 0);
    assert!(!project.0.path().join("client.py").exists());
    // A test with one request cannot read back what it has written.
    let parts = [
        "2 passed across a fault",
        "`unseen-restarts` was not tested",
    ];
    project.expect("run scenarios/faults.yaml", 4, &parts);
}

#[test]
fn a_pass_names_the_tests_that_were_always_skipped() {
    let project = Project::new("");
    let go = "echo \"--- PASS: TestA (0.00s)\"; echo \"--- SKIP: TestB (0.00s)\"; echo PASS";
    let pytest = "echo 1 passed, 1 skipped in 0.01s";
    for (report, test) in [(go, "TestB"), (pytest, "only `-v` would name")] {
        project.commands(&[("", &format!("{COUNT}; {report}"))]);
        for (args, code, skipped) in [
            (&["run", "s.yaml"][..], 0, format!("{test} in `a`")),
            (
                &["sweep", "s.yaml", "--seeds", "0..1"],
                4,
                format!("{test}` was not tested"),
            ),
        ] {
            let args = [args, &["--system", "system.yaml"]].concat();
            let output = expect_exit(&squall(project.0.path(), &args), code);
            assert!(output.contains(&skipped), "{output}");
            assert!(!output.contains("TestA"), "{output}");
        }
    }
}
