//! Tests that `shrink`, `explain`, `keep` and `verify` share their samples, but never those of other
//! code, and tests their JSON and JUnit output.

use super::{assert_has, command, edit, project};
use crate::support::{broken_store, expect_exit, squall};
use serde_json::{Value, json};
use std::{fs, path::Path};

/// Runs a command with `--json`, and returns its object without the CPU times.
#[track_caller]
fn object(dir: &Path, line: &str, code: i32) -> Value {
    let args = Vec::from_iter(line.split(' ').chain(["--json"]));
    let mut object: Value = serde_json::from_str(&expect_exit(&squall(dir, &args), code)).unwrap();
    let keys = object.as_object_mut().unwrap();
    assert!(keys.remove("cpu_s").unwrap().is_f64());
    keys.remove("attempt_cpu_s");
    object
}

fn rate(failed: u64, timings: u64) -> Value {
    json!({ "failed": failed, "timings": timings })
}

#[test]
#[ignore = "runs ten commands; the slow stage `exhaustive` runs it"]
fn full_each_command_continues_from_the_samples_of_the_last() {
    let project = project(&broken_store("store", ""));
    let dir = project.path();
    command(dir, "run plan.yaml", 1);
    let run = fs::canonicalize(dir.join("reports/latest/store/0")).unwrap();
    fs::rename(run, dir.join("run")).unwrap();

    let explained = object(dir, "explain run", 0);
    assert_eq!(
        (&explained["rate"], &explained["reused"]),
        (&rate(8, 8), &json!(0))
    );
    assert_eq!(explained["faults"][0]["role"], "needed-and-sufficient");
    assert_eq!(explained["system"], "primary-backup");
    let kept = object(dir, "keep run --name a --exact", 0);
    assert_eq!((&kept["runs"], &kept["reused"]), (&json!(1), &json!(8)));
    assert_eq!(kept["rate"], rate(8, 8));
    assert_has(
        &command(dir, "keep run --name b --exact", 0),
        "(1 run, 8 reused, ",
    );

    // An archive has the samples too.
    command(dir, "export run --out run.zip", 0);
    assert_eq!(object(dir, "keep run.zip --name c --exact", 0)["reused"], 8);

    // Only the regression that `keep` last made of the directory has this name.
    let mut verified = object(dir, "verify run --count 2 --junit out/junit.xml", 1);
    assert!(
        dir.join(verified["saved"].take().as_str().unwrap())
            .exists()
    );
    let violation = kept["violation"].as_str().unwrap();
    let expected = json!({
        "format": 1, "command": "verify", "system": "primary-backup", "runs": 2, "interrupted": false,
        "name": "b", "conclusion": "not-fixed", "reason": null, "violation": violation,
        "before": rate(8, 8), "now": rate(2, 2), "failures": { violation: 2 }, "known": 0, "saved": null,
        "survived": 0, "variations": 0, "other_cause": null,
    });
    assert_eq!(verified, expected);
    let junit = || fs::read_to_string(dir.join("out/junit.xml")).unwrap();
    assert_has(&junit(), "tests=\"1\" failures=\"1\" errors=\"0\"");

    // A partition that is too short for a failover stands for the fix.
    edit(dir, "run/regression.yaml", |plan| {
        plan.replace("for: 2s", "for: 1ms")
    });
    for (count, code, counts) in [(3, 0, "errors=\"0\""), (1, 4, "errors=\"1\"")] {
        command(
            dir,
            &format!("verify run --count {count} --junit out/junit.xml"),
            code,
        );
        assert_has(&junit(), &format!("tests=\"1\" failures=\"0\" {counts}"));
    }
    command(dir, "verify absent --junit out/junit.xml", 2);
    assert_has(&junit(), "absent");

    for (text, error) in [("{", "Delete the file"), ("{\"format\":2}", "newer format")] {
        fs::write(dir.join("run/plan.samples.json"), text).unwrap();
        assert_has(&command(dir, "explain run", 2), error);
    }

    // Samples that cannot be written are no error.
    fs::remove_file(dir.join("run/plan.samples.json")).unwrap();
    fs::create_dir(dir.join("run/plan.samples.json")).unwrap();
    assert_eq!(object(dir, "keep run --name d", 0)["rate"], rate(4, 4));
}

#[test]
#[ignore = "shrinks a plan; the slow stage `exhaustive` runs it"]
fn full_shrink_passes_on_its_result_without_comments() {
    let project = project(&broken_store("store", ""));
    let dir = project.path();
    let shrunk = object(dir, "shrink plan.yaml --out small.yaml --budget 1h", 0);
    edit(dir, "small.yaml", |plan| {
        plan[plan.find("\nformat:").unwrap() + 1..].to_string()
    });
    let verified = object(dir, "verify small.yaml --count 1", 1);
    assert_eq!(
        (&verified["before"], &verified["violation"]),
        (&shrunk["rate"], &shrunk["violation"])
    );
    assert_eq!(object(dir, "keep small.yaml --exact", 0)["reused"], 20);
}

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod binaries {
    use super::*;
    use crate::empty_runs::Project;

    /// The script that the system file names reads `helper.sh`, which it does not name.
    const SYSTEM: &str = "checks: { c: { run: [sh, '{system_dir}/check.sh'] } }";
    const LOAD: &str =
        "cluster: { nodes: 1 }\nworkloads: [register: { clients: 1, keys: 1, think: 400ms }]\n";

    fn failing_run() -> Project {
        let project = Project::new();
        project.system(SYSTEM);
        project.scenario(1, &[LOAD]);
        project.write("check.sh", ". ${0%/*}/helper.sh\n");
        project.write("helper.sh", "exit 1 # a\n");
        project.expect("run s.yaml --system system.yaml", 1, &[]);
        let run = fs::canonicalize(project.path().join("reports/latest/s/0")).unwrap();
        fs::rename(run, project.path().join("run")).unwrap();
        project
    }

    #[test]
    fn verify_concludes_only_from_the_present_code() {
        let project = failing_run();
        let verify = |count, code| {
            let line = format!("verify run --count {count} --system system.yaml");
            object(project.path(), &line, code)
        };
        let first = verify(6, 1);
        assert_eq!(
            (&first["before"], &first["system"]),
            (&Value::Null, &json!("r"))
        );
        project.write("helper.sh", "exit 0 # a\n");
        let fixed = verify(5, 0);
        assert_eq!(
            (&fixed["before"], &fixed["now"]),
            (&rate(5, 5), &rate(0, 5))
        );
        project.write("helper.sh", "exit 1 # a\n");
        assert_eq!(verify(1, 1)["now"], rate(1, 1));
    }

    #[test]
    #[ignore = "makes thirty runs of a program; CI runs it"]
    fn no_sample_survives_an_edit_that_neither_hashes_nor_the_history_show() {
        let project = failing_run();
        let reused = |name: &str| {
            let line = format!("keep run --name {name} --exact --system system.yaml");
            object(project.path(), &line, 0)["reused"].take()
        };
        assert_eq!([reused("a"), reused("b")], [0, 4]);
        project.write("helper.sh", "exit 1 # b\n");
        let replayed = command(
            project.path(),
            "replay run --system system.yaml --verbose",
            1,
        );
        let saved = fs::read_to_string(project.path().join("run/run.json")).unwrap();
        let saved: Value = serde_json::from_str(&saved).unwrap();
        assert_has(&replayed, saved["digest"].as_str().unwrap());
        assert_eq!([reused("c"), reused("d")], [0, 4]);
        project.system(&format!("{SYSTEM}\nenv: {{ A: b }}"));
        assert_eq!(reused("e"), 0);
    }
}
