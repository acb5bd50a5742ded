//! Tests of the commands and the parameters of system files.

use crate::empty_runs::VOLATILE;
use crate::support::{expect_exit, files_below, squall, text};
use std::{collections::BTreeSet, fs, process::Command};
use tempfile::TempDir;

const INVALID: i32 = 1;
const USAGE: i32 = 2;
const UNKNOWN: i32 = 4;
const MALFORMED: i32 = 65;
const ABORTED: i32 = 6;

/// A directory with `system.yaml` and the scenario `s.yaml`. Clients use only n1, of the role `a`.
struct Project(TempDir);

impl Project {
    fn new(system: &str, scenario: &str) -> Project {
        let project = Project(tempfile::tempdir().unwrap());
        project.compile("server", include_str!("empty_runs/register.c"));
        project.system(system);
        project.scenario(scenario);
        project
    }

    fn write(&self, file: &str, text: &str) {
        fs::write(self.0.path().join(file), text).unwrap();
    }

    fn compile(&self, name: &str, source: &str) {
        let file = format!("{name}.c");
        self.write(&file, source);
        let mut cc = Command::new("cc");
        cc.args(["-o", name, &file]).current_dir(&self.0);
        assert!(cc.status().unwrap().success());
    }

    fn system(&self, keys: &str) {
        let start = "format: 1\nname: r\nbinary: ./server\nports: { client: 80 }\nprotocol: http\n\
            http: { register: { read: 'GET /{key}', write: { method: PUT, path: '/{key}={value}', \
            body: '' } } }\n\
            nodes: { a: { count: 1 }, b: { count: 1, clients: false, ports: { client: 80 } } }";
        self.write("system.yaml", &format!("{start}\n{keys}\n{VOLATILE}"));
    }

