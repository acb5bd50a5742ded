//! Tests of a container's life: its configuration, start order, health, jobs, caches and stops.

use crate::support::{expect_exit, files_below, squall, test_image::TestImage, text};
use serde_json::json;
use std::{fs, os::unix::fs::PermissionsExt};
use tempfile::TempDir;

const INVALID: i32 = 1;
const UNKNOWN: i32 = 4;
const ABORTED: i32 = 6;
const MALFORMED: i32 = 65;

const PASSES: &str = "checks: { ok: { run: [sh, -c, ':'] } }";

struct Project(TempDir);

impl Project {
    fn new(system: &str) -> Project {
        let project = Project(tempfile::tempdir().unwrap());
        project.write("system.yaml", &format!("format: 1\nname: life\n{system}\n"));
        project
    }

    fn write(&self, name: &str, contents: &str) {
        let path = self.0.path().join(name);
        fs::write(&path, contents).unwrap();
        fs::set_permissions(path, fs::Permissions::from_mode(0o755)).unwrap();
    }

    fn image(self, name: &str, image: &TestImage) -> Project {
        image.write(&self.0.path().join(name), "life:1");
        self
    }

    /// Runs a scenario with these keys. Returns the command's output, and then the saved logs.
    #[track_caller]
    fn run(&self, keys: &str, flags: &[&str], code: i32) -> String {
        let reports = self.0.path().join("reports");
        _ = fs::remove_dir_all(&reports);
        fs::create_dir(&reports).unwrap();
        self.write(
            "s.yaml",
            &format!("format: 1\nname: s\nworkloads: []\nduration: 6s\n{keys}\n"),
        );
        let args = [&["run", "s.yaml", "--system=system.yaml", "--save"], flags].concat();
        let output = squall(self.0.path(), &args);
        let logs = files_below(&reports).into_iter();
        let logs = logs.filter(|it| it.extension().is_some_and(|it| it == "log"));
        let logs = String::from_iter(logs.map(|it| fs::read_to_string(it).unwrap()));
        expect_exit(&output, code) + &text(&output.stderr) + &logs
    }
}

