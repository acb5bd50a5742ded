//! Runs `server.c` with HTTP templates, and with the client program `client.c`.

use super::{REGISTER, http, scenario, system_file};
use crate::{BinaryPack, Overrides};
use squall_history::{EntryKind, NodeId, Party, SimTime, View, target_nodes};
use squall_judge::{Verdict, VerdictKind, check_history};
use squall_run::{BinaryRecorder, Pack, Run, RunOptions};
use std::{fs, process::Command, sync::Arc};
use tempfile::TempDir;

const LOAD: &str = "workloads: [register: { clients: 2, keys: 2, think: 30ms }]\n";
const ONE_NODE: &str = "duration: 1s\ncluster: { nodes: 1 }\nliveness: { within: 8s }\n";
const KILL: &str = "faults: [{ at: 500ms, restart: { target: n1 } }]\n";

/// A directory with the compiled programs.
struct Programs(TempDir);

struct Finished {
    run: Run,
    verdicts: Vec<(&'static str, Verdict)>,
    client_log: String,
}

impl Programs {
    fn build() -> Programs {
        let dir = tempfile::tempdir().unwrap();
        for (name, source) in [
            ("server", include_str!("server.c")),
            ("client", include_str!("client.c")),
        ] {
            let file = format!("{name}.c");
            fs::write(dir.path().join(&file), source).unwrap();
            let mut cc = Command::new("cc");
            cc.args(["-pthread", "-o", name, &file]).current_dir(&dir);
            assert!(cc.status().unwrap().success());
        }
        Programs(dir)
    }

    fn pack(&self, server: &str, client: &str) -> BinaryPack {
        let keys = format!("args: [{server}, '{{name}}']\n{client}");
        BinaryPack::new(
            system_file(self.0.path(), &keys).unwrap(),
            &Overrides::default(),
        )
    }

    fn run(&self, server: &str, client: &str, keys: &[&str]) -> Result<Finished, String> {
        let pack = Arc::new(self.pack(server, client));
        pack.check_runnable().map_err(|error| error.to_string())?;
        let plan = squall_scenario::plan(&scenario(&pack, &keys.concat())?, 1);
        let recorder = BinaryRecorder::new(tempfile::tempfile().unwrap(), SimTime(0)..=SimTime(0));
        let (recorder, mut options) = (Arc::new(recorder.unwrap()), RunOptions::default());
        options.binaries = Some(recorder.clone());
        let (run, _) =
            squall_run::run_with(&plan, pack.clone(), options).map_err(|e| e.to_string())?;
        let output = recorder.output().into_iter();
        let of_clients = output.filter(|line| matches!(line.from, Party::Client(_)));
        Ok(Finished {
            verdicts: check_history(&run.history, &[], pack.checkers()).verdicts,
            client_log: of_clients.map(|line| line.text + "\n").collect(),
            run,
        })
    }
}

impl Finished {
    #[track_caller]
    fn expect(self, expected: VerdictKind) -> Finished {
        let worst = squall_judge::worst_verdict(self.verdicts.iter().map(|(_, verdict)| verdict));
        assert_eq!(worst, expected, "{:#?}", self.verdicts);
        self
    }

    /// Returns the kind and the summary of the `no-panic` violation, or an empty string.
    fn failure(&self) -> String {
        match self.verdicts.iter().find(|(name, _)| *name == "no-panic") {
            Some((_, Verdict::Invalid(it))) => format!("{}: {}", it.kind, it.summary),
            _ => String::new(),
        }
    }

