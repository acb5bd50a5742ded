//! A test binary that `squall test` has built runs only while its sources are unchanged.

use super::{Edit, Project, edit};
use crate::support::binary;

/// Runs a test that fails, and returns the arguments with which other commands find its failure.
fn fail(project: &Project, test: &str) -> String {
    let report = project.expect(test, 1, "squall replay ");
    let (_, rest) = report.split_once("squall replay ").unwrap();
    rest.lines().next().unwrap().to_string()
}

/// Requires each edit to make the binary stale, and its reversal to make it current again.
fn expect_stale_after(project: &Project, failure: &str, edits: &[Edit]) {
    for edit in edits {
        project.shell(edit.spoil);
        for command in ["replay", "verify"] {
            let all = project.expect(&format!("{command} {failure}"), 2, "is out of date");
            assert!(all.contains(edit.name), "{all}");
        }
        project.shell(edit.repair);
    }
    project.shell("echo notes >README.md");
    project.expect(&format!("replay {failure}"), 1, "INVALID");
}

/// Fixes the bug in the file `value`, and restores it after a build.
fn expect_no_verdict_on_old_binary(project: &Project, (test, failure): (&str, &str), value: &str) {
    let verify = format!("verify {failure} --count 5");
    project.shell(&format!("sed -i s/1/2/ {value}"));
    project.expect(&verify, 2, value);
    project.expect(test, 4, "little to explore");
    let (_, all) = project.run(&verify);
    assert!(all.contains("0 of 5"), "{all}");
    project.shell(&format!("sed -i s/2/1/ {value}"));
    project.expect(&verify, 2, value);
}

const GO_TEST: &str = r#"package app
import ("testing"; "example.test/app/inner"; "example.test/outer")
func TestValue(t *testing.T) { if inner.Value + outer.Zero != 2 { t.Fatal("wrong") } }
"#;

const GO_MOD: &str = "module example.test/app\ngo 1.19\nrequire example.test/outer v0.0.0\n\
    replace example.test/outer => ../outer\n";

#[test]
#[ignore = "needs Go; CI runs it"]
fn a_go_test_is_stale_after_an_edit_to_anything_that_it_was_built_from() {
    let embeds = "package inner\nimport \"embed\"\n//go:embed data\nvar Data embed.FS\n";
    let project = Project::new(&[
        ("go.mod", GO_MOD),
        ("app_test.go", GO_TEST),
        ("inner/value.go", "package inner\nconst Value = 1\n"),
        ("inner/embeds.go", embeds),
        ("inner/data/a.txt", "a\n"),
        ("../outer/go.mod", "module example.test/outer\n"),
        ("../outer/zero.go", "package outer; const Zero = 0\n"),
    ]);
    let test = "test --count 2 --jobs 1 --cause-share 0% -- go test -race=false -vet=off .";
    let failure = fail(&project, test);
    let edits = [
        edit(
            "app_test.go",
            "echo >>app_test.go",
            "sed -i '$d' app_test.go",
        ),
        edit("inner/new.go", ": >inner/new.go", "rm inner/new.go"),
        edit("a.txt", "put inner/data/a.txt b", "put inner/data/a.txt a"),
        edit("b.txt", ": >inner/data/b.txt", "rm inner/data/b.txt"),
        edit("go.mod", "echo >>go.mod", "sed -i '$d' go.mod"),
        edit(
            "zero.go",
            "put ../outer/zero.go 'package outer; const Zero = 1'",
            "put ../outer/zero.go 'package outer; const Zero = 0'",
        ),
    ];
    expect_stale_after(&project, &failure, &edits);
    expect_no_verdict_on_old_binary(&project, (test, &failure), "inner/value.go");

    // Earlier releases stored no list of sources.
    project.shell("rm reports/tests/*/squall-build.json");
    project.expect(&format!("verify {failure}"), 2, "inner/value.go");
    project.shell("touch reports/tests/*/*.test");
    project.expect(&format!("replay {failure}"), 0, "VALID");
}

/// It writes to its package, so a source changes during the first build.
const BUILD_SCRIPT: &str = r#"fn main() {
    println!("cargo:rerun-if-changed=schema");
    std::fs::write("src/generated.rs", "").unwrap();
}"#;

fn rust_project() -> Project {
    let package = |name: &str| format!("[package]\nname = '{name}'\nedition = '2021'\n");
    let top = package("app") + "[dependencies]\ninner = { path = 'inner' }\n[workspace]\n";
    let test = "#[test] fn value() { assert_eq!(inner::VALUE, 2, include_str!(\"why.txt\")) }\n";
    Project::new(&[
        ("Cargo.toml", &top),
        ("src/lib.rs", test),
        ("src/why.txt", "a\n"),
        ("inner/Cargo.toml", &package("inner")),
        (
            "inner/src/lib.rs",
            "mod generated;\npub const VALUE: u8 = 1;\n",
        ),
        ("inner/build.rs", BUILD_SCRIPT),
        ("inner/schema", "a\n"),
        ("../tools/cargo-nextest", NEXTEST),
    ])
}