    fn scenario(&self, keys: &str) {
        let load = "workloads: [register: { clients: 1, keys: 1, think: 200ms }]";
        self.write(
            "s.yaml",
            &format!("format: 1\nname: s\nduration: 4s\n{load}\n{keys}\n"),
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

    /// Returns the contents of a file of the only saved run.
    fn saved(&self, name: &str) -> String {
        let files = files_below(&self.0.path().join("reports"));
        fs::read_to_string(files.iter().find(|it| it.ends_with(name)).unwrap()).unwrap()
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn commands_run_in_order_on_their_nodes() {
    let project = Project::new(
        "args: [slow]\nenv: { WORD: ready }\n\
         prepare: { run: [sh, -c, 'test ! -e booted && echo {name} > log'] }\nsetup:\n\
         - { on: all, after: started, run: [sh, -c, 'date +%S >> log; sleep 999 &'] }\n\
         - { on: b, run: [sh, -c, 'echo $WORD $(date +%S) >> log'] }\n\
         - { until: [sh, -c, 'echo x >> log; test $(grep -c x log) = 3'] }\n\
         checks: { show: { on: all, run: [sh, -c, 'echo $(cat log).'] } }",
        "",
    );
    project.expect("run s.yaml --save", 0, &[]);
    for (file, line) in [
        ("n1.log", "n1 00 x x x."),
        ("n2.log", "n2 00 ready 03."),
        ("n2.log", "setup step 2 exited with code 0"),
    ] {
        assert!(
            project.saved(file).contains(line),
            "{}",
            project.saved(file)
        );
    }
    project.expect("sweep s.yaml --count 2 --recheck 100%", 0, &[]);
}

#[test]
fn a_command_shares_sockets_locks_and_process_ids_with_its_node() {
    let project = Project::new("args: ['{system_dir}/server']\nsetup: [run: [./admin]]", "");
    project.compile("admin", include_str!("setup/admin.c"));
    project.expect("run s.yaml --node-binary ./admin", 0, &[]);
    project.expect("run s.yaml", ABORTED, &["exited with code 2"]);
}

#[test]
fn a_failed_setup_is_an_error_with_the_output() {
    let project = Project::new("", "");
    let fails = "[sh, -c, 'echo no luck; exit 3']";
    for (keys, message) in [
        (
            format!("prepare: {{ run: {fails} }}"),
            "`prepare` exited with code 3. Its output: no luck",
        ),
        (
            format!("setup: [run: {fails}]"),
            "setup step 1 on n1 exited with code 3. Its output: no luck",
        ),
        (
            format!("setup: [{{ until: {fails}, timeout: 1s }}]"),
            "`timeout` of 1s, and last exited with code 3",
        ),
        ("setup: [run: [sleep, 99]]".into(), "reached its `timeout`"),
        ("setup: []\nargs: [hangs]".into(), "waiting for a peer"),
        (
            "setup: [run: [sleep, 5]]\nargs: [short-lived]".into(),
            "was interrupted: n1 exited",
        ),
    ] {
        project.system(&keys);
        project.expect("run s.yaml", ABORTED, &[message]);
    }
}

#[test]
fn faults_during_the_setup_repeat_what_they_interrupt() {
    let project = Project::new(
        "prepare: { run: [sh, -c, 'mkdir db && sync && sleep 1 && echo done > db/state'] }\n\
         setup: [{ on: b, run: [sh, -c, 'sleep 1; touch formed'] }]\n\
         checks: { whole: { on: b, run: [sh, -c, 'grep done db/state && test -e formed'] } }",
        "setup: during-faults\nfaults:\n\
         - { at: 500ms, kill: { target: n2, restart_after: 10ms } }\n\
         - { at: 2s, kill: { target: n2, power_loss: true, restart_after: 10ms } }",
    );
    project.expect("run s.yaml", 0, &[]);
    project.system("setup: [run: [sh, -c, 'sleep 5; false']]");
    project.expect("run s.yaml", UNKNOWN, &["setup step 1 on n1 exited"]);
}

#[test]
fn a_wiped_disk_is_prepared_again() {
    let project = Project::new(
        "prepare: { run: [touch, '{cluster_state}'] }\n\
         checks: { again: { on: b, run: [ls, existing] } }",
        "allow_data_loss: true\nfaults: [{ at: 2s, wipe: { target: n2 } }]",
    );
    project.expect("run s.yaml", 0, &[]);
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_an_action_that_breaks_a_check_is_found_and_shrunk() {
    let project = Project::new(
        "actions:\n  spoil: { on: b, run: [touch, spoiled] }\n  slow: { run: [sleep, 9] }\n  \
         fails: { run: [sh, -c, 'echo not now; false'] }\n\
         checks: { clean-2: { on: all, run: [sh, -c, '! ls spoiled'] } }",
        "faults:\n- { at: 1s, action: { name: fails } }\n\
         - { at: 1s, action: { name: slow, target: n2 } }\n\
         - { at: 2s, kill: { target: n2, restart_after: 10ms } }\n\
         - { at: 3s, action: { name: spoil } }",
    );
    let summary = "n2 failed a check: clean-2 exited with code 1 after printing: spoiled";
    project.expect(
        "run s.yaml",
        INVALID,
        &[summary, "action-1: exited with code 1"],
    );
    assert!(
        project
            .saved("verdict.json")
            .contains("no-panic/failed-check/clean-2\"")
    );
    assert!(
        project
            .saved("history.jsonl")
            .contains("code 1 after printing: not now")
    );
    project.write("plan.yaml", &project.saved("plan.yaml"));
    project.expect("shrink plan.yaml --out small.yaml", 0, &[]);
    let small = project.expect("plan small.yaml", 0, &["name: spoil"]);
    assert!(
        !small.contains("name: fails") && !small.contains("kill:"),
        "{small}"
    );
    for more in ["", "aimed: {}"] {
        project.scenario(&format!("swarm: {{ kinds: [action], {more} }}"));
        project.expect("run s.yaml --seeds 5..30", INVALID, &["invalid (tests)"]);
    }
}

#[test]
fn a_check_that_did_not_pass_is_never_valid() {
    let project = Project::new("", "checkers: [linearizable]");
    for (command, message) in [
        ("sleep, 99", "check `c` on n1 reached its `timeout`"),
        ("sh, -c, absent", "exited with code 127"),
        ("'false'", "Add `no-panic`"),
    ] {
        project.system(&format!("checks: {{ c: {{ run: [{command}] }} }}"));
        project.expect("run s.yaml", UNKNOWN, &[message]);
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_missing_check_is_neither_a_violation_nor_a_fix() {
    let project = Project::new("checks: { c: { run: [sh, '{system_dir}/gone.sh'] } }", "");
    project.expect("run s.yaml", USAGE, &["gone.sh, which does not exist"]);
    project.write("gone.sh", "true");
    let plan = project.expect("plan s.yaml", 0, &[]);
    for (cause, code, text) in [
        ("c", 0, "FIXED"),
        ("d", UNKNOWN, "no longer has the check `d`"),
    ] {
        let settings = "attempts: 5, failed: 8, timings: 8, violation: no-panic/failed-check";
        project.write(
            "plan.yaml",
            &format!("{plan}regression: {{ {settings}, cause: {cause} }}"),
        );
        project.expect("verify plan.yaml --count 5", code, &[text]);
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn plans_record_parameters() {
    let project = Project::new(
        "params: { sync: [on, off, 1.10] }\nfiles: { conf: '{param.sync}' }\n\
         checks: { safe: { run: [grep, on, conf] } }",
        "",
    );
    project.expect("run s.yaml", 0, &[]);
    project.expect(
        "sweep s.yaml --count 1 --set sync=1.10",
        INVALID,
        &["--set 'sync=1.10'"],
    );
    project.expect(
        "sweep --resume reports/latest",
        INVALID,
        &["--set 'sync=1.10'"],
    );
    project.write("plan.yaml", &project.saved("plan.yaml"));
    project.expect("replay plan.yaml", INVALID, &[]);
    project.expect("replay plan.yaml --set sync=ON", 0, &[]);
    project.expect("run s.yaml --set sync=x", USAGE, &["cannot be `x`"]);
    project.expect("run s.yaml --set snyc=on", USAGE, &["`sync`"]);
    project.scenario("params: { sync: '$(id)' }");
    project.expect("run s.yaml", MALFORMED, &["s.yaml:5:", "cannot be"]);
}

/// Only a batch of 1 fails the check. The other parameter has no effect on it.
const VARIED: &str = "params: { batch: { vary: [9, 1] }, cache: { vary: [8, 2] }, mode: [a, b] }\n\
    files: { conf: '{param.batch}', other: '{param.cache} {param.mode}' }\n\
    checks: { large: { run: [grep, '9', conf] } }";

#[test]
fn chains_draw_the_varied_parameters_that_nothing_fixes() {
    let project = Project::new(VARIED, "");
    let drawn = |keys: &str, options: &str| {
        project.scenario(keys);
        let params = |seed| {
            let plan = project.expect(&format!("plan s.yaml --seed {seed}{options}"), 0, &[]);
            let line = plan.lines().find(|it| it.starts_with("params:"));
            line.unwrap().replace(['"', '\''], "")
        };
        BTreeSet::from_iter((0..12).map(params))
    };
    let chains = "swarm: { chains: [soak] }";
    let all = drawn(chains, "");
    assert!(
        all.len() == 4 && all.iter().all(|it| it.contains("mode: a")),
        "{all:?}"
    );
    let fixed = drawn(
        &format!("{chains}\nparams: {{ batch: 9 }}"),
        " --set cache=8",
    );
    assert_eq!(
        Vec::from_iter(fixed),
        ["params: { batch: 9, cache: 8, mode: a }"]
    );
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_report_lists_varied_parameters_and_shrinking_restores_the_harmless_ones() {
    let project = Project::new(VARIED, "params: { batch: 1, cache: 2, mode: b }");
    let line = "varied      batch=1 (default 9), cache=2 (default 8)\n";
    project.expect("run s.yaml --save", INVALID, &[line]);
    project.write("plan.yaml", &project.saved("plan.yaml"));
    project.expect("shrink plan.yaml --out small.yaml", 0, &[]);
    let line = "varied      batch=1 (default 9)\n";
    project.expect("replay small.yaml", INVALID, &[line]);
}

#[test]
fn a_sweep_names_varied_parameters_and_a_replay_may_change_them() {
    let project = Project::new(VARIED, "params: { batch: 1 }");
    let line = "  varied: batch=1 (default 9)\n";
    project.expect("sweep s.yaml --seeds 0..1", INVALID, &[line]);
    let files = files_below(&project.0.path().join("reports"));
    let plan = files.iter().find(|it| it.ends_with("s/0/plan.yaml"));
    let replay = format!("replay {}", plan.unwrap().parent().unwrap().display());
    let same = project.expect(&format!("{replay} --set batch=1"), INVALID, &[]);
    assert!(!same.contains("DIFFERENT RUN"), "{same}");
    let change = r#"--set `batch`: "1" -> "9""#;
    project.expect(&format!("{replay} --set batch=9"), 0, &[change]);
}

#[test]
fn a_client_program_gets_the_parameters_of_the_plan() {
    let project = Project::new("", "params: { level: weak }");
    project.write(
        "system.yaml",
        "format: 1\nname: r\nbinary: ./server\nports: { client: 80 }\nprotocol: json-lines\n\
         params: { level: [strong, weak] }\nclient: { binary: sh, workloads: [register], \
         env: { A: '{param.level}' }, args: [-c, 'echo $A-{param.level}; cat'] }",
    );
    project.expect("run s.yaml", ABORTED, &["weak-weak"]);
}

#[test]
fn requests_get_the_parameters_of_the_plan() {
    let project = Project::new("params: { read-mode: [a, b c] }\nargs: [rejects]", "");
    let system = fs::read_to_string(project.0.path().join("system.yaml")).unwrap();
    let using = |name| system.replace("GET /{key}", &format!("GET /{{key}}?{{param.{name}}}"));
    project.write("system.yaml", &using("read-mode"));
    project.scenario("params: { read-mode: b c }");
    project.expect("run s.yaml --save", UNKNOWN, &[]);
    assert!(project.saved("history.jsonl").contains("?b%20c"));
    project.write("system.yaml", &using("mode"));
    project.expect(
        "plan s.yaml",
        MALFORMED,
        &["system.yaml:6:", "`{param.mode}`"],
    );
}

#[test]
fn errors_have_their_location() {
    let project = Project::new("", "");
    for (keys, message) in [
        ("setup: [{ on: c, run: [ls] }]", "no such node or role"),
        ("setup: [{ on: leader, run: [ls] }]", "add `leadership`"),
        (
            "setup: [{ run: [ls], until: [ls] }]",
            "both `run` and `until`",
        ),
        ("prepare: { run: [] }", "needs a program"),
        ("prepare: { run: ['{name}'] }", "cannot have placeholders"),
        ("prepare: { run: [ls], timeout: 0s }", "greater than 0"),
        (
            "checks: { a: { run: [ls, '{param.x}'] } }",
            "no placeholder",
        ),
        ("params: { x: [] }", "at least one value"),
        ("params: { x: { vary: [1] } }", "at least two values"),
        ("params: { x: { vray: [1, 2] } }", "`vary`"),
        ("params: { x: 1 }", "has no effect"),
    ] {
        project.system(keys);
        project.expect("plan s.yaml", MALFORMED, &["system.yaml:8:", message]);
    }
    project.system("checks: { a: { on: n3, run: [ls] } }");
    project.scenario("setup: during-faults");
    project.expect("plan s.yaml", MALFORMED, &["runs on n3", "has no setup"]);
    project.scenario("faults: [{ at: 1s, action: { name: a } }]");
    project.expect("plan s.yaml", MALFORMED, &["s.yaml:5:", "no action `a`"]);
}
