//! Tests the pairs of suites that expect an empty database, or that start their own server.

use crate::{
    empty_runs::Project,
    support::{files_below, squall, text},
};
use std::fs;

const SWEEP: &str = "sweep scenarios/requests.yaml --jobs 1";
const LOST_EDIT: &str =
    r#"A is PATCH /cards/7 {"color": "new"}, and B is PATCH /cards/7 {"note": "new"}"#;

/// Returns the project that `init` writes for these tests, with the variables in `env`.
fn board(env: &str, tests: &str, options: &[&str]) -> Project {
    let project = Project::new();
    project.write("board.py", include_str!("board.py"));
    project.write("test_board.py", include_str!("test_board.py"));
    _ = fs::remove_file(project.path().join("system.yaml"));
    let test = format!("{env} /usr/bin/python3 -S test_board.py {tests}");
    let out = squall(
        project.path(),
        &[&["init", "--test", &test], options].concat(),
    );
    assert!(out.status.success(), "{}", text(&out.stderr));
    project
}

#[test]
#[ignore = "slow; CI runs it"]
fn the_races_of_a_server_that_the_tests_start_are_found_and_told_plainly() {
    let parts = [
        LOST_EDIT,
        "B is the same request from another user",
        "- B: write board.db",
    ];
    let report = board("", "color note claim", &[]).expect(SWEEP, 1, &parts);
    assert_eq!(report.matches("FAIL  request-race-").count(), 2, "{report}");
    for noise in ["no-panic", "bug:", "journal", "sync", "A or B"] {
        assert!(!report.contains(noise), "{report}");
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_template_that_goes_on_gives_the_runs_that_start_from_scratch() {
    let project = board("", "create claim", &[]);
    project.write("fixed", "");
    project.expect(
        &format!("{SWEEP} --recheck 100%"),
        0,
        &["POST /cards/*/claim"],
    );
}

#[test]
#[ignore = "slow; CI runs it"]
fn tests_that_need_an_empty_database_give_pairs() {
    let server = [
        "--binary",
        "/usr/bin/python3",
        "--",
        "-S",
        "board.py",
        "single",
    ];
    let project = board("HOST=localhost", "create", &server[..5]);
    project.expect(
        &format!("{SWEEP} --max-fail 1"),
        1,
        &["together: 201 and 201; in turn: 201 and 409"],
    );
    board("HOST=localhost", "create", &server).expect(SWEEP, 0, &["cut: POST /cards"]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_short_timeout_of_the_tests_hides_no_race() {
    let project = board("TIMEOUT=0.15", "color note", &[]);
    project.expect(
        &format!("{SWEEP} --max-fail 1"),
        1,
        &["the tests' timeout left under"],
    );
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_short_timeout_of_the_tests_skips_no_check() {
    let project = board("TIMEOUT=0.15", "color", &[]);
    project.write("fixed", "");
    project.expect("run --seed 0", 0, &["VALID"]);
    let system = fs::read_to_string(project.path().join("system.yaml")).unwrap();
    project.write(
        "system.yaml",
        &(system + "checks: { never: { run: [/bin/false] } }\n"),
    );
    let report = squall(project.path(), &["run", "--seed", "0"]);
    let shown = text(&report.stdout);
    assert!(
        !report.status.success() && shown.contains("never"),
        "{shown}"
    );
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_secret_in_a_path_is_neither_stored_nor_an_obstacle() {
    let project = board("", "hook", &[]);
    project.write(".env", "API_TOKEN=xyzzyxyzzy1\n");
    project.expect(&format!("{SWEEP} --max-fail 1"), 1, &["request-race"]);
    for path in files_below(&project.path().join("reports")) {
        let content = String::from_utf8_lossy(&fs::read(&path).unwrap()).into_owned();
        assert!(!content.contains("xyzzy"), "{}", path.display());
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn tests_that_go_on_during_a_pair_give_no_verdict() {
    let project = board("", "poll", &[]);
    project.write("fixed", "");
    project.expect(SWEEP, 4, &["run one at a time"]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_teardown_after_a_timeout_is_no_race() {
    for (owner, code, part) in [
        ("socket", 0, "paired: POST /count"),
        ("runner", 4, "give up before their end"),
    ] {
        let project = Project::new();
        project.write("test_teardown.py", include_str!("test_teardown.py"));
        let test = format!("/usr/bin/python3 -S test_teardown.py 0.05 {owner}");
        let out = squall(project.path(), &["init", "--test", &test]);
        assert!(out.status.success(), "{}", text(&out.stderr));
        project.expect(SWEEP, code, &[part]);
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_kept_takeover_is_not_fixed_by_removing_its_test() {
    let project = board("", "claim", &[]);
    project.expect(&format!("{SWEEP} --max-fail 1"), 1, &["request-race"]);
    project.expect("keep --name claim --exact", 0, &[]);
    let verify = "verify scenarios/regressions/claim.yaml --budget 1h --jobs 1";
    project.expect(verify, 1, &["NOT FIXED"]);
    let system = fs::read_to_string(project.path().join("system.yaml")).unwrap();
    project.write("system.yaml", &system.replace("\"claim\"", "\"create\""));
    project.expect(
        verify,
        4,
        &["the tests did not send request number 1 to `POST /cards/*/claim`"],
    );
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_the_fix_of_a_takeover_is_accepted() {
    let project = board("", "color note", &[]);
    project.expect(&format!("{SWEEP} --max-fail 1"), 1, &["request-race"]);
    project.expect("keep --name edit", 0, &[]);
    project.write("fixed", "");
    project.expect("verify --budget 1h", 0, &["FIXED"]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn tests_that_fail_halfway_are_no_pass_until_that_is_accepted() {
    let project = board("", "color no-such-test note", &[]);
    project.write("fixed", "");
    let line = "allow_untested: [test]";
    project.expect(SWEEP, 4, &["fails without any fault", line]);
    let scenario = fs::read_to_string(project.path().join("scenarios/requests.yaml")).unwrap();
    project.write("scenarios/requests.yaml", &(scenario + line));
    project.expect(SWEEP, 0, &[]);
}

#[test]
#[ignore = "starts Python; CI runs it"]
fn a_test_client_without_sockets_tests_nothing() {
    let advice = "your-tests.md#a-test-client-without-sockets";
    board("", "direct", &[]).expect(SWEEP, 4, &[advice]);
}
