//! Tests of new addresses, `membership` commands and DNS faults.

use crate::{
    empty_runs::Project,
    support::{expect_exit, files_below, squall, text},
};
use std::{fs, os::unix::fs::PermissionsExt as _};

const INVALID: i32 = 1;
const UNKNOWN: i32 = 4;

const RUN: &str = "run s.yaml --system system.yaml --save";
const IDLE: &str = "workloads: []\ncluster: { nodes: 3 }\n";
const LOAD: &str = "workloads: [register: { clients: 2, keys: 1, think: 200ms }]
cluster: { nodes: 3 }\nliveness: { within: 3s, overtime: 0s }\n";

/// A role whose members change, and one that watches it.
const MEMBERS: &str = "args: [-c, 'echo boot {role} {cluster_state} {db.peers}; exec sleep 999']
peers: { each: '{name}' }
nodes: { db: { count: 2 }, proxy: { count: 1 } }
checks:
  names: { on: proxy, run: [sh, -c, 'echo sees {db.peers} $(getent ahostsv4 db | grep STREAM)'] }
";

fn project(system: &str) -> Project {
    let project = Project(tempfile::tempdir().unwrap(), "");
    project.write(
        "system.yaml",
        &format!("format: 1\nname: d\nsetup: []\n{system}\n"),
    );
    project
}

/// Returns a project whose nodes run `sh`.
fn shell(keys: &str) -> Project {
    project(&format!("binary: sh\n{keys}"))
}

/// Returns a project whose nodes run `store.py`. `names` is `cached` or `fresh`.
fn store(names: &str, keys: &str) -> Project {
    let project = project(&format!(
        "binary: ./store.py\nargs: ['{{ip}}', {names}]\nports: {{ client: 80 }}\nprotocol: http
http: {{ register: {{ read: 'GET /{{key}}', write: {{ method: PUT, path: '/{{key}}={{value}}', body: '' }} }} }}
{keys}"
    ));
    project.write("store.py", include_str!("deployment/store.py"));
    let executable = fs::Permissions::from_mode(0o755);
    fs::set_permissions(project.path().join("store.py"), executable).unwrap();
    project
}

/// Returns the rest of each line that `node` has printed after `prefix`, in the only saved run.
fn printed(project: &Project, node: &str, prefix: &str) -> Vec<String> {
    let files = files_below(&project.path().join("reports"));
    let log = files.iter().find(|it| it.ends_with(format!("{node}.log")));
    let (log, marker) = (
        fs::read_to_string(log.unwrap()).unwrap(),
        format!("stdout| {prefix} "),
    );
    let rests = log.lines().filter_map(|line| line.split_once(&marker));
    rests.map(|(_, rest)| rest.to_string()).collect()
}

#[test]
fn placeholders_files_and_names_follow_the_addresses() {
    let project = shell(
        "args: [-c, 'echo boot {ip} $(cat conf own); echo id $(cat /etc/machine-id); echo >> own; \
         exec sleep 999']
peers: { each: '{ip}' }
files: { conf: '{ip} ', own: '{ip}' }
checks: { names: { run: [sh, -c, 'echo sees {peers} $(getent ahosts n2 | grep STREAM)'] } }",
    );
    let faults = "faults:
  - { at: 1s, kill: { target: all, restart_after: 100ms, address: reused } }
  - { at: 3s, restart: { target: n1, address: new } }
  - { at: 5s, stop: { target: n2, grace: 100ms, address: reused } }
exam: []";
    project.scenario(6, &[IDLE, faults]);
    project.expect(RUN, 0, &[]);
    assert_eq!(
        printed(&project, "n1", "boot"),
        [
            "10.0.0.1 10.0.0.1 10.0.0.1",
            "10.0.0.2 10.0.0.2 10.0.0.1",
            "10.0.2.1 10.0.2.1 10.0.0.1"
        ]
    );
    let mut ids = printed(&project, "n1", "id");
    ids.dedup();
    assert_eq!(ids.len(), 1, "{ids:?}");
    assert_eq!(
        printed(&project, "n1", "sees"),
        ["10.0.2.1,10.0.0.2,10.0.0.1 10.0.0.2 STREAM n2"]
    );
}

#[test]
fn dns_responses_fail_come_late_and_are_stale() {
    let project = shell(
        r#"args: [-c, 'while sleep 1; do echo "found $(getent hosts n1 | cut -d" " -f1)."; done']
checks: { ok: { run: ['true'] } }"#,
    );
    let faults = "faults:
  - { at: 500ms, dns: { fail: { target: n2, for: 1s } } }
  - { at: 1500ms, dns: { fail: { target: n2, error: nxdomain, for: 1s } } }
  - { at: 2500ms, dns: { stale: { target: n2, for: 1s } } }
  - { at: 2700ms, restart: { target: n1, address: new } }
  - { at: 4500ms, dns: { slow: { target: n2, by: 20s, for: 20s } } }";
    project.scenario(26, &[IDLE, faults]);
    project.expect(RUN, 0, &[]);
    assert_eq!(
        printed(&project, "n2", "found")[1..6],
        [".", ".", "10.0.0.1.", "10.0.2.1.", "."]
    );
}

#[test]
fn a_name_gets_its_new_address_only_when_its_node_starts() {
    let project = shell(
        r#"args: [-c, 'while sleep 1; do echo found $(getent hosts n1 db | cut -d" " -f1); done']
nodes: { db: { count: 1 }, proxy: { count: 2 } }
checks: { ok: { run: ['true'] } }"#,
    );
    let fault = "faults: [{ at: 500ms, kill: { target: n1, restart_after: 2s, address: new } }]";
    project.scenario(4, &[IDLE, fault]);
    project.expect(RUN, 0, &[]);
    let mut found = printed(&project, "n2", "found");
    assert_eq!(found[1], found[0]);
    found.dedup();
    assert_eq!(found, ["10.0.0.1 10.0.0.1", "10.0.2.1 10.0.2.1"]);
}

