//! Tests of the `invariants` of system files, and of the rare error lines that sweeps list.

use crate::support::{expect_exit, files_below, squall, text};
use serde_json::Value;
use std::fs;
use tempfile::TempDir;

const INVALID: i32 = 1;
const UNKNOWN: i32 = 4;
const MALFORMED: i32 = 65;

const ONE_LEADER: &str = r"one-leader: { matches: 'leader in term (?<term>\d+)', unique: term }";

/// A node that prints a count of its starts, and never syncs it.
const COUNTER: &str = "n=$(($(cat n || echo 0) + 1)); echo count $n; echo count $((n + 1))\n\
    echo $((n + 1)) >n";

/// A directory with a system of three nodes, which run a script and then sleep. `$1` is a node's id.
pub(crate) struct Project(TempDir);

impl Project {
    pub(crate) fn new(script: &str, system: &str, scenario: &str) -> Project {
        let project = Project(tempfile::tempdir().unwrap());
        project.script(script);
        let start = "format: 1\nname: a\nbinary: sh\nargs: ['{system_dir}/node.sh', '{id}']";
        project.write("system.yaml", &format!("{start}\n{system}\n"));
        let start = "format: 1\nname: s\ncluster: { nodes: 3 }\nduration: 10s";
        project.write("s.yaml", &format!("{start}\n{scenario}\n"));
        project
    }

    pub(crate) fn with(script: &str, invariants: &[&str], scenario: &str) -> Project {
        let system = format!("invariants:\n  {}", invariants.join("\n  "));
        Project::new(script, &system, scenario)
    }

    pub(crate) fn script(&self, script: &str) {
        self.write("node.sh", &format!("{script}\nexec sleep 9999\n"));
    }

    pub(crate) fn write(&self, file: &str, text: &str) {
        fs::write(self.0.path().join(file), text).unwrap();
    }

    #[track_caller]
    pub(crate) fn expect(&self, line: &str, code: i32, parts: &[&str]) -> String {
        let system = (!line.starts_with("merge")).then_some("--system=system.yaml");
        let words = Vec::from_iter(line.split(' ').chain(system));
        let output = squall(self.0.path(), &words);
        let shown = expect_exit(&output, code);
        let all = shown.clone() + &text(&output.stderr);
        for part in parts {
            assert!(all.contains(part), "`{line}` lacks `{part}`:\n{all}");
        }
        shown
    }

    pub(crate) fn files(&self, name: &str) -> Vec<std::path::PathBuf> {
        let all = files_below(self.0.path()).into_iter();
        all.filter(|it| it.ends_with(name)).collect()
    }
}

#[test]
fn three_leaders_in_one_term_are_invalid() {
    let parts = [
        "violated an invariant: `one-leader`: it reported term 1, as n",
        "| leader in term 1",
    ];
    let project = Project::with("echo leader in term 1", &[ONE_LEADER], "");
    project.expect("run s.yaml", INVALID, &parts);
    project.script("echo leader in term $1; echo leader in term $1");
    project.expect("run s.yaml", 0, &["invariants"]);
}

#[test]
fn an_invariant_that_captures_nothing_is_not_a_pass() {
    let other = r"typo: { matches: 'laeder in term (?<term>\d+)', unique: term }";
    let script = "echo leader in term $1";
    let parts = [
        "`invariant/typo` was not tested",
        "no line of output matched",
    ];
    Project::with(script, &[ONE_LEADER, other], "").expect("run s.yaml", UNKNOWN, &parts);
}