#[test]
#[ignore = "builds with Cargo; CI runs it"]
fn a_cargo_test_is_stale_after_an_edit_to_anything_that_it_was_built_from() {
    let project = rust_project();
    let test = "test --count 2 --jobs 1 --cause-share 0% -- cargo test --offline";
    let failure = fail(&project, test);
    let edits = [
        edit("why.txt", "put src/why.txt b", "put src/why.txt a"),
        edit("schema", "put inner/schema b", "put inner/schema a"),
        edit("build.rs", ": >build.rs", "rm build.rs"),
        edit(
            "inner/Cargo.toml",
            "echo >>inner/Cargo.toml",
            "sed -i '$d' inner/Cargo.toml",
        ),
    ];
    expect_stale_after(&project, &failure, &edits);
    expect_no_verdict_on_old_binary(&project, (test, &failure), "inner/src/lib.rs");

    // Cargo itself would run the old binary.
    project.shell("touch -d 2001-01-01 inner/src/lib.rs");
    project.expect(test, 2, "touch inner/src/lib.rs");
    project.shell("touch inner/src/lib.rs");
    project.expect(test, 1, "FAIL");

    // The sources are the recorded ones again, but the binary has the fix.
    project.shell(
        "unset RUSTFLAGS CARGO_TARGET_DIR; sed -i s/1/2/ inner/src/lib.rs
         cargo test --offline --tests --no-run; sed -i s/2/1/ inner/src/lib.rs",
    );
    project.expect(&format!("verify {failure}"), 2, "/out/app-");
}

const CARGO_TEST: &str = "test --count 2 --jobs 1 --cause-share 0% -- cargo test --offline";

#[test]
#[ignore = "builds with Cargo; CI runs it"]
fn a_binary_that_cargo_built_from_a_reverted_edit_is_rejected() {
    let project = rust_project();
    project.expect(CARGO_TEST, 1, "FAIL");
    project.shell(
        "unset RUSTFLAGS CARGO_TARGET_DIR; sed -i.bak s/2/1/ src/lib.rs
         cargo test --offline --tests --no-run; sleep 0.02; mv src/lib.rs.bak src/lib.rs",
    );
    project.expect(CARGO_TEST, 2, "touch src/lib.rs");
    project.shell("touch src/lib.rs");
    project.expect(CARGO_TEST, 1, "FAIL");

    // Here the binary is newer than the reverted edit, and only its library is not.
    project.shell(
        "unset RUSTFLAGS CARGO_TARGET_DIR; sed -i.bak s/1/2/ inner/src/lib.rs
         cargo test --offline --tests --no-run; sleep 0.02; mv inner/src/lib.rs.bak inner/src/lib.rs
         sleep 0.02; touch src/lib.rs",
    );
    project.expect(CARGO_TEST, 2, "touch inner/src/lib.rs");
}

#[test]
#[ignore = "builds with Cargo; CI runs it"]
fn the_outputs_of_squall_are_not_sources_of_a_build_script() {
    let project = rust_project();
    project.shell(&format!(
        "unset RUSTFLAGS CARGO_TARGET_DIR; echo 'fn main() {{}}' >build.rs; : >nights.jsonl
         '{}' {CARGO_TEST} >test.log 2>errors.log || [ $? = 1 ] || {{ cat errors.log; false; }}
         echo >>nights.jsonl",
        binary().display()
    ));
    let report = std::fs::read_to_string(project.at("test.log")).unwrap();
    let (_, rest) = report.split_once("squall replay ").unwrap();
    let replay = format!("replay {}", rest.lines().next().unwrap());
    project.expect(&replay, 1, "INVALID");
}

/// Stands for `cargo nextest list`.
const NEXTEST: &str = r#"#!/bin/sh
binary=$PWD/$(cargo test --offline --lib --no-run 2>&1 | sed -n 's/.*Executable.*(\(.*\))$/\1/p')
cases='{"value":{"ignored":false,"filter-match":{}}}'
echo '{"rust-suites":{"app":{"binary-path":"'$binary'","cwd":"'$PWD'","testcases":'$cases'}}}'
"#;

#[test]
#[ignore = "builds with Cargo; CI runs it"]
fn a_nextest_binary_is_stale_after_an_edit() {
    let project = rust_project();
    project.shell("chmod +x ../tools/cargo-nextest");
    let test = "test --count 2 --jobs 1 --cause-share 0% -- cargo nextest run --offline";
    let failure = fail(&project, test);
    expect_no_verdict_on_old_binary(&project, (test, &failure), "inner/src/lib.rs");
}