    /// Returns the number of unknown outcomes whose reason contains `text`.
    fn unknown(&self, text: &str) -> usize {
        let entries = self.run.history.iter();
        entries
            .filter(
                |entry| matches!(&entry.what, EntryKind::Info { why, .. } if why.contains(text)),
            )
            .count()
    }
}

fn program(mode: &str) -> String {
    format!(
        "protocol: json-lines\nclient: {{ binary: ./client, args: [{mode}], workloads: [register] }}"
    )
}

#[test]
fn both_protocols_pass_a_correct_store_repeatably_and_detect_lost_data() {
    let programs = Programs::build();
    for client in [http(REGISTER), program("plain")] {
        let run = |faults| {
            programs
                .run("plain", &client, &[ONE_NODE, LOAD, faults])
                .unwrap()
        };
        let first = run("").expect(VerdictKind::Valid);
        assert!(first.run.sim.as_secs() < 2, "the run waited for replicas");
        assert_eq!(first.run.digest, run("").run.digest);
        run(KILL).expect(VerdictKind::Invalid);
    }
}

#[test]
fn both_protocols_detect_a_bank_that_shows_half_a_transfer() {
    let programs = Programs::build();
    let templates = "bank: { read: GET /bank, transfer: { method: PUT, path: /bank, \
                     json: ['{from:number}', '{to:number}', '{amount:number}'] } }";
    let load = "workloads: [bank: { clients: 2, accounts: 3, max_amount: 100, think: 30ms }]";
    for client in [
        http(templates),
        program("plain").replace("register", "bank"),
    ] {
        let run = |server| programs.run(server, &client, &[ONE_NODE, load]).unwrap();
        assert_eq!(run("plain").expect(VerdictKind::Valid).unknown(""), 0);
        let verdicts = run("no-isolation").expect(VerdictKind::Invalid).verdicts;
        let is_found = verdicts.iter().any(|(_, verdict)| matches!(verdict, Verdict::Invalid(witness) if witness.kind == "wrong-total"));
        assert!(is_found, "{verdicts:#?}");
    }
}

#[test]
fn responses_can_have_any_framing() {
    let programs = Programs::build();
    for server in ["chunked", "http-1.0", "close-idle"] {
        let finished = programs
            .run(server, &http(REGISTER), &[ONE_NODE, LOAD])
            .unwrap();
        assert_eq!(
            finished.expect(VerdictKind::Valid).unknown(""),
            0,
            "{server}"
        );
    }
}

#[test]
fn an_unframed_response_is_unknown_if_its_node_dies() {
    let load = "workloads: [counter: { clients: 2, think: 1ms, mix: { increment: 1 } }]\n";
    let client = http("counter: { increment: POST /count, read: GET /count }");
    let finished = Programs::build().run("http-1.0", &client, &[ONE_NODE, load, KILL]);
    assert!(finished.unwrap().unknown("may be incomplete") > 0);
}

#[test]
fn a_graceful_exit_completes_an_unframed_response() {
    let keys = [
        ONE_NODE,
        "workloads: [counter: { clients: 1, think: 1ms, mix: { increment: 1 } }]\n",
        "faults: [{ at: 500ms, stop: { target: n1, grace: 5s, restart_after: 100ms } }]\n",
    ];
    let client = http("counter: { increment: POST /count, read: GET /count }");
    let programs = Programs::build();
    for (is_guaranteed, unknown) in [(true, 0), (false, 1)] {
        let client = format!("{client}\nguarantees: {{ graceful_restarts: {is_guaranteed} }}");
        let finished = programs.run("http-1.0", &client, &keys).unwrap();
        assert_eq!(finished.unknown("may be incomplete"), unknown);
        let mut verdicts = finished.verdicts.iter();
        assert!(verdicts.all(|(name, it)| *name != "never" || *it == Verdict::Valid));
    }
}

#[test]
fn redirects_lead_to_the_only_node_with_data() {
    let programs = Programs::build();
    let keys = [
        "duration: 1s\ncluster: { nodes: 3 }\nclients: { sticky: n2 }\n",
        LOAD,
    ];
    let finished = programs.run("redirect", &http(REGISTER), &keys).unwrap();
    assert_eq!(finished.expect(VerdictKind::Valid).unknown(""), 0);
}

#[test]
fn operations_are_attributed_to_the_node_that_served_them() {
    let programs = Programs::build();
    let keys = ["duration: 500ms\ncluster: { nodes: 3 }\n", LOAD];
    for client in [http(REGISTER), program("finds-n1")] {
        let history = programs
            .run("redirect", &client, &keys)
            .unwrap()
            .run
            .history;
        let (nodes, view) = (target_nodes(&history), View::new(&history));
        let served = view.ops().iter().filter(|op| op.output().is_some());
        let mut served = Vec::from_iter(served.map(|op| nodes.get(&op.id)));
        served.dedup();
        assert_eq!(served, [Some(&NodeId(1))], "{client}");
    }
}

#[test]
fn nodes_that_do_not_replicate_diverge() {
    let programs = Programs::build();
    let keys = [
        "duration: 1s\ncluster: { nodes: 3 }\nclients: { sticky: n1 }\n",
        "workloads: [register: { think: 30ms, consistency: eventual, settle: 1s }]",
    ];
    for client in [http(REGISTER), program("plain")] {
        let verdicts = programs.run("plain", &client, &keys).unwrap().verdicts;
        let diverged = verdicts.iter().any(|(name, verdict)| {
            *name == "convergence" && matches!(verdict, Verdict::Invalid(_))
        });
        assert!(diverged, "{verdicts:#?}");
    }
    let finished = programs.run("redirect", &http(REGISTER), &keys).unwrap();
    let verdicts = format!("{:?}", finished.expect(VerdictKind::Unknown).verdicts);
    assert!(verdicts.contains("only n1 served"), "{verdicts}");
}

#[test]
fn a_write_that_may_have_taken_effect_is_never_sent_again() {
    let programs = Programs::build();
    let client = http("counter: { increment: POST /count, read: GET /count }");
    let load = "workloads: [counter: { clients: 2, think: 30ms }]";
    for (server, reason) in [
        ("hang-up", "connection was closed"),
        ("see-other", "302 Found"),
    ] {
        let finished = programs.run(server, &client, &[ONE_NODE, load]).unwrap();
        assert!(
            finished.expect(VerdictKind::Valid).unknown(reason) > 0,
            "{server}"
        );
    }
}

#[test]
fn a_json_api_works_after_its_setup_request() {
    let client = http(
        "setup: [PUT /table], register: { \
         read: { method: GET, path: '/kv/{key}', value: { pointer: /rows/0/v } }, \
         write: { method: PUT, path: '/kv/{key}', json: { v: '{value:number}', sync: true } } }",
    );
    let finished = Programs::build().run("json", &client, &[ONE_NODE, LOAD]);
    finished.unwrap().expect(VerdictKind::Valid);
}

#[test]
fn a_wrong_template_is_explained() {
    let programs = Programs::build();
    for (right, wrong, expected) in [
        ("PUT /kv", "POST /kv", "405 Method Not Allowed"),
        ("PUT /kv", "PUT /keys", "404 Not Found"),
        (
            "GET /kv",
            "GET /keys",
            "no read ever returned a written value",
        ),
    ] {
        let client = http(&REGISTER.replace(right, wrong));
        let finished = programs.run("plain", &client, &[ONE_NODE, LOAD]).unwrap();
        let explanation = format!("{:?}", finished.expect(VerdictKind::Unknown).verdicts[0]);
        assert!(explanation.contains(expected), "{explanation}");
    }
}

#[test]
fn a_program_that_hangs_or_exits_is_restarted() {
    let programs = Programs::build();
    for (mode, reason) in [("hang", "was killed"), ("exit", "exited with code 0")] {
        let finished = programs
            .run("plain", &program(mode), &[ONE_NODE, LOAD])
            .unwrap();
        assert!(
            finished.expect(VerdictKind::Valid).unknown(reason) > 0,
            "{mode}"
        );
    }
    let slow = programs
        .run("plain", &program("slow-start"), &[ONE_NODE, LOAD])
        .unwrap();
    assert_eq!(slow.expect(VerdictKind::Valid).unknown(""), 0);
}

const PAUSE: &str = "faults: [{ at: 100ms, pause: { target: n1, for: 50ms } }]";

#[track_caller]
fn expect_failure(finished: Result<Finished, String>, start: &str) {
    let found = finished.unwrap().failure();
    assert!(
        found.starts_with(start) && found.is_empty() == start.is_empty(),
        "expected `{start}`, found `{found}`"
    );
}

#[test]
fn a_failed_child_is_a_violation_unless_it_is_explained_or_listed() {
    let programs = Programs::build();
    let listed = "expected_failures: [{ kind: child-crash, matches: SEGV }]";
    for (server, keys, faults, expected) in [
        (
            "worker-segfault",
            "",
            PAUSE,
            "child-crash: n1 had a process crash: server: SIGSEGV",
        ),
        ("worker-segfault", "restart: always", "", "child-crash"),
        ("worker-segfault", listed, "", ""),
        ("worker-panic", listed, PAUSE, "child-crash"),
        ("worker-abort", "", PAUSE, "child-crash"),
        ("worker-offline", "", "", "child-crash"),
        ("worker-offline", "", PAUSE, ""),
        ("worker-killed", "", "", ""),
        ("worker-error", "", "", ""),
        ("worker-overflow", "", "", "sanitizer"),
    ] {
        let system = http(REGISTER) + keys;
        expect_failure(
            programs.run(server, &system, &[ONE_NODE, LOAD, faults]),
            expected,
        );
    }
}

#[test]
fn a_failed_client_is_a_violation_unless_its_operation_met_an_outage() {
    let programs = Programs::build();
    for (mode, faults, expected) in [
        ("assert", PAUSE, "client-assertion: c"),
        ("segfault", PAUSE, "client-crash: c"),
        ("error", "", "client-crash: c"),
        ("error", PAUSE, "client-crash: c"),
        (
            "fragile",
            "faults: [{ at: 300ms, kill: { target: n1, restart_after: 200ms } }]",
            "",
        ),
        ("fragile", &PAUSE.replace("50ms", "400ms"), ""),
    ] {
        expect_failure(
            programs.run("plain", &program(mode), &[ONE_NODE, LOAD, faults]),
            expected,
        );
    }
}

#[test]
fn a_restart_loop_is_a_violation_unless_it_is_listed() {
    let (programs, scenario) = (Programs::build(), ONE_NODE.replace("1s", "6s"));
    for (keys, expected) in [
        ("", "restart-loop: n1"),
        ("expected_failures: [kind: restart-loop]", ""),
    ] {
        let system = http(REGISTER) + "restart: always\n" + keys;
        expect_failure(
            programs.run("short-lived", &system, &[&scenario, LOAD]),
            expected,
        );
    }
}

#[test]
fn a_byte_order_mark_before_an_outcome_is_skipped() {
    let finished = Programs::build().run("plain", &program("bom"), &[ONE_NODE, LOAD]);
    assert_eq!(finished.unwrap().expect(VerdictKind::Valid).unknown(""), 0);
}

#[test]
fn faults_kill_and_pause_the_program_and_its_log_is_recorded() {
    let faults = "faults:\n- { at: 200ms, kill: { target: c1, restart_after: 100ms } }\n\
                  - { at: 300ms, pause: { target: c2, for: 500ms } }\n";
    let finished = Programs::build().run("plain", &program("plain"), &[ONE_NODE, LOAD, faults]);
    let log = finished.unwrap().expect(VerdictKind::Valid).client_log;
    // c1 starts, is restarted by the fault, and starts again for the final reads and for the
    // survey of errors.
    assert_eq!(log.matches("c1 knows").count(), 4, "{log}");
    assert_eq!(log.matches("c2 knows").count(), 1, "{log}");
    assert!(
        log.contains(r#""name":"n1""#) && !log.contains("outcome"),
        "{log}"
    );
}

#[test]
fn a_program_that_breaks_the_protocol_ends_the_run_without_a_verdict() {
    let programs = Programs::build();
    for (mode, expected) in [
        ("banner", "printed `connected`"),
        ("json-log", r#"printed `{"level":"info"}`"#),
        ("log-after", "printed `done?`"),
        ("twice", "exactly one line"),
        ("no-value", "needs a `value`"),
        ("wrong-node", "`node` must be"),
        ("buffered", "flush its standard output"),
        ("crash", "exited with code 3"),
    ] {
        let error = programs
            .run("plain", &program(mode), &[ONE_NODE, LOAD])
            .err();
        let error = error.unwrap_or_default();
        assert!(error.contains(expected), "{mode}: {error}");
    }
}

#[test]
fn the_program_must_exist_and_is_part_of_the_fingerprint() {
    let programs = Programs::build();
    let before = programs.pack("plain", &program("plain")).environment();
    let path = |name: &str| programs.0.path().join(name);
    fs::copy(path("server"), path("client")).unwrap();
    assert_ne!(
        before,
        programs.pack("plain", &program("plain")).environment()
    );
    fs::remove_file(path("client")).unwrap();
    let error = programs.pack("plain", &program("plain")).check_runnable();
    assert!(
        error
            .unwrap_err()
            .to_string()
            .contains("needs a client program")
    );
}

#[test]
fn a_wrapper_cannot_hide_a_failure_in_junit_xml() {
    let xml = r#"<testsuite><testcase name=\"t\"><failure/></testcase></testsuite>"#;
    let system =
        format!("commands: {{ a: {{ phase: after, run: [sh, -c, 'echo \"{xml}\" >r'] }} }}");
    let finished = Programs::build().run("plain", &system, &[ONE_NODE, "workloads: []"]);
    let history = format!("{:?}", finished.unwrap().run.history);
    assert!(
        history.contains("but reported a failed test: t failed"),
        "{history}"
    );
}