#[test]
fn values_that_could_not_show_the_effect_of_a_fault_are_not_a_pass() {
    let rule =
        r"same: { matches: 'index (?<index>\d+) hash (?<hash>\d+)', agree: hash, per: index }";
    let kill = "faults: [{ at: 1s, kill: { target: n2, restart_after: 100ms } }]";
    let script = |hash| {
        let first = "test -e old || echo index 0 hash 0; : >old; sync";
        format!("{first}; sleep 4; echo index 7 hash {hash}")
    };
    let project = Project::with(&script("f$1"), &[rule], kill);
    let reason = ["`same` was not tested: no value of a restarted node was compared"];
    project.expect("run s.yaml", UNKNOWN, &reason);
    // The run ends before the nodes that the exam has restarted print a value.
    project.script(&script("5"));
    project.expect("run s.yaml", 0, &[]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_gap_fails_a_sweep_unless_it_is_accepted_or_optional() {
    let rule = r"rare: { matches: 'term (?<term>\d+) has (?<hash>\w+)', agree: hash, per: term";
    let (script, sweep) = ("echo leader in term $1 has x", "sweep s.yaml --count 2");
    let project = |keys: &str, scenario: &str| {
        Project::with(script, &[ONE_LEADER, &format!("{rule}{keys} }}")], scenario)
    };
    let parts = ["for the same `term`", "allow_untested: [invariant/rare]"];
    project("", "").expect(sweep, UNKNOWN, &parts);
    project("", parts[1]).expect(sweep, 0, &["accepted gaps"]);
    project("", "allow_untested: [invariant/rar]").expect(sweep, MALFORMED, &["invariant/rare"]);
    let optional = project(", required: false", "");
    optional.expect("run s.yaml", 0, &["the invariant `rare`: no two nodes"]);
    let sweep = "sweep s.yaml --count 20 --strict";
    optional.expect(sweep, UNKNOWN, &["`invariant/rare` was not tested"]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn an_invariant_can_use_the_patterns_and_the_roles_of_its_file() {
    let system = |on: &str| {
        format!(
            "leadership: {{ leader: 'leader in term (?<term>\\d+)' }}\n\
             nodes: {{ a: {{ count: 1 }}, b: {{ count: 2 }} }}\n\
             invariants: {{ one: {{ from: leader, unique: term, on: {on} }} }}"
        )
    };
    for (on, code, part) in [("a", UNKNOWN, "only one node"), ("b", INVALID, "`one`")] {
        let project = Project::new("echo leader in term 1", &system(on), "checkers: [no-panic]");
        project.expect("run s.yaml", code, &[part]);
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_restart_may_lower_a_value_only_if_that_is_allowed_or_data_was_destroyed() {
    let rule = r"counts: { matches: 'count (?<n>\d+)', never_decreases: n";
    let forgetful = "echo count 1; echo count 2; echo data >file; sync";
    let (kill, across) = (
        "kill: { target: n2, restart_after: 1s }",
        ", across_restarts: true",
    );
    for (script, keys, fault, code) in [
        (forgetful, "", kill, 0),
        (forgetful, across, kill, INVALID),
        (COUNTER, across, kill, 0),
        (forgetful, across, "wipe: { target: n2 }", 0),
        ("echo count 2; echo count 1", "", kill, INVALID),
    ] {
        let scenario = format!("faults: [{{ at: 3s, {fault} }}]\nexam: []");
        let project = Project::with(script, &[&format!("{rule}{keys} }}")], &scenario);
        let part = match (code, keys) {
            (0, _) => "1 fired",
            (_, "") => "which is lower than its n 2",
            _ => "before a restart",
        };
        project.expect("run s.yaml", code, &[part]);
    }
    let damage = format!(
        "faults: [{{ at: 2s, disk: {{ truncate: {{ target: n2 }} }} }}, {{ at: 5s, {kill} }}]\nexam: []"
    );
    let script = format!("{forgetful}; sleep 7; echo count 3");
    let project = Project::with(&script, &[&format!("{rule}{across} }}")], &damage);
    project.expect("run s.yaml", 0, &["2 fired"]);
}

#[test]
#[ignore = "needs python3; CI runs it"]
fn a_status_request_shows_a_node_that_is_cut_off() {
    let server = r#"
import socket, sys, time
listener, start, idle = socket.create_server(("0.0.0.0", 9000)), time.monotonic(), []
while True:
    peer, _ = listener.accept()
    request = peer.recv(999)
    is_wrong = sys.argv[1] == "3" and 4 < time.monotonic() - start < 6
    body = b"index=7 hash=%s\n" % (b"bad" if is_wrong else b"good")
    if request.startswith(b"GET /status "):
        peer.sendall(b"HTTP/1.0 200 OK\r\n\r\n" + body)
    elif request == b"stat\n":
        peer.sendall(body + b"index=7 hash=go")
        idle.append(peer)
        continue
    elif request:
        peer.sendall(b"HTTP/1.0 404 Not Found\r\n\r\n")
    peer.close()
"#;
    let rule = r"matches: 'index=(?<index>\d+) hash=(?<hash>\w+)', agree: hash, per: index";
    let wrong = "n3 violated an invariant: `same`: it reported hash bad for index 7";
    for (request, code, parts) in [
        (
            "get: /status",
            INVALID,
            [wrong, "n3| GET /status: index=7 hash=bad"],
        ),
        (r#"send: "stat\n""#, INVALID, [wrong, "hash=good"]),
        ("get: /status, every: 7s", 0, ["VALID", "invariants"]),
        (
            "get: /status, every: 60s",
            UNKNOWN,
            ["`same`", "after a fault"],
        ),
        ("get: /other", UNKNOWN, ["no response to GET /other", "404"]),
    ] {
        let system = format!(
            "ports: {{ admin: 9000 }}\ninvariants: {{ same: {{ {request}, port: admin, {rule} }} }}"
        );
        let scenario = "faults: [{ at: 2s, partition: { isolate: n3, for: 6s } }]";
        let project = Project::new("", "", &format!("{scenario}\nallow_untested: [faults]"));
        project.write("server.py", server);
        let start = "format: 1\nname: a\nbinary: python3\nargs: ['{system_dir}/server.py', '{id}']";
        project.write("system.yaml", &format!("{start}\n{system}\n"));
        project.expect("run s.yaml", code, &parts);
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_violation_is_grouped_shrunk_kept_and_verified_by_its_name() {
    let rule = r"counts: { matches: 'count (?<n>\d+)', never_decreases: n, across_restarts: true }";
    let scenario = "exam: []\nfaults:\n\
        - { at: 2s, pause: { target: n1, for: 1s } }\n\
        - { between: 4s..6s, kill: { target: one, restart_after: 1s } }";
    let leader = "echo leader in term $1";
    let broken = format!("{leader}; echo count 1; echo count 2");
    let project = Project::with(&broken, &[ONE_LEADER, rule], scenario);
    let title = "no-panic/invariant/counts";
    project.expect("sweep s.yaml --count 3", INVALID, &[title, "3 runs"]);
    project.expect("shrink", 0, &[]);
    project.expect("keep --name lost", 0, &[]);
    let [kept] = &project.files("lost.yaml")[..] else {
        panic!("`keep` must write one file");
    };
    let plan = fs::read_to_string(kept).unwrap();
    assert!(
        plan.contains("cause: counts") && !plan.contains("pause:"),
        "{plan}"
    );
    let verify = format!("verify {} --count 3", kept.display());
    project.expect(&verify, INVALID, &["NOT FIXED"]);
    project.script(&broken.replace("count", "total"));
    let reason = ["the invariant `counts`", "was not tested"];
    project.expect(&verify, UNKNOWN, &reason);
    project.expect(&format!("sweep {}", kept.display()), UNKNOWN, &reason);
    let reworded = "if test -e old; then echo count=0; else echo count 1; echo count 2; fi; : >old";
    project.script(&format!("{leader}; {reworded}"));
    project.expect(&verify, UNKNOWN, &reason);
    project.script(&format!("{leader}; {COUNTER}"));
    project.expect(&verify, 0, &["FIXED"]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn nothing_hides_a_violation() {
    let twice = "echo leader in term 1; sleep 1";
    for (script, system, scenario) in [
        (twice, "", "checkers: [liveness]"),
        (
            twice,
            "setup: []",
            "faults: [{ at: 2s, wipe: { target: n1 } }]",
        ),
        (&format!("{twice}; exit 3"), "ready: never", ""),
    ] {
        let system = format!("{system}\ninvariants: {{ {ONE_LEADER} }}");
        let title = ["no-panic/invariant/one-leader"];
        Project::new(script, &system, scenario).expect("sweep s.yaml --count 2", INVALID, &title);
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn reading_the_output_leaves_the_digest_unchanged() {
    let digest = |word: &str, system: &str| {
        let system = format!("checks: {{ c: {{ run: ['true'] }} }}\n{system}");
        let project = Project::new(&format!("echo {word} leader in term $1"), &system, "");
        project.expect("sweep s.yaml --count 1", 0, &[]);
        let records = fs::read_to_string(&project.files("records.jsonl")[0]).unwrap();
        let record: Value = serde_json::from_str(records.lines().next().unwrap()).unwrap();
        assert_eq!(record["error_lines"].is_array(), word == "error");
        record["digest"].as_str().unwrap().to_string()
    };
    let system = format!("invariants: {{ {ONE_LEADER} }}");
    assert_eq!(digest("error", &system), digest("other", ""));
}

#[test]
fn errors_in_invariants_are_located() {
    let base = r"matches: 'a (?<term>\d+)'";
    for (keys, at, message) in [
        (
            "BASE",
            "matches",
            "needs `unique`, `never_decreases` or `agree`",
        ),
        ("unique: term", "unique", "needs `matches` or `from`"),
        ("BASE, unique: trem", "trem", "has no group `trem`"),
        (
            "BASE, unique: term, per: shard",
            "shard",
            "has no group `shard`",
        ),
        (
            "BASE, unique: term, per: [term]",
            "[",
            "both the value and in `per`",
        ),
        (
            "BASE, unique: term, agree: x",
            "x }",
            "both `unique` and `agree`",
        ),
        ("BASE, unique: []", "[", "must not be empty"),
        (
            "BASE, unique: term, across_restarts: true",
            "true",
            "no effect",
        ),
        (
            "BASE, unique: term, every: 1s",
            "1s",
            "no effect without `get`",
        ),
        (
            "BASE, unique: term, get: /, every: 0s",
            "0s",
            "must be from 10ms",
        ),
        (
            "BASE, unique: term, get: status",
            "status",
            "the path of a URL",
        ),
        (
            "BASE, unique: term, get: /, port: admin",
            "admin",
            "no port `admin`",
        ),
        (
            "BASE, unique: term, get: '/{name}'",
            "'/",
            "cannot have placeholders",
        ),
        ("BASE, unique: term, on: db", "db", "no role `db`"),
        (
            "from: leader, unique: term",
            "leader",
            "have no pattern `leader`",
        ),
        (
            "from: leader, unique: term, send: x",
            "leader",
            "both `send` and `from`",
        ),
    ] {
        let line = format!("i: {{ {} }}", keys.replace("BASE", base));
        let place = format!("system.yaml:6:{}", line.find(at).unwrap() + 3);
        Project::with("", &[&line], "").expect("lint s.yaml", MALFORMED, &[message, &place]);
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_rare_error_is_a_lead_until_the_user_lists_it() {
    // Only a restart of n1 in the ninth second prints the rare line.
    let script = "echo leader in term $1; echo error at every start\n\
        test -e old && echo error at every restart\n\
        test -e old && test $1$(date +%S) = 108 && printf 'error: <b>page\\033[1m [%s](x)\\n' $$\n\
        : >old";
    let system = format!("events: {{ bad-page: page }}\ninvariants: {{ {ONE_LEADER} }}");
    let faults = "faults: [{ between: 1s..8s, kill: { target: one, restart_after: 1s } }]";
    let project = Project::new(script, &system, faults);
    let parts = ["leads in s: 1 rare error line", "n1| error: <b>page"];
    let shown = project.expect("sweep s.yaml --count 40", 0, &parts);
    assert!(!shown.contains("every"), "{shown}");
    for (format, part) in [
        ("text", "<b>page"),
        ("markdown", r"&lt;b&gt;page \["),
        ("junit", "&lt;b&gt;page"),
        ("github", "::notice title=leads::"),
    ] {
        let line = format!("merge reports/latest --reports merged --format {format}");
        assert!(!project.expect(&line, 0, &[part]).contains('\x1b'));
    }
    let page = fs::read_to_string(&project.files("report.html")[0]).unwrap();
    assert!(page.contains("&lt;b&gt;page") && !page.contains("<b>page"));
    let json = project.expect(
        "merge reports/latest --reports merged --format json",
        0,
        &[],
    );
    let summary: Value = serde_json::from_str(&json).unwrap();
    let seed = summary["scenarios"][0]["leads"][0]["seed"]
        .as_str()
        .unwrap();
    let listed = Project::new(script, &system, &format!("{faults}\nnever: [bad-page]"));
    listed.expect(&format!("run s.yaml --seed {seed}"), INVALID, &["bad-page"]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn an_error_that_corrupted_data_explains_is_no_lead() {
    let script = "test -e old && echo error on $1 in a file; echo data >old; sync";
    let scenario = "faults:\n\
        - { at: 2s, disk: { truncate: { target: n2 } } }\n\
        - { at: 4s, kill: { target: n2, restart_after: 1s } }\n\
        - { at: 7s, kill: { target: n3, restart_after: 1s } }";
    let project = Project::new(script, "checks: { c: { run: ['true'] } }", scenario);
    let record: Value = serde_json::from_str(&project.expect("run s.yaml --json", 0, &[])).unwrap();
    assert_eq!(record["error_lines"][0]["text"], "error on 3 in a file");
}

#[test]
#[ignore = "slow; CI runs it"]
fn every_value_in_a_line_counts_once_and_in_order() {
    let rule = r"up: { matches: ['b (?<n>\d+)', '[ab] (?<n>\d+)'], never_decreases: n }";
    for (script, code) in [
        ("echo a 1; echo a 2; echo a 3 a 0", INVALID),
        ("echo a 1 b 2", 0),
        ("echo b 1", UNKNOWN),
    ] {
        Project::with(script, &[rule], "").expect("run s.yaml", code, &[]);
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_fault_on_one_process_does_not_turn_a_decrease_into_a_pass() {
    let rule = r"up: { matches: 'count (?<n>\d+)', never_decreases: n }";
    for (fault, last, code, part) in [
        ("pause: { for: 100ms,", 0, INVALID, "lower than its n 5"),
        ("kill: {", 0, UNKNOWN, "ended one of its processes"),
        ("kill: {", 6, 0, "VALID"),
    ] {
        let script = format!("sleep 9998 & echo count 1; echo count 5; sleep 5; echo count {last}");
        let scenario =
            format!("faults: [{{ at: 2s, {fault} target: all, process: 'sleep 9998' }} }}]");
        Project::with(&script, &[rule], &scenario).expect("run s.yaml", code, &[part]);
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn an_unfinished_line_has_no_values() {
    let rule = r"up: { matches: 'count (?<n>\d+)', never_decreases: n }";
    let stop = "faults: [{ at: 3s, stop: { target: n1, restart_after: 1s } }]";
    let killed = "sh -c 'printf \"count 1\"; kill -9 $$'; echo count 12";
    for (rest, scenario, code) in [
        ("printf 'count 1'", stop, 0),
        (&format!("exec 2>/dev/null; {killed}"), "", 0),
        ("(printf 'count 1'); echo", "", INVALID),
        (&format!("{killed}; echo count 2"), "", INVALID),
    ] {
        let script = format!("echo count 10; echo count 11; {rest}");
        Project::with(&script, &[rule], scenario).expect("run s.yaml", code, &[]);
    }
}

#[test]
#[ignore = "needs python3; CI runs it"]
fn a_status_port_may_be_on_a_loopback_address() {
    for (ip, family) in [("127.0.0.1", "AF_INET"), ("::1", "AF_INET6")] {
        let server = format!(
            r#"
import socket
listener = socket.create_server(("{ip}", 9000), family=socket.{family})
while True:
    with listener.accept()[0] as peer:
        peer.recv(999)
        peer.sendall(b"HTTP/1.0 200 OK\r\n\r\nterm 1\n")
"#
        );
        let rule = r"get: /, port: admin, matches: 'term (?<term>\d+)', unique: term";
        let system = format!("ports: {{ admin: 9000 }}\ninvariants: {{ i: {{ {rule} }} }}");
        let project = Project::new("python3 ${0%/*}/server.py", &system, "");
        project.write("server.py", &server);
        project.expect("run s.yaml", INVALID, &["it reported term 1"]);
    }
}

/// Returns a project whose nodes run these lines of Python for each request, with the socket `peer`
/// and the `age` of their process in seconds. A process that ends is replaced.
fn serving(lines: &str, invariant: &str, scenario: &str) -> Project {
    let system = format!("ports: {{ client: 9000 }}\ninvariants: {{ i: {{ {invariant} }} }}");
    let script = "while :; do python3 ${0%/*}/server.py; done";
    let project = Project::new(script, &system, scenario);
    let server = format!(
        r#"
import os, socket, time
listener, start = socket.create_server(("0.0.0.0", 9000)), time.monotonic()
while True:
    peer, _ = listener.accept()
    age = time.monotonic() - start
    if peer.recv(999):
        {lines}
    peer.close()
"#
    );
    project.write("server.py", &server);
    project
}

#[test]
#[ignore = "needs python3; CI runs it"]
fn no_part_of_a_secret_is_shown() {
    let secret = "ab-hunter2part-Zq9xtail";
    let part = r"matches: '-(?<n>\w+)-', unique: n";
    let script = format!("echo error in login {secret}");
    let lines = format!(r#"peer.sendall(b"HTTP/1.0 200 OK\r\n\r\n" + b"x " * 73 + b"{secret}")"#);
    let other = "get: /, matches: '(?<n>none)', unique: n";
    for (project, code) in [
        (
            Project::with(&script, &[&format!("i: {{ {part} }}")], ""),
            INVALID,
        ),
        (serving(&lines, &format!("get: /, {part}"), ""), INVALID),
        (serving(&lines, other, ""), UNKNOWN),
    ] {
        project.write(".env", &format!("DB_PASSWORD={secret}\n"));
        for line in ["run s.yaml", "run s.yaml --json"] {
            let shown = project.expect(line, code, &[]);
            assert!(!shown.contains("hunter"), "{shown}");
        }
    }
}

#[test]
#[ignore = "needs python3; CI runs it"]
fn a_failed_or_cut_response_has_no_values() {
    let unavailable =
        r#"peer.sendall(b"HTTP/1.0 %d X\r\n\r\nn=%d" % ((503, 0) if 4 < age < 5 else (200, 7)))"#;
    let cut = |head: &str| {
        let die = "age > 3 and os._exit(1)";
        format!(r#"peer.sendall(b"{head}n=12"); {die}; peer.sendall(b"34")"#)
    };
    let open = r#"peer.sendall(b"n=7"); time.sleep(0.2)"#;
    for (lines, request, code, part) in [
        (unavailable, "get: /", 0, "VALID"),
        (&cut(r"HTTP/1.0 200 OK\r\n\r\n"), "get: /", 0, "VALID"),
        (&cut(""), "send: x", 0, "VALID"),
        (open, "send: x", UNKNOWN, r#"close ended it: "n=7""#),
    ] {
        let rule = format!(r"{request}, matches: 'n=(?<n>\d+)', never_decreases: n");
        serving(lines, &rule, "").expect("run s.yaml", code, &[part]);
    }
}

#[test]
#[ignore = "needs python3; CI runs it"]
fn a_shrunk_plan_has_a_workload_that_the_client_can_perform() {
    let client = r#"
import json, sys
values = []
for line in sys.stdin:
    op, result = json.loads(line), {"outcome": "ok"}
    if op["op"] == "add":
        values.append(op["value"])
    else:
        result["value"] = values
    print(json.dumps(result), flush=True)
"#;
    let system = format!(
        "ready: leader\nprotocol: json-lines\ninvariants: {{ {ONE_LEADER} }}\n\
         client: {{ binary: python3, args: ['{{system_dir}}/client.py'], workloads: [set] }}"
    );
    // This client loses its values when it restarts, so only its responses are checked.
    let scenario = "workloads: [set: { clients: 1, keys: 1, think: 500ms }]\ncheckers: [liveness]";
    let project = Project::new("echo leader in term 1", &system, scenario);
    project.write("client.py", client);
    project.expect("sweep s.yaml --count 1", INVALID, &["one-leader"]);
    project.expect("shrink", 0, &[]);
    project.expect("keep --name twice", 0, &[]);
    let kept = &project.files("twice.yaml")[0];
    let plan = fs::read_to_string(kept).unwrap();
    assert!(!plan.contains("ops: []"), "{plan}");
    project.script("echo leader in term $1");
    let verify = format!("verify {} --count 3", kept.display());
    project.expect(&verify, 0, &["FIXED"]);
}
