//! A name that runs only listed gives a warning. One that a run used gives an error.

use super::{Project, REQUEST, SWEEP, service};
use std::fs;

/// Returns a service whose test lists the project, as Python does, and runs its plugins.
fn listing_service() -> Project {
    let project = service();
    let test = "cd ${0%/*}; for it in *; do case $it in plugin*) . ./$it;; esac; done\n";
    fs::write(project.at("test.sh"), format!("{REQUEST}{test}")).unwrap();
    project
}

#[test]
#[ignore = "runs five commands; CI runs it"]
fn a_sweep_resumes_with_a_warning_about_names_that_were_only_listed() {
    let project = listing_service();
    project.expect(SWEEP, 0, "PASS");
    project.expect("sweep --resume --junit reports/junit.xml", 0, "PASS");
    let all = project.expect("sweep --resume", 0, "PASS");
    assert!(!all.contains("`reports`"), "{all}");
    project.shell(": >nights.jsonl; mkdir logs; rm -r parts");
    let names = "`logs` is new, `nights.jsonl` is new, `parts` is gone";
    project.expect("sweep --resume", 0, names);
    project.shell("rm test.sh");
    assert_eq!(project.run("sweep --resume").0, 2);
}

#[test]
#[ignore = "makes three sweeps; CI runs it"]
fn shards_merge_unless_a_run_used_a_name_that_another_lacked() {
    let project = listing_service();
    let shard = |n: u32| format!("{SWEEP} --shard {n}/2 --reports shards/{n}");
    project.expect(&shard(1), 0, "");
    project.shell(": >shard2.log; mkdir logs");
    project.expect(&shard(2), 0, "");
    let names = "`logs` is new, `shard2.log` is new";
    project.expect("merge shards --reports merged", 0, names);
    project.expect("merge merged", 0, names);

    project.shell("rm -r shards/2; echo true >plugin");
    project.expect(&shard(2), 0, "");
    project.expect("merge shards", 2, "`plugin` is new");
}

#[test]
#[ignore = "needs pytest; the slow stage `exhaustive` runs it"]
fn full_pytest_shards_merge_unless_they_collected_different_tests() {
    let test = "import threading\ndef test_a():\n    threading.Thread(target=int).start()\n";
    let project = Project::new(&[("test_a.py", test), ("shard1.log", "")]);
    let shard = |n: u32| {
        let options = "--count 2 --jobs 1 --cause-share 0%";
        format!("test {options} --shard {n}/2 --reports ../shards/{n} -- pytest")
    };
    project.run(&shard(1));
    project.shell("echo done >shard1.log; : >shard2.log");
    project.run(&shard(2));
    let merge = "merge ../shards --reports ../merged";
    let (code, all) = project.run(merge);
    assert!(code != 2 && all.contains("`shard2.log` is new"), "{all}");
    assert!(
        all.contains("shard1.log: file of 0 bytes -> file of 5 bytes"),
        "{all}"
    );

    project.shell("rm -r ../shards/2; : >conftest.py");
    project.run(&shard(2));
    project.expect(merge, 2, "conftest.py");
}

#[test]
#[ignore = "makes two sweeps; CI runs it"]
fn a_failure_of_all_shards_is_not_nondeterministic_because_of_a_listed_name() {
    let project = Project::new(&[("test.sh", "echo *; echo failed; exit 1\n")]);
    for n in [1, 2] {
        project.shell(&format!(": >shard{n}.log"));
        let line = format!("test --count 2 --shard {n}/2 --reports ../shards/{n} -- sh test.sh");
        project.expect(&line, 1, "FAIL");
    }
    let all = project.expect(
        "merge ../shards --reports ../merged",
        1,
        "`shard2.log` is new",
    );
    assert!(!all.contains("non-deterministic"), "{all}");
}
