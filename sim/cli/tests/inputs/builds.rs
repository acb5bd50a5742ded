//! A program gets no verdict if its sources are known to have changed since it was built.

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

    // Earlier releases stored no list of sources, so the binary is tested as it is.
    project.shell("rm reports/tests/*/squall-build.json");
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
    const WARNING: &str = "warning: check.c has changed since check was built,";
    let project = Project::new(&[("check.c", "int main(void) { return 1; }")]);
    project.shell("cc -g -o check check.c");
    let test = "test --count 1 --cause-share 0% -- ./check";
    let verify = format!("verify {} --count 1", fail(&project, test));
    assert!(!project.expect(&verify, 1, "NOT FIXED").contains(WARNING));
    project.shell("sed -i s/1/0/ check.c");
    project.expect(&format!("{verify} --allow-stale"), 1, WARNING);
    let reason = r#""reason":"check.c has changed since check was built,"#;
    project.expect(&format!("{verify} --json"), 4, reason);
    project.expect(test, 4, "error: check.c has changed since check was built,");
    project.shell("cc -g -o check check.c");
    assert!(!project.run(test).1.contains(WARNING));
    // The program has the fix, but its source no longer does.
    project.shell("sed -i s/0/1/ check.c");
    project.expect(&verify, 4, "or pass --allow-stale");
}

/// Returns a project with the sources of a correct `server`, which the script `build` compiles.
fn built_with(build: &str) -> Project {
    let system = "format: 1\nname: app\nbinary: ./server\nargs: [none]\nports: { client: 8080 }\n\
        setup: []\nprotocol: http\nhttp: { register: { read: 'GET /{key}', write: 'PUT /{key}?{value}' } }\n";
    let scenario = "format: 1\nname: s\nduration: 1s\ncluster: { nodes: 1 }\n\
        workloads: [register: { clients: 1, keys: 1, think: 200ms }]\n";
    let project = Project::new(&[
        ("system.yaml", system),
        ("scenarios/s.yaml", scenario),
        ("squall.toml", "format = 1\nsystem = \"system.yaml\"\n"),
        ("limits.h", "#define LIMIT 1\n"),
        ("log.c", "int log_level(void) { return 1; }\n"),
    ]);
    let source = crate::support::root().join("sim/cli/tests/known_failures/store.c");
    project.shell(&format!("cp '{}' store.c; {build}", source.display()));
    project
}

/// What `squall run` must do about a source.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Reaction {
    Runs,
    Warns,
    Stops,
}

use Reaction::{Runs, Stops, Warns};

#[track_caller]
fn expect_after(project: &Project, script: &str, expected: Reaction) {
    // Otherwise, the edit may get the same modification time as the build.
    project.shell(&format!("sleep 0.02; {script}"));
    let (code, all) = project.run("run");
    let found = match code {
        0 if all.contains("server may lack an edit") => Warns,
        0 => Runs,
        4 if all.contains(" has changed since ") => Stops,
        _ => panic!("{script}: {all}"),
    };
    assert_eq!(found, expected, "{script}: {all}");
}

#[test]
#[ignore = "makes several runs; CI runs it"]
fn an_edited_source_stops_a_pass_but_a_checkout_does_not() {
    let project = built_with("cc -g -o server store.c; cp store.c ../built.c");
    expect_after(&project, "", Runs);
    expect_after(&project, "touch store.c", Runs);
    expect_after(&project, "echo >>store.c", Stops);
    project.expect("sweep --junit reports/j.xml", 4, "store.c has changed");
    let junit = std::fs::read_to_string(project.at("reports/j.xml")).unwrap();
    assert!(junit.contains("store.c has changed"), "{junit}");
    expect_after(&project, "touch -d 2001-01-01 store.c", Stops);
    // This is what `git stash` and `git checkout` do.
    expect_after(&project, "rm store.c; cp ../built.c store.c", Runs);
    expect_after(&project, "echo >>store.c; touch server", Runs);
    // The program may have an edit that its source has lost.
    expect_after(&project, "cp ../built.c store.c", Stops);
}

#[test]
fn a_newer_source_with_unknown_former_contents_stops_nothing() {
    let project = built_with("cc -g -o server store.c");
    expect_after(&project, "echo >>store.c", Warns);
}

