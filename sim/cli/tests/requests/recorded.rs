//! Tests that pairs follow from what the recorded requests did, and that a suite without any does not pass.

use crate::{
    empty_runs::Project,
    support::{files_below, squall, text},
};
use std::{fs, io::Read};

const SWEEP: &str = "sweep s.yaml --max-fail 1 --cause-share 0%";
const TESTS: &str = "workloads: [commands: { clients: 1 }]\ncluster: { nodes: 1 }\n";
const POWER_LOSS: &str = "faults: [{ at: 0s, kill: { target: n1, restart_after: 100ms } }]";

fn wallet() -> Project {
    let project = Project::with_program("int main(void) {}");
    project.write("wallet.py", include_str!("wallet.py"));
    project.write("test_wallet.py", include_str!("test_wallet.py"));
    let settings = "format = 1\nsystem = 'system.yaml'\ncheap_repeats = true\n";
    project.write("squall.toml", settings);
    let system = "format: 1
name: wallet
binary: /usr/bin/python3
args: [-S, '{system_dir}/wallet.py', '{param.mode}']
ports: { client: 80 }
unsupported_faults: [preempt]
params:
  mode: [racy, locked, split, broken]
  kind: [plain, rpc, rpc-tip, total-paid, download, link, payment, own-server, upload]
commands:
  tests: { run: [/usr/bin/python3, -S, '{system_dir}/test_wallet.py', '{first.ip}', '{param.kind}'] }
";
    project.write("system.yaml", system);
    project.scenario(600, &[TESTS, "requests: {}"]);
    project
}