#[test]
fn a_program_that_the_user_builds_gets_no_verdict_until_it_is_rebuilt() {
    const WARNING: &str = "warning: check.c is newer than check,";
    let project = Project::new(&[("check.c", "int main(void) { return 1; }")]);
    project.shell("cc -o check check.c");
    let test = "test --count 1 --cause-share 0% -- ./check";
    let verify = format!("verify {} --count 1", fail(&project, test));
    assert!(!project.expect(&verify, 1, "NOT FIXED").contains(WARNING));
    project.shell("sed -i s/1/0/ check.c");
    project.expect(&format!("{verify} --allow-stale"), 1, WARNING);
    let reason = r#""reason":"check.c is newer than check,"#;
    project.expect(&format!("{verify} --json"), 4, reason);
    project.expect(test, 4, "error: check.c is newer than check,");
    project.shell("cc -o check check.c");
    assert!(!project.run(test).1.contains(WARNING));
    // The program has the fix, but its source no longer does.
    project.shell("sed -i s/0/1/ check.c");
    project.expect(&verify, 4, "or pass --allow-stale");
}

/// Returns a project whose committed source is that of its correct `server`, which git ignores.
fn built_checkout() -> Project {
    let system = "format: 1\nname: app\nbinary: ./server\nargs: [none]\nports: { client: 8080 }\n\
        setup: []\nprotocol: http\nhttp: { register: { read: 'GET /{key}', write: 'PUT /{key}?{value}' } }\n";
    let scenario = "format: 1\nname: s\nduration: 1s\ncluster: { nodes: 1 }\n\
        workloads: [register: { clients: 1, keys: 1, think: 200ms }]\n";
    let project = Project::new(&[
        ("system.yaml", system),
        ("scenarios/s.yaml", scenario),
        ("squall.toml", "format = 1\nsystem = \"system.yaml\"\n"),
        (".gitignore", "server\nreports\n"),
    ]);
    let source = crate::support::root().join("sim/cli/tests/known_failures/store.c");
    project.shell(&format!(
        "cp '{}' store.c; cc -o server store.c; touch -d 2020-02-01 server
         {GIT} git init -q; git add .; GIT_COMMITTER_DATE=2020-01-01T00:00:00 git commit -qm first
         touch -d 2020-01-01 store.c",
        source.display()
    ));
    project
}

/// Gives git an author.
const GIT: &str = "export GIT_AUTHOR_NAME=a GIT_COMMITTER_NAME=a EMAIL=a@example.org;";

#[test]
fn an_edited_source_stops_a_pass_but_a_checkout_does_not() {
    const STALE: &str = "store.c is newer than server";
    let project = built_checkout();
    let expect_after = |script: &str, code: i32| {
        project.shell(&format!("{GIT} {script}"));
        let (found, all) = project.run("run");
        assert_eq!(
            (found, all.contains(STALE)),
            (code, code == 4),
            "{script}: {all}"
        );
    };
    let clone = "cd ..; mv project old; git clone -q old project; cp -pn old/server project || :; rm -rf old; cd project";
    expect_after("echo >>store.c", 4);
    project.expect("sweep --junit reports/j.xml", 4, STALE);
    assert!(
        std::fs::read_to_string(project.at("reports/j.xml"))
            .unwrap()
            .contains(STALE)
    );
    // The program may have been built with the edit.
    expect_after("git checkout -q store.c", 4);
    expect_after(
        "git checkout -qb edit; echo >>store.c; git commit -qam edit",
        4,
    );
    expect_after("git checkout -q -", 0);
    expect_after(clone, 0);
    expect_after("touch -d 2019-01-01 server", 4);
    expect_after("touch -d 2020-02-01 server", 0);
    expect_after("echo >>store.c", 4);
    expect_after(
        &format!("git add -f server; git commit -qam both; {clone}; touch -d tomorrow store.c"),
        0,
    );
    expect_after(
        "echo >>store.c; git commit -qam source; touch -d tomorrow store.c",
        4,
    );
}

#[test]
fn only_a_stale_program_that_a_script_names_stops_a_run() {
    let project = built_checkout();
    project.shell(
        "printf '#!/bin/sh\\nexec ${0%%/*}/server none\\n' >start; chmod +x start
         sed -i s,./server,./start, system.yaml
         echo 'int main(void) { return 0; }' >tool.c; cc -o tool tool.c; touch -d 2020-01-01 tool",
    );
    project.expect("run", 0, "warning: tool.c is newer than tool");
    project.shell("echo >>store.c");
    project.expect("run", 4, "store.c is newer than server");
}
