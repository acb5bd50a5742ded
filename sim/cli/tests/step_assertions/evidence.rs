//! A `never` is tested only with evidence that its selector could match.

use crate::{
    empty_runs::Project,
    support::{expect_exit, parse, squall},
};

const RUN: &str = "run s.yaml --system system.yaml";

/// A node that writes a file, and reports damage after a restart if its first line allows that.
const SCRIPT: &str = "is_broken=true
[ -f data ] && $is_broken && echo 'index is damaged'
echo x >data; sync data .; echo up
exec sleep 9999
";

fn project(script: &str, never: &str) -> Project {
    let project = Project(tempfile::tempdir().unwrap(), "");
    project.write("node.sh", script);
    project.write(
        "system.yaml",
        "format: 1\nname: node\nbinary: sh\nargs: ['{system_dir}/node.sh']\n\
         ready: ^up$\nchecks: { alive: { run: ['true'] } }\n\
         events: { damage: index is damaged, typo: index is damgaed }\n",
    );
    let keys =
        "cluster: { nodes: 1 }\nworkloads: []\nfaults: [{ at: 200ms, restart: { target: n1 } }]\n";
    project.scenario(1, &[keys, &format!("never: [{never}]")]);
    project
}

#[test]
fn a_selector_that_nothing_could_match_is_not_tested() {
    let fixed = SCRIPT.replace("=true", "=false");
    for (right, wrong, reason) in [
        ("damage", "typo", "no file of its program has the words"),
        (
            "{ event: after-remove, path: 'dat*' }",
            "{ event: after-remove, path: 'data/*' }",
            "no call had a file",
        ),
        (
            "{ event: after-remove, follows: sync data }",
            "{ event: after-remove, follows: rename data }",
            "Check `follows`",
        ),
        ("", "{ event: sent, request: Vote }", "had the method"),
        ("", "{ event: reached, message: torn }", "declared or sent"),
    ] {
        if !right.is_empty() {
            project(&fixed, right).expect(RUN, 0, &["VALID"]);
        }
        // Another item's evidence does not count.
        project(&fixed, &format!("damage, {wrong}")).expect(RUN, 4, &[reason]);
    }
}

#[test]
fn a_forbidden_acknowledgement_needs_an_attempt_in_its_period() {
    let project = Project::new();
    project.system("");
    let load = "cluster: { nodes: 1 }\nworkloads: [register: { clients: 1, think: 5s, mix: { write: 1 } }]\n";
    let never = "never: [{ event: write-acknowledged, within: 990ms..995ms }]\n";
    project.scenario(1, &[load, never]);
    let name = "never/write-acknowledged/within-990ms..995ms";
    project.expect(RUN, 4, &[name, "too few operations"]);
    for accepted in [name, "never"] {
        project.scenario(1, &[load, never, &format!("allow_untested: [{accepted}]")]);
        project.expect(RUN, 0, &[]);
    }
}

#[test]
#[ignore = "verifies three times; CI runs it"]
fn a_reworded_line_is_not_a_fix() {
    let project = project(SCRIPT, "damage");
    project.expect(RUN, 1, &["`damage` occurred"]);
    project.expect("keep --name damage --jobs 1 --system system.yaml", 0, &[]);
    let file = "scenarios/regressions/damage.yaml";
    let verify = format!("verify {file} --jobs 1 --system system.yaml");
    project.write("node.sh", &SCRIPT.replace("=true", "=false"));
    project.expect(&verify, 0, &["FIXED"]);
    project.write("node.sh", &SCRIPT.replace("damaged", "corrupt"));
    project.expect(&verify, 4, &["allow_untested: [never/damage]"]);
    let kept = std::fs::read_to_string(project.path().join(file)).unwrap();
    project.write(file, &format!("{kept}allow_untested: [never/damage]\n"));
    project.expect(&verify, 0, &["FIXED"]);
}

#[test]
fn lint_rejects_what_cannot_be_observed() {
    let start = "format: 1\nname: x\ncluster: { nodes: 3, shards: 2 }\nworkloads: [register: {}]\n";
    for (selector, is_observable) in [
        ("event: leader-elected, on: { leader_of: 1 }", false),
        (
            "event: vote-granted, on: { followers_of: { key: a } }",
            false,
        ),
        ("event: leader-elected, on: { leader_of: 0 }", true),
        ("event: write-acknowledged, on: { leader_of: 1 }", true),
        ("event: leader-elected, on: n4", false),
        ("event: leader-elected, on: n3", true),
    ] {
        for key in ["when", "require", "never"] {
            let text = format!("{start}steps: [{key}: {{ {selector} }}]");
            assert_eq!(parse("x", &text).is_ok(), is_observable, "{text}");
        }
    }
    let project = project(SCRIPT, "{ event: damage, on: n2 }");
    let lint = ["lint", "s.yaml", "--system", "system.yaml"];
    expect_exit(&squall(project.0.path(), &lint), 65);
}