#[test]
fn a_file_that_no_exact_list_names_is_not_a_source() {
    let project = built_with("cc -g -o server store.c");
    expect_after(&project, "", Runs);
    let namesakes = "mkdir tools; echo '#include \"gen.h\"' >tools/store.c; : >tools/gen.h";
    expect_after(&project, namesakes, Runs);
    // The symbols of this build have the name `store.c`, but not its directory.
    expect_after(&project, "cc -o server store.c", Runs);
    expect_after(&project, "echo >>store.c", Runs);
}

#[test]
#[ignore = "makes several runs; CI runs it"]
fn each_kind_of_exact_list_stops_a_pass() {
    let library = "cc -g -shared -fPIC -o liblog.so log.c
        cc -o server store.c -L. -Wl,--no-as-needed,-rpath,'$ORIGIN' -llog";
    let separate = "cc -g -o server store.c; objcopy --only-keep-debug server server.debug
        objcopy --strip-all --add-gnu-debuglink=server.debug server";
    for (build, source) in [
        ("cc -s -MD -include limits.h -o server store.c", "limits.h"),
        (
            "mkdir b; cd b; cc -gdwarf-4 -o ../server ../store.c",
            "store.c",
        ),
        (library, "log.c"),
        (separate, "store.c"),
    ] {
        let project = built_with(build);
        expect_after(&project, "", Runs);
        expect_after(&project, &format!("echo >>{source}"), Stops);
    }
}

#[test]
#[ignore = "makes several runs; CI runs it"]
fn a_hash_in_the_debug_information_decides_without_an_earlier_run() {
    // These are the directives that clang writes. Assemblers differ in the order of the hash's bytes.
    for order in ["cat", "tac"] {
        let project = built_with(&format!(
            r#"md5=0x$(md5sum <log.c | cut -c-32 | fold -w2 | {order} | tr -d '\n')
            printf '.file 0 "%s" "log.c" md5 %s\n' "$PWD" $md5 >log.s
            printf '.file 1 "log.c" md5 %s\n.loc 1 1\nnop\n' $md5 >>log.s
            cc -c -gdwarf-5 log.s; cc -z noexecstack -o server store.c log.o"#
        ));
        expect_after(&project, "touch log.c", Runs);
        expect_after(&project, "echo >>log.c", Stops);
        expect_after(&project, "touch server", Warns);
    }
}

#[test]
fn an_old_build_that_the_command_line_names_is_tested() {
    let project = built_with("cc -g -o server store.c; cp server old");
    project.expect("run --node-binary ./old", 0, "VALID");
    project.shell("echo >>store.c; cc -g -o server store.c");
    project.expect("run --node-binary ./old", 0, "old may lack an edit");
}

#[test]
fn the_earlier_version_of_an_upgrade_may_be_old() {
    let project = built_with("cc -g -o server store.c");
    expect_after(&project, "", Runs);
    let upgrade = "echo >>store.c; cc -g -o next store.c
        echo 'upgrade: { binary: ./next }' >>system.yaml";
    expect_after(&project, upgrade, Runs);
    expect_after(&project, "echo >>store.c", Stops);
}

#[test]
#[ignore = "needs Go; CI runs it"]
fn a_go_program_is_stale_only_after_an_edit_to_a_package_that_it_imports() {
    let system = "format: 1\nname: app\nbinary: ./server\nports: { client: 8080 }\n\
        checks: { ok: { run: ['true'] } }\n";
    let server = "package main\nimport \"net\"\n\
        func main() { l, _ := net.Listen(\"tcp\", \":8080\"); for { l.Accept() } }\n";
    let project = Project::new(&[
        ("go.mod", "module example.test/app\ngo 1.19\n"),
        ("cmd/server/main.go", server),
        ("cmd/cli/dial.go", "package main\nfunc main() {}\n"),
        ("system.yaml", system),
        ("squall.toml", "format = 1\nsystem = \"system.yaml\"\n"),
        (
            "scenarios/s.yaml",
            "format: 1\nname: s\nduration: 1s\ncluster: { nodes: 1 }\n",
        ),
    ]);
    expect_after(
        &project,
        "go build -ldflags=-s -o server ./cmd/server",
        Runs,
    );
    expect_after(&project, "echo >>cmd/cli/dial.go", Runs);
    expect_after(&project, "echo >>cmd/server/main.go", Stops);
}
