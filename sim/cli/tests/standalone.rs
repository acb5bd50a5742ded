//! Tests the files of `export --standalone`. The stage `findings` runs such scripts, as root.

use crate::empty_runs::Project;
use crate::support::{expect_exit, squall};
use std::{fs, process::Command};

/// An argument that would be code if it were not quoted.
const HOSTILE: &str = r#"'"), exit(9) # @steps@ \"#;

const KILL: &str =
    "{ when: { event: after-reply, count: 3 }, kill: { target: subject, restart_after: 10ms } }";

/// Saves a failure of a server that keeps its data in memory.
fn failed(faults: &str) -> Project {
    let project = Project::new();
    let argument = serde_json::json!(HOSTILE);
    project.system(&format!(
        "setup: []\nenv: {{ API_TOKEN: hunter-2, NOTE: {argument} }}\nfiles: {{ conf: hunter-2, other: a }}"
    ));
    project.write("squall.toml", "format = 1\nsystem = 'system.yaml'\n");
    let load =
        "workloads: [register: { clients: 1, write_once: true, mix: { write: 1 }, think: 100ms }]";
    project.scenario(
        1,
        &[load, "\ncluster: { nodes: 1 }\nfaults: [", faults, "]"],
    );
    project.expect("run s.yaml", 1, &[]);
    project
}

fn expect_remark(project: &Project, code: i32, remark: &str) {
    let output = squall(project.path(), &["export", "--standalone", "out"]);
    expect_exit(&output, code);
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(errors.contains(remark), "{errors}");
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_script_has_the_faults_and_the_values_but_no_secret() {
    let project = failed(KILL);
    expect_remark(&project, 0, "the secret API_TOKEN is left out");
    let dir = project.path().join("out");
    let script = fs::read_to_string(dir.join("reproduce.py")).unwrap();
    for line in [
        r#"run.at_call("n1", "after-reply", count=3, then=lambda: run.kill("n1"))"#,
        "symptom = LostWrite()",
        r#"control="kill""#,
    ] {
        assert!(script.contains(line), "{script}");
    }
    let mut grep = Command::new("grep");
    let found = grep.args(["-r", "hunter-2"]).arg(&dir).output().unwrap();
    assert_eq!(found.status.code(), Some(1), "{found:?}");
    assert!(dir.join("crash-files/n1/other").exists());
    let show = "import rig, runpy; rig.main = lambda nodes, *_, **__: print(nodes[0].program.env['NOTE']); \
        runpy.run_path('reproduce.py')";
    let mut python = Command::new("/usr/bin/python3");
    let output = python
        .args(["-Bc", show])
        .current_dir(&dir)
        .output()
        .unwrap();
    assert_eq!(
        output.stdout,
        format!("{HOSTILE}\n").as_bytes(),
        "{output:?}"
    );

    expect_remark(&project, 2, "a new or empty directory");
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_fault_that_a_script_cannot_perform_is_refused_by_name() {
    let project = failed(&format!(
        "{KILL}, {{ id: wrong-time, at: 0s, clock: {{ jump: {{ target: n1, by: 1s }} }} }}"
    ));
    expect_remark(&project, 2, "cannot perform the fault `wrong-time");
    assert!(!project.path().join("out").exists());
}

#[test]
#[ignore = "needs Python; CI runs it"]
fn only_the_first_run_with_an_outage_waits_until_the_deadline() {
    // The clock advances only when the script sleeps.
    let script = r#"
import time
from types import SimpleNamespace as Fake
from rig import NoService
now = [0.0]
time.monotonic, time.sleep = lambda: now[0], lambda seconds: now.__setitem__(0, now[0] + seconds)
def wait(hint, error="status 500", recovers_at=999, is_control=False, is_running=True):
    def attempt(record, *_):
        record.error, record.succeeded = error, (0 if now[0] >= recovers_at else record.succeeded)
        return record.is_ok()
    node = Fake(name="n1", is_running=lambda: is_running, node=Fake(restarts=False))
    run = Fake(hint=hint, is_control=is_control, settle=list, serving=lambda: [node],
        data={"probe": {"client": "c1"}, "timeout": 1}, clients={"c1": Fake(attempt=attempt)})
    now[0] = 0
    print(bool(NoService(190)(run)), round(now[0], -1))
    return run.hint
hint = wait(0)
wait(hint, error="status 503")
wait(hint, error="refused", recovers_at=60)
wait(hint, recovers_at=60, is_control=True)
wait(0, is_running=False)
"#;
    let mut python = Command::new("/usr/bin/python3");
    let dir = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../packs/binary/src/standalone"
    );
    let output = python
        .args(["-Bc", script])
        .current_dir(dir)
        .output()
        .unwrap();
    let expected = "True 190.0\nTrue 10.0\nFalse 60.0\nFalse 60.0\nTrue 0\n";
    assert_eq!(
        String::from_utf8_lossy(&output.stdout),
        expected,
        "{output:?}"
    );
}
