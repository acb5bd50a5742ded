//! Tests `Harness::test`, the scenario builder and the key-value model by calling them as a user's
//! tests would.

use squall_harness::{
    CallError, Fault, Harness, Scenario, ScenarioBuilder, Target, Trigger, Workload,
    host::{
        bug, fs,
        net::{TcpListener, TcpStream},
        sometimes,
    },
    kv::{self, Op, Reply},
};
use std::{
    collections::BTreeMap,
    io::{self, Write},
    net::SocketAddr,
    path::Path,
    process::Command,
    sync::atomic::{AtomicBool, Ordering},
    time::Duration,
};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

const SECOND: Duration = Duration::from_secs(1);

/// A store that serves one connection at a time, and saves all its data for each write.
async fn serve(addr: SocketAddr, is_primary: bool) -> io::Result<()> {
    if !is_primary {
        // An open port shows that the node is ready.
        let _unused = TcpListener::bind(SocketAddr::new(addr.ip(), 9)).await?;
        return std::future::pending().await;
    }
    let listener = TcpListener::bind(addr).await?;
    let mut data: BTreeMap<String, String> =
        serde_json::from_slice(&fs::read("data").unwrap_or_default()).unwrap_or_default();
    loop {
        let (mut stream, _) = listener.accept().await?;
        let mut request = Vec::new();
        let read = tokio::time::timeout(SECOND / 5, stream.read_to_end(&mut request)).await;
        let (Ok(Ok(_)), Ok(op)) = (read, serde_json::from_slice::<Op>(&request)) else {
            continue;
        };
        let reply = match op {
            Op::Get { key } => Reply::Value(data.get(&key).cloned()),
            Op::Put { key, value } => {
                data.insert(key, value);
                Reply::Done
            }
            Op::Delete { key } => {
                sometimes!("deleted", "a key is deleted");
                data.remove(&key);
                Reply::Done
            }
            Op::Cas {
                key,
                expected,
                value,
            } => {
                let matches = data.get(&key) == Some(&expected);
                if matches || bug!("blind-cas", "a failed compare-and-swap still writes") {
                    data.insert(key, value);
                }
                Reply::Swapped(matches)
            }
        };
        if matches!(reply, Reply::Done | Reply::Swapped(_)) {
            let mut file = fs::File::create("data.new")?;
            file.write_all(&serde_json::to_vec(&data)?)?;
            file.sync_all()?;
            fs::rename("data.new", "data")?;
            fs::File::open(".")?.sync_all()?;
        }
        drop(stream.write_all(&serde_json::to_vec(&reply)?).await);
    }
}

pub(crate) async fn call(node: SocketAddr, op: Op) -> Result<Reply, CallError> {
    let mut stream = TcpStream::connect(node).await?;
    stream.write_all(&serde_json::to_vec(&op).unwrap()).await?;
    stream.shutdown().await?;
    let mut reply = Vec::new();
    stream.read_to_end(&mut reply).await?;
    serde_json::from_slice(&reply).map_err(CallError::unknown)
}

fn store() -> Harness<Op, Reply> {
    Harness::kv("store")
        .has_leaders()
        .service(|node| {
            if node.id() == 1 {
                node.report_leader(1);
            } else {
                node.report_follower(1);
            }
            serve(node.addr(), node.id() == 1)
        })
        .client_fn(call)
}

fn short(workload: &str) -> ScenarioBuilder {
    Scenario::builder("short")
        .nodes(1)
        .duration(SECOND)
        .workload(Workload::new(workload).clients(2).think(SECOND / 50))
}

/// Runs one test of this binary in a child process, and returns whether it passed and its output.
fn run_test(name: &str, variables: &[(&str, &str)], reports: &Path) -> (bool, String) {
    let output = Command::new(std::env::current_exe().unwrap())
        .args([
            &format!("test_support::{name}"),
            "--exact",
            "--include-ignored",
        ])
        .args(["--show-output", "--test-threads=1"])
        .env_remove("SQUALL_SEED")
        .env_remove("SQUALL_SEEDS")
        .env("SQUALL_REPORTS", reports)
        .envs(variables.iter().copied())
        .output()
        .unwrap();
    (
        output.status.success(),
        String::from_utf8(output.stdout).unwrap(),
    )
}

fn failure_of(name: &str, variables: &[(&str, &str)]) -> String {
    let (passed, output) = run_test(name, variables, tempfile::tempdir().unwrap().path());
    assert!(!passed, "{output}");
    output
}

#[test]
fn a_correct_store_passes() {
    let power_loss = Fault::power_loss(Target::Node(1), SECOND / 10);
    let scenario = short("all-ops").fault(Trigger::At(SECOND / 2), power_loss);
    store().test(scenario.build().seeds(3));
}

