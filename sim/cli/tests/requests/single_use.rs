//! Tests the pairs of a token that is the same as its replacement until the clock ticks.

use crate::{empty_runs::Project, support::squall};
use std::fs;

const SWEEP: &str = "sweep --max-fail 1 --jobs 1 --cause-share 0%";
const RACE: &str = "POST /refresh with its copy: together: 200 and 200; in turn: 200 and 401";

/// Returns a service whose tokens change every `tick` seconds, and expire after `life` seconds.
fn tokens(tick: f32, life: f32) -> Project {
    let project = Project::with_program("int main(void) {}");
    project.write("tokens.py", include_str!("tokens.py"));
    let settings =
        "format = 1\nsystem = 'system.yaml'\nscenarios = ['s.yaml']\ncheap_repeats = true\n";
    project.write("squall.toml", settings);
    let system = format!(
        "format: 1
name: tokens
binary: /usr/bin/python3
args: [-S, '{{system_dir}}/tokens.py', serve]
ports: {{ client: 8080 }}
env: {{ TICK: '{tick}', LIFE: '{life}' }}
guarantees: {{ durable: false }}
unsupported_faults: [preempt]
commands: {{ test: {{ run: [/usr/bin/python3, -S, '{{system_dir}}/tokens.py', test] }} }}
"
    );
    project.write("system.yaml", &system);
    let keys = "workloads: [commands: { clients: 1 }]\ncluster: { nodes: 1 }\nrequests: {}";
    // A token that lives for under a second has expired before it can show the effect of a login.
    project.scenario(600, &[keys, "\nallow_untested: [POST /login]"]);
    project
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_token_that_works_twice_is_found_whatever_its_clock_and_its_life() {
    for (tick, life, age) in [
        (1.0, 900.0, " (sent 1.1s after"),
        (60.0, 900.0, " (sent 65s after"),
        (15.0, 20.0, " (sent 16s after"),
        (0.000_001, 0.5, "\n"),
    ] {
        tokens(tick, life).expect(SWEEP, 1, &[&format!("{RACE}{age}")]);
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_token_that_expires_is_no_race() {
    for (life, paired) in [
        (0.5, "paired: POST /refresh"),
        (3.0, "paired: POST /login, POST /refresh"),
    ] {
        let project = tokens(1.0, life);
        project.write("fixed", "");
        let sweep = format!("{SWEEP} --verbose");
        project.expect(&sweep, 0, &[paired]);
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn the_data_of_tests_that_run_the_server_gets_older_too() {
    let project = Project::new();
    project.write("tokens.py", include_str!("tokens.py"));
    let test = "TICK=60 LIFE=900 /usr/bin/python3 -S tokens.py own-server";
    let init = squall(project.path(), &["init", "--test", test]);
    assert!(init.status.success(), "{init:?}");
    project.expect(SWEEP, 1, &[RACE, "with data that is 65s old"]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn an_export_waits_until_the_data_is_old_enough() {
    let project = tokens(60.0, 900.0);
    project.expect(SWEEP, 1, &[RACE]);
    project.expect("export --standalone out", 0, &[]);
    let data = fs::read_to_string(project.path().join("out/operations.json")).unwrap();
    let data: serde_json::Value = serde_json::from_str(&data).unwrap();
    assert_eq!(data["pair"]["age"], 65.0);
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_a_race_on_old_data_is_shrunk_kept_and_verified() {
    let project = tokens(1.0, 900.0);
    project.expect(SWEEP, 1, &[RACE]);
    project.expect("shrink", 0, &[]);
    project.expect("keep --name refresh", 0, &[]);
    project.expect("verify --budget 1h", 1, &["NOT FIXED"]);
    project.write("fixed", "");
    project.expect("verify --budget 1h", 0, &["FIXED"]);
}