#[track_caller]
fn assert_has(output: &str, parts: &[&str]) {
    let output = Vec::from_iter(output.split_whitespace()).join(" ");
    for part in parts {
        assert!(output.contains(part), "no `{part}` in:\n{output}");
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn sixty_four_nodes_have_names_and_aliases() {
    let project = Project::new(
        r#"binary: sleep
args: [1000]
nodes: { web: { count: 63 }, 2nd_mail.worker: { count: 1, aliases: [smtp], hostname: mx } }
setup: []
checks:
  names: { on: n12, run: [getent, ahostsv4, 2nd_mail.worker, smtp, mx] }
  own: { on: 2nd_mail.worker, run: [sh, -c, 'echo "{name} is $(uname -n)"'] }"#,
    );
    let faults = "faults: [{ at: 1s, kill: { target: 2nd_mail.worker, restart_after: 1s } }]";
    assert_has(
        &project.run(faults, &[], 0),
        &["10.0.0.64 STREAM", "n64 is mx"],
    );
}

#[test]
fn roles_start_in_order_and_a_job_runs_once() {
    let project = Project::new(
        r#"binary: sh
volumes: { /shared: { shared: notes } }
nodes:
  migrate: { count: 1, job: true, depends_on: { db: healthy }, args: [-c, 'sleep 2; echo job >> /shared/log'] }
  web: { count: 1, depends_on: { migrate: completed }, args: [-c, 'echo web >> /shared/log; sleep 999'] }
  db:
    count: 1
    args: [-c, 'sleep 4; echo db >> /shared/log; : > /tmp/up; sleep 999']
    health: { run: [test, -e, /tmp/up], interval: 3s }
checks: { log: { on: all, run: [sh, -c, 'echo order $(cat /shared/log).'] } }"#,
    );
    let output = project.run(
        "faults: [{ at: 1s, kill: { target: all, restart_after: 1s } }]",
        &[],
        0,
    );
    assert_has(&output, &["order db job web web db."]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_plan_is_rejected_if_its_nodes_have_other_roles() {
    const SWAPPED: &str = "n1 was `db` and is now `web`, n3 was `web` and is now `db`";
    let db = "db: { count: 1, args: [-c, 'test -e ran && exit 3; : > ran; sleep 999'] }";
    let (web, new) = ("web: { count: 2 }", "new: { count: 1 }");
    let project = Project::new("");
    let set_roles = |roles: &[&str]| {
        let roles = roles.join(", ");
        let keys = format!("binary: sh\nargs: [-c, sleep 999]\n{PASSES}\nnodes: {{ {roles} }}");
        project.write("system.yaml", &format!("format: 1\nname: life\n{keys}\n"));
    };
    let run = |args: &[&str], code| {
        let output = squall(
            project.0.path(),
            &[args, &["--system=system.yaml"]].concat(),
        );
        expect_exit(&output, code) + &text(&output.stderr)
    };
    set_roles(&[db, web]);
    project.run(
        "faults: [{ at: 2s, kill: { target: n1, restart_after: 1s } }]",
        &[],
        INVALID,
    );
    let saved = files_below(&project.0.path().join("reports/runs"));
    let plan = saved.iter().find(|it| it.ends_with("plan.yaml")).unwrap();
    let (dir, regression) = (plan.parent().unwrap().to_str().unwrap(), "kept.yaml");
    let section = "regression: { attempts: 2, violation: no-panic/refusal }\n";
    project.write(regression, &(fs::read_to_string(plan).unwrap() + section));

    for (roles, change) in [
        (&[web, db][..], SWAPPED),
        (&[new, db, web], "n1 was `db` and is now `new`"),
    ] {
        set_roles(roles);
        for args in [
            ["verify", dir],
            ["replay", dir],
            ["run", regression],
            ["sweep", regression],
        ] {
            assert_has(&run(&args, MALFORMED), &[change, "restore the order"]);
        }
    }

    let (source, key) = (
        fs::read_to_string(plan).unwrap(),
        "node_roles: [db, web, web]\n",
    );
    assert!(source.contains(key), "{source}");
    set_roles(&[db, web, new]);
    project.write("grown.yaml", &source.replace("nodes: 3", "nodes: 4"));
    run(&["run", "grown.yaml"], INVALID);

    // A regression of an older release has no record of the roles.
    set_roles(&[db, web]);
    project.write("old.yaml", &(source.replace(key, "") + section));
    let advice = r#"add `node_roles: ["db", "web", "web"]`"#;
    for command in [
        &["run"][..],
        &["sweep", "--cause-share=0%"],
        &["verify", "--count=1"],
    ] {
        for (file, is_warned) in [("old.yaml", true), (regression, false)] {
            let output = run(&[command, &[file]].concat(), INVALID);
            assert_eq!(output.contains(advice), is_warned, "{output}");
        }
    }

    // Older releases list the roles only in the report, in one of two forms.
    fs::write(plan, source.replace(key, "")).unwrap();
    for report in [None, Some("roles       n1 db; n2, n3 web\n")] {
        if let Some(report) = report {
            fs::write(plan.with_file_name("report.txt"), report).unwrap();
        }
        set_roles(&[web, db]);
        assert_has(&run(&["verify", dir], MALFORMED), &[SWAPPED]);
        set_roles(&[db, web]);
        run(&["run", plan.to_str().unwrap()], INVALID);
    }
}

#[test]
fn a_failed_job_or_health_check_is_named() {
    for (role, condition, parts) in [
        (
            "job: true, args: [-c, 'echo no schema; exit 3']",
            "completed",
            ["the job `db` exited with code 3", "no schema"],
        ),
        (
            "health: { run: [sh, -c, 'echo no socket; exit 1'], retries: 2 }",
            "healthy",
            ["`db` is unhealthy (`retries` is 2)", "no socket"],
        ),
        (
            "job: true",
            "completed",
            [
                "n2: the job `db` never",
                "`web` is waiting for `db` to complete",
            ],
        ),
    ] {
        let project = Project::new(&format!(
            "binary: sh\nargs: [-c, sleep 999]\n{PASSES}\nnodes:\n  \
             web: {{ count: 1, depends_on: {{ db: {condition} }} }}\n  db: {{ count: 1, {role} }}"
        ));
        assert_has(&project.run("", &[], ABORTED), &parts);
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_node_must_be_healthy_again_after_a_restart() {
    let project = Project::new(&format!(
        "binary: sh\nargs: [-c, 'test -e used && : > broken; : > used; sleep 9999']\n\
         health: {{ run: [test, '!', -e, broken] }}\nnodes: {{ db: {{ count: 1 }} }}\n{PASSES}"
    ));
    project.run("", &[], 0);
    project.run("faults: [{ at: 1s, kill: { target: db } }]", &[], INVALID);
}

#[test]
fn a_health_check_must_pass_again_after_the_faults() {
    for (recovery, code) in [(":", INVALID), ("sleep 9; rm stuck", 0)] {
        let project = Project::new(&format!(
            "binary: sh\nargs: [-c, 'sleep 3; : > stuck; {recovery}; sleep 9999']\n{PASSES}\n\
             health: {{ run: [sh, -c, 'echo checking; test ! -e stuck'], interval: 1s }}"
        ));
        let output = project.run("cluster: { nodes: 1 }", &[], code);
        let is_named =
            output.contains("its health check passed earlier, but now exited with code 1");
        assert_eq!(is_named, code == INVALID, "{output}");
    }
}

#[test]
fn a_restart_policy_decides_only_whether_a_node_restarts() {
    let listed = "expected_failures: [{ kind: exit, matches: signal 11 }]";
    for (ending, policy, keys, code, part) in [
        ("kill -SEGV $$", "always", "", INVALID, "SIGSEGV"),
        ("kill -SEGV $$", "always", listed, 0, "accepted"),
        ("exit 3", "on-failure", "", INVALID, "exited with code 3"),
        ("exit 0", "always", "", 0, "accepted"),
        ("exit 0", "on-failure", "", 0, "finished with code 0"),
        ("exit 0", "never", "", INVALID, "`job: true`"),
    ] {
        let project = Project::new(&format!(
            "binary: sh\n{PASSES}\n{keys}\nsetup: []\nnodes:\n  web: {{ count: 1, args: [-c, sleep 999] }}\n  \
             worker: {{ count: 1, clients: false, restart: {policy}, \
             args: [-c, 'test -e ran && echo restarted && sleep 999; : > ran; sleep 3; {ending}'] }}"
        ));
        let output = project.run("", &[], code);
        assert_has(&output, &[part]);
        let restarts = policy == "always" || ending == "exit 3";
        assert!(!restarts || output.contains("restarted"), "{output}");
    }
}

#[test]
#[ignore = "needs python3; CI runs it"]
fn a_restarted_node_may_die_of_an_outage_but_not_of_a_bug_in_its_handling() {
    for (handler, code) in [("raise", 0), ("{{}}[1]", INVALID)] {
        let project = Project::new(&format!(
            "binary: python3\n{PASSES}\nnodes:\n  \
             db: {{ count: 1, ports: {{ client: 80 }}, args: [-Ic, 'import socket, time; s = socket.create_server((\"\", 80)); time.sleep(999)'] }}\n  \
             worker: {{ count: 1, clients: false, restart: always, depends_on: {{ db: healthy }}, args: [-Ic, \
             \"import socket\\ntry: socket.create_connection(('db', 80), 3).recv(1)\\nexcept TimeoutError: __import__('time').sleep(999)\\nexcept OSError: {handler}\"] }}"
        ));
        let faults = "faults: [{ at: 1s, kill: { target: db, restart_after: 1s } }]";
        let output = project.run(faults, &[], code);
        assert_has(
            &output,
            &[if code == 0 {
                "exited (expected): Connection"
            } else {
                "KeyError"
            }],
        );
    }
}

/// Returns a project whose role `db` writes a file without a sync after 2 s, to a volume that `others` share.
fn shared_volume(others: &str, check: &str) -> Project {
    Project::new(&format!(
        "binary: sh\nvolumes: {{ /store: {{ shared: store }} }}\nchecks: {{ {check} }}\nnodes:\n  {others}\n  \
         owner: {{ count: 1, job: true, args: [-c, 'flock /store/lock echo prepared > /store/seed'] }}\n  \
         db: {{ count: 1, depends_on: {{ owner: completed }}, args: [-c, 'test -e ran || {{{{ : > ran; sync; sleep 2; \
         cat /store/seed > /store/data; }}}}; flock /store/lock sleep 999'] }}"
    ))
}

const LOSE_DB: &str = "faults: [{ at: 3s, disk: { lose-unsynced: { target: db } } }]";

#[test]
#[ignore = "slow; CI runs it"]
fn a_shared_volume_has_the_faults_and_the_locks_of_its_lasting_writer() {
    let backup = |keys: &str| {
        format!(
            "backup: {{ count: 1, depends_on: {{ db: started }}, args: [-c, sleep 999], {keys} }}"
        )
    };
    let reader = backup("volumes: { /store: { shared: store, read_only: true } }");
    for (others, node) in [("", "db"), (&*reader, "backup"), (&*backup(""), "backup")] {
        let check = format!(
            "kept: {{ on: {node}, run: [sh, -c, 'cat /store/seed; test -s /store/data'] }}"
        );
        let project = shared_volume(others, &check);
        let output = project.run("faults: [{ at: 3s, kill: { target: db } }]", &[], 0);
        let has_second_writer = !others.is_empty() && others != reader;
        assert_eq!(
            output.contains("one writer of a shared volume"),
            has_second_writer,
            "{output}"
        );
        assert_has(
            &project.run(LOSE_DB, &[], INVALID),
            &["failed a check: kept", "prepared"],
        );
    }
}

#[test]
fn a_server_that_restarts_on_failure_is_the_home_of_its_backups_volume() {
    let project = Project::new(
        r#"binary: sh
args: [-c, sleep 999]
checks: { kept: { on: db, run: [test, -s, /store/data] } }
nodes:
  app: { count: 1, depends_on: { db: started } }
  backup: { count: 1, clients: false, depends_on: { db: started }, volumes: { /store: { shared: store } } }
  db:
    count: 1
    clients: false
    restart: on-failure
    volumes: { /store: { shared: store } }
    args: [-c, 'test -e ran || {{ : > ran; sync; sleep 2; echo a > /store/data; }}; sleep 999']"#,
    );
    project.run("faults: [{ at: 3s, kill: { target: db } }]", &[], 0);
    assert_has(
        &project.run(LOSE_DB, &[], INVALID),
        &["failed a check: kept"],
    );
}

#[test]
fn a_role_that_may_finish_is_not_the_home_of_its_servers_volume() {
    let project = Project::new(
        r#"binary: sh
checks: { kept: { on: db, run: [test, -s, /store/data] } }
nodes:
  app: { count: 1, depends_on: { perms: started, db: started }, args: [-c, sleep 999] }
  perms: { count: 1, clients: false, restart: on-failure, args: [-c, 'chmod 777 /store'], volumes: { /store: { shared: store } } }
  db:
    volumes: { /store: { shared: store } }
    count: 1
    depends_on: { perms: started }
    args: [-c, 'test -e ran || {{ : > ran; sync; sleep 2; echo a > /store/data; }}; sleep 999']"#,
    );
    project.run("faults: [{ at: 3s, kill: { target: db } }]", &[], 0);
    assert_has(
        &project.run(LOSE_DB, &[], INVALID),
        &["failed a check: kept"],
    );
}

#[test]
fn other_nodes_change_a_volume_on_a_disk_and_restart_if_it_loses_an_open_file() {
    let script = "echo booted; mkdir -p /store/d; cd /store/d; echo abc > a; ln -sf a l; mv a b; chmod 640 b; \
                  truncate -s 2 b; sync b . ..; sleep 3; test -s /store/data && exec 3< /store/data; sleep 999";
    let others =
        format!("backup: {{ count: 1, depends_on: {{ db: started }}, args: [-c, '{script}'] }}");
    let check = "seen: { on: db, run: [sh, -c, 'cd /store/d; echo $(cat b) $(readlink l) $(stat -c %a b) $(ls).'] }";
    let project = shared_volume(&others, check);
    let output = project.run(&format!("{LOSE_DB}\nexam: []"), &[], 0);
    assert_has(
        &output,
        &["ab a 640 b l.", "one of its open files has lost power"],
    );
    assert_eq!(output.matches("booted").count(), 2, "{output}");
}

#[test]
fn another_node_does_not_make_the_changes_of_a_home_durable() {
    let read_only = "job: true, volumes: { /store: { shared: store, read_only: true } },";
    for (keys, script) in [
        (
            "",
            ": > /store/a; mv /store/a /store/b; rm /store/b; sleep 999",
        ),
        ("job: true,", ": > /store/a"),
        (read_only, "sync /store"),
    ] {
        let project = Project::new(&format!(
            "binary: sh\nvolumes: {{ /store: {{ shared: store }} }}\n\
             checks: {{ kept: {{ on: db, run: [test, -e, /store/data] }} }}\nnodes:\n  \
             db: {{ count: 1, args: [-c, 'test -e ran || {{{{ : > ran; sync; sleep 1; : > /store/data; }}}}; sleep 999'] }}\n  \
             other: {{ count: 1, clients: false, {keys} args: [-c, 'sleep 2; {script}'] }}\nsetup: []"
        ));
        let output = project.run(&format!("setup: during-faults\n{LOSE_DB}"), &[], INVALID);
        assert_has(&output, &["failed a check: kept"]);
    }
}

#[test]
fn a_pass_says_that_a_volume_of_several_equal_writers_has_no_faults() {
    let project = Project::new(&format!(
        "binary: sh\nargs: [-c, sleep 999]\nvolumes: {{ /v: {{ shared: v }} }}\nnodes: {{ web: {{ count: 2 }} }}\n{PASSES}"
    ));
    assert_has(
        &project.run("", &[], 0),
        &["unchecked disk faults reach at most one writer of a shared volume"],
    );
}

#[test]
fn on_failure_repeats_a_job_until_it_succeeds() {
    let project = Project::new(&format!(
        "binary: sh\n{PASSES}\nnodes:\n  web: {{ count: 1, args: [-c, sleep 999] }}\n  \
         job: {{ count: 1, job: true, restart: on-failure, \
         args: [-c, 'printf x >> n; test $(cat n) = xxxxxx && echo sixth'] }}"
    ));
    assert_has(&project.run("", &[], 0), &["sixth"]);
}

#[test]
fn a_cache_may_reject_its_files_but_depending_on_them_fails() {
    let system = |cache: bool, script: &str, rest: &str| {
        Project::new(&format!(
            "binary: sh\nnodes: {{ kv: {{ count: 1, cache: {cache}, \
             args: [-c, '{script}; sleep 999'] }} }}\n{rest}"
        ))
    };
    let kill = |power: bool| {
        format!(
            "faults: [{{ at: 2s, kill: {{ target: n1, power_loss: {power}, restart_after: 1s }} }}]"
        )
    };
    let refuses = "test -e torn && exit 1; : > torn";
    system(false, refuses, PASSES).run(&kill(false), &[], INVALID);
    system(true, refuses, PASSES).run(&kill(false), &[], 0);
    let needs = "setup: [{ run: [touch, key] }]\nchecks: { kept: { run: [test, -e, key] } }";
    system(true, ":", needs).run(&kill(false), &[], 0);
    system(true, ":", needs).run(&kill(true), &[], INVALID);
    system(false, ":", needs).run(&kill(true), &[], 0);
}

#[test]
fn a_stop_uses_the_signal_and_the_grace_period_of_the_container() {
    let server = "#!/bin/sh\ntrap 'sleep 1; echo closing; sleep 7; echo drained; exit' USR1\nsleep 999 & wait";
    let image = TestImage::new().file("/server", 0o755, server);
    let image = image
        .config("Cmd", json!(["/server"]))
        .config("StopSignal", json!("SIGUSR1"));
    for (keys, expected) in [
        ("", [true, true]),
        ("stop: { grace: 5s }", [true, false]),
        ("stop: { grace: 500ms }", [false, false]),
        ("stop: { signal: int }", [false, false]),
        // The wrapper forwards no signal.
        ("args: [sh, -c, '/server; exit']", [false, false]),
    ] {
        let system = format!("image: a.tar\nnodes: {{ web: {{ count: 1 }} }}\n{PASSES}\n{keys}");
        let project = Project::new(&system).image("a.tar", &image);
        let output = project.run(
            "faults: [{ at: 1s, stop: { target: n1, restart_after: 0s } }]",
            &[],
            0,
        );
        assert_eq!(
            ["closing", "drained"].map(|it| output.contains(it)),
            expected,
            "{keys}: {output}"
        );
    }
}

#[test]
fn the_health_check_of_an_image_uses_its_shell() {
    let image = TestImage::new()
        .file("/bin/other", 0o755, "#!/bin/sh\necho \"other got $*\"")
        .config("Cmd", json!(["sleep", "999"]))
        .config("Shell", json!(["/bin/other", "-x"]))
        .config("Healthcheck", json!({ "Test": ["CMD-SHELL", "probe"] }));
    let system =
        "image: ./a.tar\nnodes: { a: { count: 1 } }\nchecks: { c: { run: [sh, -c, ':'] } }";
    let output = Project::new(system).image("a.tar", &image).run("", &[], 0);
    assert_has(&output, &["other got -x probe"]);
}

#[test]
fn keys_override_the_configuration_of_an_image() {
    let show =
        "#!/bin/sh\necho \"$HOSTNAME: $* $(id -u)/$(id -G) $HOME $PWD $PATH $A.\"; sleep 999";
    let image = TestImage::new()
        .tools(&["id"])
        .file("/srv/show", 0o755, show)
        .file(
            "/etc/group",
            0o644,
            "app:x:999:\nmail:x:8:other,app\ndisk:x:6:\n",
        )
        .config("Entrypoint", json!(["./show", "entry"]))
        .config("Cmd", json!(["{cmd}"]))
        .config("Env", json!(["A=image"]))
        .config("User", json!("app"))
        .config("WorkingDir", json!("/srv/"))
        .config(
            "Healthcheck",
            json!({ "Test": ["CMD-SHELL", "echo probed ${HOSTNAME}"] }),
        );
    let project = Project::new(
        "image: ./a.tar
nodes:
  a: { count: 1 }
  b: { count: 1, args: ['{role}'], user: 'app:disk', env: { A: own, PATH: /bin }, health: none }
  c: { count: 1, binary: /srv/show, user: 77, groups: [mail], workdir: /new, hostname: sea }
commands: { client: { image: ./a.tar, phase: after, run: [./check] } }
checks: { script: { on: a, run: [./check] } }",
    )
    .image(
        "a.tar",
        &image.tools(&["chmod", "mkfifo"]).dir("/run", 0o755),
    );
    project.write(
        "check",
        "#!/bin/sh\ntest -x show && echo \"checked as $(id -u)\"",
    );
    // The command succeeds, but contacts no service.
    let output = project.run("", &[], UNKNOWN);
    assert_has(
        &output,
        &[
            "n1: entry {cmd} 999/999 8 /home/app /srv /usr/local/sbin:",
            ":/sbin:/bin image.",
            "n2: entry b 999/6 /home/app /srv /bin own.",
            "sea: 77/0 8 / /new ",
            "checked as 999",
            "probed n1",
            "1: 1 ok",
        ],
    );
    assert!(!output.contains("probed n2"), "{output}");
}

#[test]
fn an_upgrade_keeps_only_volumes_and_files() {
    let start = "cat /etc/version >> /etc/seen; cat /etc/version >> /store/seen; sleep 999";
    let image = |version: &str| {
        TestImage::new()
            .file("/etc/version", 0o644, version)
            .dir("/store", 0o750)
            .owner("/store", 999, 999)
            .tools(&["stat"])
            .config("Cmd", json!(["sh", "-c", start]))
            .config("Volumes", json!({ "/store": {} }))
    };
    let project = Project::new(
        "image: 1.tar
upgrade: { image: 2.tar }
nodes: { db: { count: 1 } }
files: { /etc/seen: '{name}:', /store/seen: 'volume:' }
prepare: { run: [sh, -c, 'printf p >> /store/seen'] }
checks: { show: { run: [sh, -c, 'echo $(cat /etc/seen) $(cat /store/seen) $(stat -c %u:%a /etc /store)'] } }",
    ).image("1.tar", &image("1")).image("2.tar", &image("2"));
    let restart = |upgrade: bool| {
        format!("faults: [{{ at: 1s, rolling-restart: {{ upgrade: {upgrade} }} }}]")
    };
    assert_has(
        &project.run(&restart(true), &[], 0),
        &["n1:2 volume:p12 0:755 999:750"],
    );
    assert_has(
        &project.run(&restart(false), &["--node-binary=2.tar"], 0),
        &["n1:22 volume:p22"],
    );
}

#[test]
fn contradictory_keys_are_rejected() {
    for (keys, message) in [
        ("depends_on: { wbe: started }", "there is no role `wbe`"),
        ("depends_on: { web: completed }", "it is not a job"),
        (
            "depends_on: { web: started }",
            "`db` waits for itself through `web`",
        ),
        ("job: true, restart: always", "repeat the job forever"),
        ("job: true, ready: done", "`ready` has no effect on a job"),
        ("init: true", "`init` needs an image"),
        ("health: { interval: 1s }", "needs the key `run`"),
        (
            "health: { run: [a], interval: 0s }",
            "must be from 1ms to 1h",
        ),
        ("stop: { signal: SIGNAL }", "a signal such as SIGINT"),
        ("aliases: [n1]", "`n1` is reserved"),
        ("volumes: { data: disk }", "must be an absolute path"),
        (
            "image: a.tar, files: { a: b }",
            "must be absolute in an image",
        ),
        ("count: 64", "at most 64 nodes"),
    ] {
        let project = Project::new(&format!(
            "binary: sh\nnodes: {{ web: {{ count: 1, depends_on: {{ db: started }} }}, db: {{ {keys} }} }}"
        ));
        assert_has(
            &project.run("", &[], MALFORMED),
            &[message, "system.yaml:4:"],
        );
    }
}

#[test]
fn an_aborted_journal_restarts_the_home_by_its_policy_and_evicts_its_guests() {
    let project = Project::new(
        r#"binary: sh
volumes: { /store: { shared: store } }
checks: { writable: { on: db, run: [touch, /store/new] } }
nodes:
  db:
    count: 1
    restart: always
    args: [-c, 'while sync /store; do sleep 0.3; done; exit 1']
  backup:
    count: 1
    depends_on: { db: started }
    args: [-c, 'echo booted; exec 3> /store/log; echo a >&3; sleep 999']"#,
    );
    let fault =
        "faults: [{ at: 1s, disk: { io-error: { target: db, operations: [sync], for: 500ms } } }]";
    let output = project.run(fault, &[], 0);
    let time = |line: &str| {
        line.split_once("s  restarts (boot 2)")?
            .0
            .trim()
            .parse()
            .ok()
    };
    let before_heal = output.lines().filter_map(time).filter(|it: &f64| *it < 6.0);
    assert_eq!(before_heal.count(), 2, "{output}");
}