#[test]
#[should_panic(expected = "`late` had no effect in 3 timings")]
fn a_regression_runs_all_attempts_and_needs_its_faults() {
    let plan = "
        format: 1
        name: kept
        world_seed: 1
        cluster: { nodes: 1 }
        workloads: [get-put: { clients: 1, seed: 1 }]
        duration: 1s
        faults:
          - { id: early, at: 300ms, kill: { target: n1, restart_after: 300ms } }
          - { id: late, at: 400ms, kill: { target: n1, restart_after: 100ms } }
        regression: { attempts: 3, faults: [early, late] }
    ";
    store().test(Scenario::yaml(plan));
}

#[test]
fn a_test_calibrates_its_scenario() {
    store().test(Scenario::yaml(&(short("get-put").to_yaml() + "\ncalibration: auto")).seeds(1));
}

#[test]
fn probes_run_in_the_workers_of_a_test() {
    let reports = tempfile::tempdir().unwrap();
    let (_, output) = run_test("a_test_calibrates_its_scenario", &[], reports.path());
    assert!(
        output.contains("probe run") && !output.contains("are defaults"),
        "{output}"
    );
}

#[test]
fn one_test_can_run_a_file_and_a_string() {
    let text = "
        format: 1
        name: indented
        cluster: { nodes: 1 }
        workloads: [get-put: { clients: 2 }]
        duration: 1s
    ";
    store().test(Scenario::yaml(text).seeds(1));
    // Workers exit without running destructors, so they must not create temporary files.
    let file = Path::new(env!("CARGO_TARGET_TMPDIR")).join("test-support.yaml");
    let canary = short("all-ops")
        .bug("blind-cas")
        .expect_violation("linearizable", 5);
    std::fs::write(&file, canary.to_yaml()).unwrap();
    store().test(Scenario::file(file));
}

#[test]
fn the_builder_writes_valid_faults_targets_and_triggers() {
    let brief = SECOND / 10;
    let faults = [
        Fault::kill(Target::One, brief),
        Fault::power_loss(Target::All, brief),
        Fault::pause(Target::Clients, brief),
        Fault::isolate(Target::Leader, brief),
        Fault::delay(Target::Minority, brief, brief),
        Fault::packet_loss(Target::Majority, 10, brief),
        Fault::clock_forward(Target::Followers, SECOND),
        Fault::clock_back(Target::OneFollower, SECOND),
        Fault::slow_disk(Target::Nodes(vec![2, 3]), brief, brief),
        Fault::full_disk(Target::Node(2), brief),
        Fault::other(
            "rolling-restart",
            serde_json::json!({ "down": "10ms", "gap": "10ms" }),
        ),
    ];
    let scenario = faults.into_iter().fold(
        short("all-ops").nodes(3).duration(3 * SECOND),
        |scenario, fault| scenario.fault(Trigger::Between(brief..=2 * SECOND), fault),
    );
    let scenario = scenario
        .fault(
            Trigger::Every(SECOND..=2 * SECOND),
            Fault::pause(Target::Node(3), brief),
        )
        .fault(
            Trigger::When("deleted".into()),
            Fault::pause(Target::Subject, brief),
        )
        // The store's nodes use neither each other nor their disks.
        .allow_untested("faults")
        .allow_untested("restart-without-disk-read");
    store().test(scenario.build().seeds(1));
}

#[test]
fn the_store_survives_network_and_clock_faults() {
    let scenario = short("get-put").nodes(3).duration(5 * SECOND);
    store().test(
        scenario
            .swarm_of(&["network", "clock"])
            .aimed()
            .build()
            .seeds(2),
    );
}

/// The store keeps its data only on n1. A swarm (a random mix of faults) over all fault kinds may
/// destroy the disk of any one of the three nodes, so some seed loses the data.
#[test]
fn a_full_swarm_finds_that_the_store_is_not_replicated() {
    let scenario = short("get-put").nodes(3).duration(5 * SECOND).swarm();
    store().test(scenario.expect_violation("linearizable", 20).build());
}

#[test]
fn each_run_has_fresh_statics() {
    static BOOTED: AtomicBool = AtomicBool::new(false);
    let harness = store().service(|node| {
        assert!(
            !BOOTED.swap(true, Ordering::Relaxed),
            "an earlier run set this"
        );
        serve(node.addr(), true)
    });
    harness.test(short("get-put").build().seeds(2));
    assert!(!BOOTED.load(Ordering::Relaxed));
}

#[test]
#[should_panic(expected = "INVALID")]
fn a_violation_fails_the_test() {
    store().test(short("all-ops").bug("blind-cas").build());
}

#[test]
#[should_panic(expected = "seed 1 gave two different runs")]
fn nondeterminism_fails_the_test() {
    let pid = std::process::id();
    let harness = store().service(move |node| {
        node.report_state(&pid);
        serve(node.addr(), true)
    });
    harness.test(short("get-put").build());
}

