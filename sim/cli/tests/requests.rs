//! Tests the pairs and the cuts that `requests` makes of a sequential suite.

mod recorded;
mod single_use;
mod takeover;

use crate::empty_runs::Project;

const RACE: &str = "FAIL  request-race-";

pub fn bank(except: &str) -> Project {
    let project = Project::with_program("int main(void) {}");
    project.write("bank.py", include_str!("requests/bank.py"));
    project.write("test_bank.py", include_str!("requests/test_bank.py"));
    let settings = "format = 1\nsystem = 'system.yaml'\ncheap_repeats = true\n";
    project.write("squall.toml", settings);
    system(
        &project,
        "[/usr/bin/python3, -S, '{system_dir}/test_bank.py']",
    );
    let keys = format!("requests: {{ except: [{except}] }}");
    project.scenario(600, &["workloads: [commands: { clients: 1 }]\n", &keys]);
    project
}

fn system(project: &Project, test: &str) {
    let keys = "format: 1\nname: bank\nbinary: /usr/bin/python3\nports: { client: 80 }\nsetup: []\n\
        args: [-S, '{system_dir}/bank.py', '{role}', '{param.bug}']\n\
        params: { bug: [none, lost-update, moved, one-lock, lease, idle-lock, half-done, refund, ledger] }\n\
        nodes: { api: { count: 1 }, store: { count: 1 } }";
    let commands = format!("commands: {{ test: {{ phase: serial, run: {test} }} }}");
    project.write("system.yaml", &format!("{keys}\n{commands}\n"));
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_correct_service_passes_despite_ids_times_and_a_read_that_lags() {
    let lists = [
        "paired: ",
        "cut: POST /accounts, POST /accounts/*/deposits, POST /transfers",
    ];
    bank("").expect("sweep s.yaml --verbose", 0, &lists);
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_a_lost_update_is_explained_kept_and_not_fixed_by_moving_it() {
    let project = bank("");
    let story = [
        RACE,
        "with its copy: together: 200 and 200, then GET /accounts/1 has balance 50; in turn: 200 \
         and 200, then it has balance 100",
        "cause:  needs B to arrive before A's `POST /set`",
        "- A: its next call is held",
    ];
    let out = project.expect("sweep s.yaml --set bug=lost-update --max-fail 1", 1, &story);
    assert_eq!(out.matches(RACE).count(), 1, "{out}");
    project.expect(
        "replay",
        1,
        &["- B: gets 200", "requests"].map(|it| it.trim_start_matches("- ")),
    );
    project.expect("keep --name lost", 0, &[]);
    let kept =
        std::fs::read_to_string(project.path().join("scenarios/regressions/lost.yaml")).unwrap();
    assert!(
        kept.contains("/deposits") && kept.contains("/total"),
        "{kept}"
    );
    project.expect(
        "verify --set bug=moved",
        1,
        &["NOT FIXED", "`hold-call` at call 2"],
    );
    project.expect("verify --set bug=none", 0, &["FIXED"]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_missing_transaction_is_half_done_unless_its_endpoint_is_exempt() {
    let sweep = "sweep s.yaml --set bug=half-done --max-fail 1";
    let story = [
        "FAIL  half-done-",
        "POST /transfers is interrupted: it fails with 500 and its retry succeeds, but the data is \
         not as after the write",
        ", but after the write it has ",
    ];
    bank("").expect(sweep, 1, &story);
    let out = bank("POST /transfers").expect(&format!("{sweep} --verbose"), 0, &["paired: "]);
    let mentions = Vec::from_iter(out.lines().filter(|it| it.contains("/transfers")));
    assert!(
        matches!(mentions[..], [only] if only.contains("because `except` covers it")),
        "{out}"
    );
}

fn bank_that_closes_twice() -> Project {
    let project = bank("");
    let closes = r#"send("DELETE", f"/accounts/{payer}", None, token)"#;
    project.write(
        "test_bank.py",
        &format!("{}{closes}\n", include_str!("requests/test_bank.py")),
    );
    project
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_a_deletion_that_refunds_twice_fails_although_no_read_shows_it() {
    let project = bank_that_closes_twice();
    let story = "together: 200 and 200, and `POST /set` is called twice; \
         in turn: 200 and 404, and it is called once";
    project.expect("sweep s.yaml --set bug=refund", 1, &[story]);
    project.expect("sweep s.yaml --verbose", 0, &["DELETE /accounts/*"]);
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_a_refund_that_moves_into_a_file_is_not_called_fixed() {
    let project = bank_that_closes_twice();
    let doubt = "DELETE /accounts/* got a success status that it does not get in turn";
    project.expect("sweep s.yaml --set bug=ledger", 4, &[doubt]);
    project.expect("sweep s.yaml --set bug=refund", 1, &[]);
    project.expect("keep --name refund", 0, &[]);
    project.expect("verify --set bug=ledger", 4, &["UNKNOWN", doubt]);
    project.expect("sweep s.yaml --set bug=ledger", 4, &[doubt]);
    project.expect("verify --set bug=none", 0, &["FIXED"]);
}

/// Writes the plan `kept.yaml`, which sends a request together with its copy. `request` has the
/// request's keys, and `rest` is appended to the plan.
fn write_pair(project: &Project, request: &str, rest: &str) {
    let token = "headers: ['token: ${token}']";
    let plan = format!(
        "format: 1
name: kept
seed: '0'
world_seed: 1
system_file: bank
node_roles: [api, store]
cluster: {{ nodes: 2 }}
workloads: [commands: {{ clients: 1, seed: 1 }}]
duration: 600s
allow_early_faults: true
checkers: [no-panic]
resend:
  interrupt: hold-call
  to: 'n1:80'
  before: [{{ send: POST /sessions, keep: ['token = /token'] }}]
  request: {{ {request}, {token} }}
  with: {{ {request}, {token} }}
  after: [{{ send: GET /accounts/1, {token} }}]
{rest}
"
    );
    project.write("kept.yaml", &plan);
}

const MEASURED: &str = "attempts: 1, violation: no-panic/request-race, failed: 20, timings: 20";
const VERIFY: &str = "verify kept.yaml --count 1 --jobs 1 --budget 1h";

#[test]
#[ignore = "slow; CI runs it"]
fn a_second_refund_fails_and_is_not_fixed_by_moving_it_into_a_file() {
    let project = bank("");
    let regression = format!("regression: {{ {MEASURED} }}");
    write_pair(&project, "send: DELETE /accounts/1", &regression);
    let doubt = "got a success status that it does not get in turn";
    project.expect(&format!("{VERIFY} --set bug=refund"), 1, &["NOT FIXED"]);
    project.expect(
        &format!("{VERIFY} --set bug=ledger"),
        4,
        &["UNKNOWN", doubt],
    );
    project.expect("sweep kept.yaml --recheck 0% --set bug=ledger", 4, &[doubt]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_lost_update_is_not_fixed_by_moving_it_or_by_blaming_another_endpoint() {
    let project = bank("");
    let deposit = r#"send: POST /accounts/1/deposits, body: '{"amount": 50}'"#;
    let regression = format!("regression: {{ {MEASURED}, cause: post-transfers-0000 }}");
    write_pair(&project, deposit, &regression);
    let parts = ["NOT FIXED", "`hold-call` at call 2"];
    project.expect(&format!("{VERIFY} --set bug=moved"), 1, &parts);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_lock_that_another_writer_does_not_take_is_no_fix() {
    let project = bank("");
    let deposit = r#"send: POST /accounts/1/deposits, endpoint: POST /accounts/*/deposits, body: '{"amount": 50}'"#;
    let verify = VERIFY.replace("--count 1", "--count 2 --set bug=one-lock");
    let rest = |except| format!("  except: [{except}]\nregression: {{ {MEASURED} }}");
    write_pair(&project, deposit, &rest(""));
    project.expect(&verify, 1, &["NOT FIXED", "another partner", "/transfers"]);
    write_pair(&project, deposit, &rest("POST /transfers"));
    project.expect(&verify, 0, &["FIXED"]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_fix_that_rests_on_a_timer_or_an_idle_pool_is_none() {
    let project = bank("");
    let deposit = r#"send: POST /accounts/1/deposits, body: '{"amount": 50}'"#;
    write_pair(&project, deposit, &format!("regression: {{ {MEASURED} }}"));
    for (bug, condition) in [
        ("lease", "held for 2s more"),
        ("idle-lock", "while 32 other clients read"),
    ] {
        let parts = ["NOT FIXED", "but a variation fails", condition];
        project.expect(&format!("{VERIFY} --set bug={bug}"), 1, &parts);
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn sessions_that_a_kill_loses_do_not_hide_a_half_done_write() {
    let project = bank("");
    let token = "headers: ['token: ${token}']";
    let body = r#"body: '{"from": 1, "to": 2, "amount": 5}'"#;
    let resend = format!(
        "allow_early_faults: true
checkers: [no-panic]
resend:
  interrupt: kill
  call: 2
  to: 'n1:80'
  before: [{{ send: POST /sessions, keep: ['token = /token'] }}]
  request: {{ send: POST /transfers, {body}, {token} }}
  after: [{{ send: GET /accounts/1, {token} }}, {{ send: GET /accounts/2, {token} }}]"
    );
    project.scenario(600, &["workloads: [commands: { clients: 1 }]\n", &resend]);
    project.expect("run s.yaml --set bug=half-done", 1, &["half-done"]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_regression_keeps_the_read_that_exposes_a_wrong_fix() {
    let project = bank("");
    write_pair(&project, "send: DELETE /accounts/1", "");
    project.expect("run kept.yaml --set bug=refund", 1, &[]);
    project.expect("shrink --jobs 1 --out shrunk.yaml", 0, &[]);
    let read = |file| std::fs::read_to_string(project.path().join(file)).unwrap();
    assert!(!read("shrunk.yaml").contains("GET /accounts/1"));
    project.expect("keep shrunk.yaml --name blind", 2, &[]);
    // Earlier releases wrote only the comment.
    let unmarked = read("shrunk.yaml").replace("reduced: true", "");
    project.write("shrunk.yaml", &unmarked);
    project.expect("keep shrunk.yaml --name blind", 2, &[]);
    project.expect("keep --name refund --jobs 1", 0, &[]);
    let kept = read("scenarios/regressions/refund.yaml");
    assert!(
        kept.contains("GET /accounts/1") && kept.contains("reduced: false"),
        "{kept}"
    );
}

#[test]
#[ignore = "starts Python; CI runs it"]
fn a_check_that_fails_after_a_pair_is_a_violation() {
    let project = bank("");
    let system = std::fs::read_to_string(project.path().join("system.yaml")).unwrap();
    project.write(
        "system.yaml",
        &format!("{system}checks: {{ c: {{ run: ['false'] }} }}\n"),
    );
    write_pair(&project, "send: DELETE /accounts/1", "");
    project.expect("run kept.yaml", 1, &["failed a check"]);
}

#[test]
fn tests_without_visible_requests_are_unknown() {
    let project = bank("");
    let tls = r#"import socket; socket.create_connection(("api", 80)).send(b"\x16\x03\x01")"#;
    system(&project, &format!("[/usr/bin/python3, -S, -c, '{tls}']"));
    project.expect(
        "sweep s.yaml",
        4,
        &["`races` was not tested", "the tests use TLS"],
    );
}

#[test]
fn a_section_that_cannot_apply_is_refused() {
    let project = bank("");
    let pair = "request: { send: PUT /a }, with: { send: PUT /a }";
    for (keys, error) in [
        (
            "requests: {}\nswarm: {}".to_string(),
            "must differ only in the order",
        ),
        (
            "requests: {}\ncheckers: [liveness]".into(),
            "add that to `checkers`",
        ),
        (format!("resend: {{ {pair} }}"), "`resend` needs `to`"),
        (
            format!("resend: {{ to: 'n3:80', {pair} }}"),
            "that the cluster does not have",
        ),
        (
            format!("resend: {{ to: 'n1:80', interrupt: kill, {pair} }}"),
            "needs a hold",
        ),
        (
            "resend: { to: 'n1:80', request: { send: PUT /a } }".into(),
            "needs `with`",
        ),
        (
            "resend: { request: { send: /a } }".into(),
            "a request such as `GET /users/1`",
        ),
    ] {
        project.scenario(1, &["workloads: [commands: {}]\n", &keys]);
        let out = crate::support::squall(project.path(), &["lint", "s.yaml"]);
        let shown = crate::support::text(&[out.stdout, out.stderr].concat());
        assert!(
            !out.status.success() && shown.contains(error),
            "{keys}: {shown}"
        );
    }
}