#[test]
fn a_dns_fault_that_changes_no_response_is_untested() {
    let project = shell(
        "args: [-c, 'while sleep 1; do getent hosts n1; done']\nchecks: { ok: { run: ['true'] } }",
    );
    let fault = "faults: [{ at: 500ms, dns: { stale: { target: n2, for: 2s } } },
  { at: 600ms, restart: { target: n3, address: new } }]";
    project.scenario(3, &[IDLE, fault]);
    project.expect(RUN, UNKNOWN, &["`dns-stale` was not tested"]);
}

#[test]
fn commands_add_and_remove_the_members_of_a_role() {
    let project = shell(&format!(
        "{MEMBERS}membership:
  role: db
  add: {{ on: member, run: [sh, -c, 'echo adds {{member.ip}}; test -e tried || ! touch tried'] }}
  remove: {{ on: all, run: [sh, -c, 'echo removes {{member.name}}'] }}"
    ));
    let faults = "sometimes: [member-added, member-removed]
faults: [{ at: 1s, grow: {} }, { at: 5s, replace: { target: n1 } }, { at: 9s, shrink: { target: n2 } }]";
    project.scenario(10, &[IDLE, faults]);
    project.expect(RUN, 0, &[]);
    assert_eq!(printed(&project, "n4", "adds"), ["10.0.0.4"; 2]);
    assert_eq!(printed(&project, "n5", "boot"), ["db existing n2,n4,n5"]);
    assert_eq!(printed(&project, "n3", "removes"), ["n1", "n2"]);
    assert_eq!(
        printed(&project, "n3", "sees"),
        ["n4,n5 10.0.0.4 STREAM db 10.0.0.5 STREAM"]
    );
}

#[test]
fn a_change_that_cannot_be_made_is_untested() {
    let project = shell(&format!(
        "{MEMBERS}membership: {{ role: db, add: {{ run: [sh, -c, 'echo no such flag; exit 2'] }}, \
         remove: {{ run: ['true'] }} }}"
    ));
    for (faults, reason) in [
        ("{ id: x, at: 1s, grow: {} }", "no such flag"),
        ("{ id: x, at: 1s, replace: { target: n1 } }", "no such flag"),
        (
            "{ id: x, at: 1s, shrink: { target: n3 } }",
            "it had no effect",
        ),
        (
            "{ at: 0s, shrink: { target: n1 } }, { id: x, at: 1s, shrink: { target: n2 } }",
            "it had no effect",
        ),
    ] {
        project.scenario(2, &[IDLE, "faults: [", faults, "]"]);
        project.expect(RUN, UNKNOWN, &["`x` was not tested", reason]);
    }
    project.scenario(8, &[IDLE, "swarm: { kinds: [grow] }"]);
    let sweep = "sweep s.yaml --system system.yaml --seeds 0..2";
    project.expect(sweep, UNKNOWN, &["`member-added` was not tested"]);
}

#[test]
fn a_script_rejects_membership_changes_and_dns_faults_by_name() {
    let project = shell(
        "args: [-c, 'exec sleep 999']\nmembership: { add: { run: ['true'] } }
checks: { few: { run: [test, '{node_count}', '=', '3'] } }",
    );
    let faults = "faults: [{ at: 1s, grow: {} }, { at: 0s, dns: { slow: { target: all, by: 1s, for: 1s } } }]";
    project.scenario(4, &[IDLE, faults]);
    project.expect(RUN, INVALID, &[]);
    let line = "export --system system.yaml --standalone out reports/latest/s/0";
    let output = squall(project.path(), &Vec::from_iter(line.split(' ')));
    let error = text(&output.stderr);
    assert!(!output.status.success(), "{error}");
    assert!(
        error.contains("(`grow`)") && error.contains("(`dns-slow`)"),
        "{error}"
    );
}

#[test]
#[ignore = "slow; CI runs it"]
fn clients_follow_the_addresses_and_the_members() {
    let project = store(
        "fresh",
        "tolerates: 0\nmembership: { add: { run: ['true'] }, remove: { run: ['true'] } }",
    );
    let faults = "clients: { sticky: n2 }\nfaults:
  - { at: 200ms, grow: {} }
  - { at: 1s, shrink: { target: n2 } }
  - { at: 2s, kill: { target: all, power_loss: true, restart_after: 100ms, address: new } }";
    project.scenario(5, &[LOAD, faults]);
    project.expect(RUN, 0, &[]);
    project.expect("replay --system system.yaml reports/latest/s/0", 0, &[]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_cached_address_is_the_cause_and_a_script_changes_it() {
    let project = store("cached", "");
    let faults = "clients: { sticky: n2 }
faults: [{ at: 1s, restart: { target: n1, address: new } }]";
    project.scenario(4, &[LOAD, faults]);
    let sweep = "sweep s.yaml --system system.yaml --seeds 0..1";
    project.expect(sweep, INVALID, &["needs a restart with another address"]);
    let line = "export --system system.yaml --standalone out reports/latest/s/0";
    expect_exit(&squall(project.path(), &Vec::from_iter(line.split(' '))), 0);
    let script = fs::read_to_string(project.path().join("out/reproduce.py")).unwrap();
    for line in [
        r#"run.change_address("n1", "10.0.2.1")"#,
        r#"control="address change""#,
    ] {
        assert!(script.contains(line), "{script}");
    }
}
