//! The user's files as a program sees them, and what saved runs reveal of them.

use crate::support::{binary, command, expect_exit};
use std::fs;
use tempfile::TempDir;

/// Runs the shell script `steps`, in which `$0` is Squall and `once` runs the script `test` as a test.
#[track_caller]
fn expect_success(test: &str, steps: &str) -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    let system = "format: 1\nname: s\nbinary: sh\nargs: [-ex, test.sh]\ntest: {}\n";
    let scenario = "format: 1\nname: x\ncluster: { nodes: 1 }\nduration: 9s\n";
    for (name, text) in [
        ("system.yaml", system),
        ("x.yaml", scenario),
        ("test.sh", test),
    ] {
        fs::write(dir.path().join(name), text).unwrap();
    }
    let script = format!("once() {{ \"$0\" run x.yaml --system system.yaml --save; }}\n{steps}");
    let mut shell = command("sh");
    shell.args(["-exc", &script]).arg(binary());
    expect_exit(&shell.current_dir(&dir).output().unwrap(), 0);
    dir
}

#[test]
fn saved_runs_and_exports_omit_what_a_program_read() {
    let dir = expect_success(
        "set +x; . ./.env; cat .env | cat >/tmp/copy; /bin/true $NOTE",
        r#"echo NOTE=open-sesame >.env; once; run=reports/latest/x/0
test -z "$(find reports -type f -exec zcat -f {} + | grep -a sesame)"
"$0" replay $run --system system.yaml 2>&1 | tee shown; test -z "$(grep -i differ shown)"
"$0" replay $run --system system.yaml --system-calls 0s..9s >calls; grep sesame calls
gzip <calls >$run/calls.log.gz; "$0" export $run --out run.zip"#,
    );
    let exported = squall_engine::bundle::RunInput::open(&dir.path().join("run.zip")).unwrap();
    let log = exported.path.join("calls.log.gz");
    let calls = expect_exit(&command("zcat").arg(log).output().unwrap(), 0);
    assert!(
        calls.contains(".env") && !calls.contains("sesame"),
        "{calls}"
    );
}

#[test]
fn files_keep_their_modes() {
    expect_success(
        r#"test "$(stat --printf '%a ' /given /given/* in/600)" = '755 444 600 644 644 700 755 600 '
cp -r /given copy; cp /given/6* copy; rm -r copy"#,
        "mkdir in; for mode in 444 600 644 664 700 755; do install -m $mode /dev/null in/$mode; done
echo 'mounts: { /given: in }' >>system.yaml; once",
    );
}

#[test]
fn temporary_files_are_not_part_of_the_project() {
    expect_success(
        r#": >/tmp/made; test -z "$(find . -name '.squall*' -o -name made)"; test ! -e .squall
mv /tmp/made ."#,
        "once",
    );
}

#[test]
fn saved_runs_are_hidden_beside_other_files_in_reports() {
    expect_success(
        r#"test -e reports/notes; test -z "$(find . -name plan.yaml)""#,
        "mkdir reports; : >reports/notes; once; once",
    );
}