#[test]
fn a_failure_prints_the_witness_the_report_and_the_command() {
    let reports = tempfile::tempdir().unwrap();
    let (passed, output) = run_test(
        "a_violation_fails_the_test",
        &[("SQUALL_SEED", "41")],
        reports.path(),
    );
    // That test expects its panic, so it passes.
    assert!(passed && output.contains("seed 41 failed"), "{output}");
    assert!(
        output.contains("INVALID") && output.contains("linearizable"),
        "{output}"
    );
    assert!(
        output.contains("panicked at sim/harness/tests/test_support.rs"),
        "{output}"
    );
    let command = "SQUALL_SEED=41 cargo test -- --exact test_support::a_violation_fails_the_test";
    assert!(output.contains(command), "{output}");

    let report = output
        .lines()
        .find_map(|line| line.strip_prefix("report      "))
        .unwrap();
    assert!(Path::new(report).starts_with(reports.path()), "{report}");
    assert!(
        std::fs::read_to_string(report)
            .unwrap()
            .contains("SQUALL_SEED=41")
    );
}

#[test]
fn the_variables_select_the_seeds() {
    let reports = tempfile::tempdir().unwrap();
    for (variables, runs) in [
        (&[][..], 3),
        (&[("SQUALL_SEED", "9")], 1),
        (&[("SQUALL_SEED", ""), ("SQUALL_SEEDS", "4")], 4),
        (&[("SQUALL_SEED", "9"), ("SQUALL_SEEDS", "2")], 2),
    ] {
        let (passed, output) = run_test("a_correct_store_passes", variables, reports.path());
        assert!(
            passed && output.contains(&format!("{runs} of {runs} runs passed")),
            "{output}"
        );
    }
    for (variables, error) in [
        (
            &[("SQUALL_SEED", "x")][..],
            "SQUALL_SEED must be a whole number",
        ),
        (
            &[("SQUALL_SEEDS", "0")],
            "SQUALL_SEEDS must be a number of seeds",
        ),
        (
            &[
                ("SQUALL_SEED", "18446744073709551615"),
                ("SQUALL_SEEDS", "2"),
            ],
            "exceed the largest seed",
        ),
    ] {
        let output = failure_of("a_correct_store_passes", variables);
        assert!(output.contains(error), "{output}");
    }
}

#[test]
fn the_variables_do_not_change_the_seed_count_of_an_expected_violation() {
    let reports = tempfile::tempdir().unwrap();
    for count in ["1", "50"] {
        // That test passes only if it panics after exactly two runs.
        let variables = [("SQUALL_SEEDS", count)];
        let (passed, output) = run_test(
            "an_expected_violation_must_occur",
            &variables,
            reports.path(),
        );
        assert!(passed, "{output}");
    }
}

#[test]
#[should_panic(expected = "expects a violation of `linearizable`, but none of 2 runs had one")]
fn an_expected_violation_must_occur() {
    store().test(
        short("get-put")
            .bug("blind-cas")
            .expect_violation("linearizable", 2)
            .build(),
    );
}

#[test]
#[should_panic(expected = "`deleted` was not tested in 40 runs: it never occurred")]
fn a_sometimes_event_must_occur() {
    store().test(short("get-put").sometimes("deleted").build());
}

#[test]
fn a_forbidden_event_is_a_violation() {
    let scenario = || short("all-ops").nodes(2);
    let partition = Fault::partition(&[&[Target::Leader], &[Target::Followers]], SECOND / 10);
    let forbidden = scenario().never("deleted").expect_violation("never", 3);
    store().test(forbidden.build());
    let too_often = scenario().at_most(1, "deleted", SECOND / 10..SECOND);
    store().test(too_often.expect_violation("never", 3).build());
    let allowed = scenario()
        .at_most(1_000, "deleted", ..)
        .fault(Trigger::At(SECOND / 2), partition)
        .allow_untested("faults");
    store().test(allowed.build().seeds(1));
}

#[test]
#[should_panic(expected = "get-pot")]
fn a_scenario_error_fails_the_test() {
    store().test(short("get-pot").build());
}

#[test]
fn a_call_on_another_thread_fails_with_advice() {
    let thread = std::thread::spawn(|| store().test(short("get-put").build()));
    let message = thread.join().unwrap_err().downcast::<String>().unwrap();
    assert!(message.contains("on the test's own thread"), "{message}");
}

#[test]
fn the_model_rejects_wrong_replies() {
    let (key, one, two) = ("k".to_string(), "1".to_string(), "2".to_string());
    let cas = Op::Cas {
        key: key.clone(),
        expected: one.clone(),
        value: two.clone(),
    };
    let step = |state: &Option<String>, op: &Op, reply| kv::step(state, op, Some(&reply));
    let set = Some(one);
    assert_eq!(
        step(&set, &cas, Reply::Swapped(true)),
        Some(Some(two.clone()))
    );
    assert_eq!(step(&set, &cas, Reply::Swapped(false)), None);
    assert_eq!(step(&None, &cas, Reply::Swapped(true)), None);
    assert_eq!(step(&None, &cas, Reply::Swapped(false)), Some(None));
    assert_eq!(kv::step(&set, &cas, None), Some(Some(two)));
    assert_eq!(
        step(&set, &Op::Delete { key: key.clone() }, Reply::Done),
        Some(None)
    );
    assert_eq!(
        step(&set, &Op::Get { key: key.clone() }, Reply::Value(None)),
        None
    );
    assert_eq!(step(&set, &Op::Get { key }, Reply::Done), None);
}
