//! Tests that `verify` and sweeps need the check that found a bug, and that `verify` runs the others.

use crate::invariants::Project;

const KEPT: &str = "scenarios/regressions/bug.yaml";
const VERIFY: &str = "verify scenarios/regressions/bug.yaml --count 5";

/// Keeps the failure of the project's scenario, and returns the regression's text.
fn keep(project: &Project, options: &str) -> String {
    project.expect("run s.yaml", 1, &[]);
    project.expect(&format!("keep --name bug{options}"), 0, &[]);
    std::fs::read_to_string(&project.files("bug.yaml")[0]).unwrap()
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_value_from_another_node_is_no_evidence_of_a_fix() {
    // n1 repeats its term after the fault, so the invariant is tested even if n2 is silent.
    let script = |first: &str, restarted: &str| {
        format!(
            "test -e old && echo {restarted}; : >old\n\
             test $1 = 1 && for i in 1 2 3; do echo {first}; sleep 1; done"
        )
    };
    let [old, new] = ["leader in term 1", "leader in term 2"];
    let rule = r"one: { matches: 'leader in term (?<term>\d+)', unique: term }";
    let kill = "faults: [{ at: 1500ms, kill: { target: n2, restart_after: 100ms } }]\nexam: []";
    let project = Project::with(&script(old, old), &[rule], kill);
    let plan = keep(&project, " --exact");
    let evidence = "  evidence: [n1, n2 after a restart]\n";
    assert!(plan.contains(evidence), "{plan}");
    project.script(&script(old, "elected in term 1"));
    let reason = ["not tested with a value from n2 after a restart"];
    project.expect(VERIFY, 4, &reason);
    project.expect(&format!("sweep {KEPT}"), 4, &reason);
    // Earlier releases did not record the nodes.
    project.write("old.yaml", &plan.replace(evidence, ""));
    project.expect("run old.yaml", 4, &["from any node after a restart"]);
    project.script(&script("elected in term 1", old));
    project.expect(&format!("run {KEPT}"), 4, &["with a value from n1."]);
    project.script(&script(old, new));
    project.expect(VERIFY, 0, &["FIXED"]);
    project.expect("run old.yaml", 0, &[]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_deleted_assertion_is_no_fix() {
    let sdk = include_str!("../assertions/sdk.sh");
    let always = |message: &str, condition: bool| format!("{sdk}\nalways {condition} {message}");
    let project = Project::new(&always("sorted", false), "", "");
    keep(&project, " --exact");
    project.script(&always("other", true));
    let reason = ["no program evaluated the assertion `sorted-"];
    project.expect(VERIFY, 4, &reason);
    project.expect(&format!("sweep {KEPT}"), 4, &reason);
    project.script(&always("sorted", true));
    project.expect(VERIFY, 0, &["FIXED"]);
}

/// Returns a script that reports these tests as `go test -v` does. Only `failing` fails.
fn go_tests(tests: &[&str], failing: &str) -> String {
    let lines = tests.iter().map(|test| {
        let result = if *test == failing { "FAIL" } else { "PASS" };
        format!("echo '=== RUN   {test}'; echo '--- {result}: {test} (0.00s)'\n")
    });
    let end = if tests.contains(&failing) {
        "echo FAIL; exit 1"
    } else {
        "echo PASS"
    };
    // A command must try to reach the service.
    format!(
        "(: >/dev/tcp/n1/80) 2>/dev/null\n{}{end}",
        String::from_iter(lines)
    )
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_deleted_test_is_no_fix_and_another_test_or_command_fails_differently() {
    let command =
        |name| format!("{name}: {{ phase: finally, run: [bash, '{{system_dir}}/{name}.sh'] }}");
    let system = format!("commands: {{ {}, {} }}", command("a"), command("b"));
    let project = Project::new("", &system, "");
    let both = ["TestOne", "TestTwo"];
    for file in ["a.sh", "b.sh"] {
        project.write(file, &go_tests(&both, "TestOne"));
    }
    let plan = keep(&project, " --exact");
    // A plan runs only one final command.
    let [own, other] = if plan.contains("cause: a") {
        ["a.sh", "b.sh"]
    } else {
        ["b.sh", "a.sh"]
    };
    project.write(own, &go_tests(&both, ""));
    project.expect(VERIFY, 1, &["FAILS DIFFERENTLY", "the plan fails with `"]);
    project.write(other, &go_tests(&both, ""));
    project.expect(VERIFY, 0, &["FIXED"]);
    project.write(own, &go_tests(&both, "TestTwo"));
    project.expect(VERIFY, 1, &["FAILS DIFFERENTLY", "new cause   TestTwo"]);
    project.write(own, &go_tests(&["TestTwo"], ""));
    project.expect(VERIFY, 4, &["no longer runs `test TestOne`"]);
}

#[test]
#[ignore = "needs python3; CI runs it"]
fn a_workload_that_keep_has_reduced_fails_differently() {
    let client = |limit: u32| {
        format!(
            "import json, sys\nvalues = []\nfor line in sys.stdin:\n    op = json.loads(line)\n    \
             values += [op['value']] if op['op'] == 'add' else []\n    assert len(values) < {limit}\n    \
             result = {{}} if op['op'] == 'add' else {{'value': values}}\n    \
             print(json.dumps({{'outcome': 'ok', **result}}), flush=True)\n"
        )
    };
    let system = r"ready: leader
protocol: json-lines
invariants: { one: { matches: 'leader in term (?<term>\d+)', unique: term } }
client: { binary: python3, args: ['-S', '{system_dir}/client.py'], workloads: [set] }";
    // This client loses its values when it restarts, so they are not checked.
    let scenario = "workloads: [set: { clients: 2, keys: 1, think: 200ms }]\ncheckers: [no-panic]";
    let project = Project::new("echo leader in term 1", system, scenario);
    project.write("client.py", &client(1000));
    project.expect("run s.yaml", 1, &[]);
    project.expect("shrink", 0, &[]);
    project.expect("keep --name bug", 0, &[]);
    project.script("echo leader in term $1");
    // The reduced plan has too few operations to reach this limit.
    project.write("client.py", &client(4));
    let parts = ["FAILS DIFFERENTLY", "fails with its original workloads"];
    project.expect(VERIFY, 1, &parts);
}

#[test]
#[ignore = "slow; CI runs it"]
fn another_line_that_fails_without_a_fault_fails_differently() {
    // The check has one name, whichever of its lines fails.
    let system = "ready: up\nchecks: { suite: { run: [sh, '{system_dir}/suite.sh'] } }";
    let loss =
        "faults: [{ at: 1s, kill: { target: all, power_loss: true, restart_after: 100ms } }]";
    let node = |sync: &str, name: &str| {
        format!(
            "test -e started || {{ : >started; sync; echo 7 >value; {sync} }}\n\
             echo {name} >name; echo up"
        )
    };
    let project = Project::new(&node("", "store"), system, loss);
    project.write(
        "suite.sh",
        "grep -qs 7 value || { echo wrong value; exit 1; }\n\
         grep -q store name || { echo wrong name; exit 1; }",
    );
    let plan = keep(&project, " --exact");
    assert!(plan.contains("needs_fault: true"), "{plan}");
    project.expect(VERIFY, 1, &["NOT FIXED"]);
    project.script(&node("", "typo"));
    project.expect(VERIFY, 1, &["NOT FIXED"]);
    project.script(&node("sync;", "typo"));
    project.expect(
        VERIFY,
        1,
        &["FAILS DIFFERENTLY", "new cause   needs no fault"],
    );
    project.script(&node("sync;", "store"));
    project.expect(VERIFY, 0, &["FIXED"]);
}