#[test]
#[ignore = "slow; CI runs it"]
fn operations_at_one_url_are_paired_and_have_their_own_bugs() {
    let project = wallet();
    for (kind, bug) in [("rpc", "post-rpc-withdraw-"), ("rpc-tip", "post-rpc-tip-")] {
        project.expect(&format!("{SWEEP} --set kind={kind} --json"), 1, &[bug]);
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn no_name_method_or_large_response_hides_a_race() {
    let project = wallet();
    for (kind, request) in [
        ("total-paid", "POST /tip/"),
        ("link", "GET /withdraw/"),
        ("download", "POST /withdraw/"),
    ] {
        let parts = ["request-race", request];
        project.expect(&format!("{SWEEP} --set kind={kind}"), 1, &parts);
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_pair_that_appends_more_than_any_order_is_undecided_until_that_is_accepted() {
    let project = wallet();
    let sweep = format!("{SWEEP} --set kind=payment");
    let line = r#"allow_untested: ["undecided POST /pay/*"]"#;
    project.expect(&sweep, 4, &[line]);
    project.scenario(600, &[TESTS, "requests: {}\n", line]);
    project.expect(&sweep, 0, &[]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_recorded_write_that_nothing_tests_is_unknown_until_that_is_accepted() {
    let project = wallet();
    let sweep = format!("{SWEEP} --set kind=upload --set mode=locked");
    let line = r#"allow_untested: ["POST /tip/jar"]"#;
    project.expect(&sweep, 4, &[line]);
    project.scenario(600, &[TESTS, "requests: {}\n", line]);
    project.expect(&sweep, 0, &[]);
    project.scenario(600, &[TESTS, "requests: { except: ['POST /tip/*'] }"]);
    let report = project.expect(&sweep, 0, &["`except` covers it"]);
    assert!(!report.contains("matches no request"), "{report}");
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_check_and_a_write_under_separate_locks_are_no_fix() {
    let project = wallet();
    let system = fs::read_to_string(project.path().join("system.yaml")).unwrap();
    project.write("system.yaml", &system.replace("[preempt]", "[]"));
    project.expect(SWEEP, 1, &["request-race"]);
    project.expect("keep --name race --exact", 0, &[]);
    let verify = "verify scenarios/regressions/race.yaml --budget 1h --set mode=split";
    project.expect(verify, 1, &["NOT FIXED", "stalled threads"]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_pass_accounts_for_every_request_and_ignored_field() {
    let sweep = format!("{SWEEP} --set kind=download --set mode=locked --json");
    let json: serde_json::Value = serde_json::from_str(&wallet().expect(&sweep, 0, &[])).unwrap();
    let claim = |name: &str| {
        let mut all = json["claims"].as_array().unwrap().iter();
        all.find(|it| it["claim"] == name).expect(name).clone()
    };
    assert_eq!(claim("POST /withdraw/*")["result"], "held");
    assert!(claim("GET /show/*")["covered_by"].is_string(), "{json}");
    assert_eq!(claim("GET /export")["result"], "not-tested");
    assert_eq!(json["scenarios"][0]["ignored_fields"][0], "id");
}

#[test]
#[ignore = "starts Python; CI runs it"]
fn tests_that_only_reach_their_own_server_test_nothing() {
    let project = wallet();
    project.scenario(2, &[TESTS, POWER_LOSS]);
    project.expect("run s.yaml --set kind=own-server", 4, &["UNKNOWN"]);
}

#[test]
#[ignore = "starts Python; CI runs it"]
fn tests_that_fail_without_faults_are_no_bug_of_recovery() {
    let project = wallet();
    project.scenario(2, &[TESTS, POWER_LOSS]);
    for command in ["run", "sweep"] {
        let out = squall(project.path(), &[command, "s.yaml", "--set=mode=broken"]);
        let shown = text(&out.stderr);
        assert_eq!(out.status.code(), Some(4), "{shown}");
        for part in ["fail without any fault", "KeyError", "no such table"] {
            assert!(shown.contains(part), "{shown}");
        }
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn no_stored_or_exported_file_has_a_secret_of_the_requests() {
    let project = wallet();
    let dotenv = "PASSWORD=xyzzyxyzzy1\nAPI_TOKEN=xyzzyxyzzy2\nAPI_KEY=xyzzyxyzzy/3+\n";
    project.write(".env", dotenv);
    let mut outputs = vec![project.expect(SWEEP, 1, &["request-race"])];
    for options in ["--trace 0s..600s", "--packets packets.pcapng"] {
        let line = format!("replay {options}");
        let out = squall(project.path(), &Vec::from_iter(line.split(' ')));
        outputs.push(text(&out.stdout));
    }
    for line in [
        "keep --name race --exact",
        "export --out plain.zip",
        "export --portable --out portable.zip",
        "export --standalone standalone",
    ] {
        outputs.push(project.expect(line, 0, &[]));
    }
    let draft = fs::read_to_string(project.path().join("standalone/report.md")).unwrap();
    assert!(draft.contains("may read every file"), "{draft}");
    assert!(outputs[1].contains("?key=****") && project.path().join("packets.pcapng").exists());
    let mut files = Vec::from_iter(outputs.into_iter().map(|it| ("output".into(), it.into())));
    for path in files_below(project.path()) {
        if path.extension().is_some_and(|it| it == "zip") {
            let mut archive = zip::ZipArchive::new(fs::File::open(path).unwrap()).unwrap();
            for index in 0..archive.len() {
                let (mut entry, mut bytes) = (archive.by_index(index).unwrap(), Vec::new());
                entry.read_to_end(&mut bytes).unwrap();
                files.push((entry.name().unwrap().to_string(), bytes));
            }
        } else if path != project.path().join(".env") {
            files.push((path.display().to_string(), fs::read(path).unwrap()));
        }
    }
    // The marker, and its three alignments in base64.
    let markers = ["xyzzyxyzzy", "eHl6enl4eXp6", "eXp6eXh5enp5", "enp5eHl6"];
    for (name, bytes) in &files {
        let content = String::from_utf8_lossy(bytes);
        assert!(!markers.iter().any(|it| content.contains(it)), "{name}");
    }
    let kept = fs::read_to_string(project.path().join("scenarios/regressions/race.yaml"));
    assert!(kept.unwrap().contains("${env.API_TOKEN}"));
    project.expect("replay --run-programs portable.zip", 1, &["request-race"]);
    fs::remove_file(project.path().join(".env")).unwrap();
    project.expect(
        "run scenarios/regressions/race.yaml",
        4,
        &["need the secret"],
    );
}
