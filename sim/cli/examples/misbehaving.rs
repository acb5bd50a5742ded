//! A `squall` binary that passes custom systems under test (packs) to [`squall::main`]. These
//! systems crash, hang, exhaust memory or are nondeterministic, so that tests can check how a sweep
//! copes.

use squall_env::Env as _;
use squall_history::{Codec, NodeId, Observation, Op, OpResponse, Outcome, Output};
use squall_machine::Process;
use squall_primary_backup::{PrimaryBackup, Ticket};
use squall_run::{BoxFuture, Checker, Client, ClientContext, NodeContext, Pack, SimEnv};
use squall_scenario::workloads::WorkloadKind;
use std::{
    collections::BTreeMap,
    io::Write as _,
    process::ExitCode,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

#[derive(Clone, Copy)]
enum Misbehavior {
    Crashes,
    Hangs,
    /// Loops without yielding.
    Loops,
    /// Yields in a loop without ever sleeping.
    Yields,
    ExhaustsMemory,
    /// Reports a final state that depends on the process id.
    Nondeterministic,
    /// Declares that several runs may share an OS process, but leaks state between them: it counts
    /// boots in a static, and crashes on the fourth boot.
    LeaksState,
    /// Logs output and system calls like an unmodified binary. See [`mock_binary`].
    MockBinary,
}

struct Misbehaving(Misbehavior);

/// A client that completes every operation without contacting a node.
struct StubClient;

impl Pack for Misbehaving {
    fn name(&self) -> &'static str {
        match self.0 {
            Misbehavior::Crashes => "crashes",
            Misbehavior::Hangs => "hangs",
            Misbehavior::Loops => "loops",
            Misbehavior::Yields => "yields",
            Misbehavior::ExhaustsMemory => "exhausts-memory",
            Misbehavior::Nondeterministic => "nondeterministic",
            Misbehavior::LeaksState => "leaks-state",
            Misbehavior::MockBinary => "mock-binary",
        }
    }

    fn about(&self) -> &'static str {
        "a system that misbehaves, for the tests of sweeps"
    }

    fn workloads(&self) -> &'static [WorkloadKind] {
        PrimaryBackup.workloads()
    }

    fn checkers(&self) -> &'static [Checker] {
        PrimaryBackup.checkers()
    }

    fn dialect(&self) -> Codec {
        PrimaryBackup.dialect()
    }

    fn prepare(&self) {
        if let (Misbehavior::Nondeterministic, Some(log)) =
            (self.0, std::env::var_os("PREPARE_LOG"))
        {
            let mut log = std::fs::OpenOptions::new()
                .append(true)
                .create(true)
                .open(log)
                .expect("the log file is writable");
            writeln!(log, "{}", std::process::id()).expect("the log file is writable");
        }
    }

    fn may_share_process(&self) -> bool {
        matches!(self.0, Misbehavior::LeaksState)
    }

    fn runs_binaries(&self) -> bool {
        matches!(self.0, Misbehavior::MockBinary)
    }

    fn environment(&self) -> BTreeMap<String, String> {
        if !self.runs_binaries() {
            return BTreeMap::new();
        }
        let executable = format!("sha256:{}", variable("MOCK_VERSION", "v1"));
        BTreeMap::from([
            ("executable".to_string(), executable),
            ("kernel".to_string(), variable("MOCK_KERNEL", "6.1")),
        ])
    }

    fn boot(&self, node: NodeContext) -> BoxFuture<'static, Result<(), String>> {
        static BOOTS: AtomicU64 = AtomicU64::new(0);
        let earlier_boots = BOOTS.fetch_add(1, Ordering::Relaxed);
        if let Some(log) = std::env::var_os("BOOT_LOG") {
            let mut log = std::fs::OpenOptions::new()
                .append(true)
                .create(true)
                .open(log)
                .expect("the log file is writable");
            write!(log, "{earlier_boots}").expect("the log file is writable");
        }
        match self.0 {
            Misbehavior::LeaksState if earlier_boots < 3 => {
                node.on_probe(move || {
                    vec![Observation::Final {
                        applied: 1,
                        hash: earlier_boots,
                    }]
                });
                Box::pin(std::future::pending())
            }
            Misbehavior::Crashes | Misbehavior::LeaksState => std::process::abort(),
            Misbehavior::MockBinary => Box::pin(mock_binary(node)),
            Misbehavior::Hangs => loop {
                std::thread::park();
            },
            Misbehavior::Loops => Box::pin(async {
                loop {
                    std::hint::spin_loop();
                }
            }),
            Misbehavior::Yields => Box::pin(std::future::poll_fn(|cx| {
                cx.waker().wake_by_ref();
                std::task::Poll::Pending
            })),
            Misbehavior::ExhaustsMemory => {
                let mut allocations: Vec<Vec<u8>> = Vec::new();
                loop {
                    allocations.push(vec![1; 4 << 20]);
                }
            }
            Misbehavior::Nondeterministic => {
                node.on_probe(|| {
                    vec![Observation::Final {
                        applied: 1,
                        hash: u64::from(std::process::id()),
                    }]
                });
                Box::pin(std::future::pending())
            }
        }
    }

    fn client(&self, _client: ClientContext) -> Box<dyn Client> {
        Box::new(StubClient)
    }
}

fn variable(name: &str, default: &str) -> String {
    std::env::var(name).unwrap_or_else(|_| default.to_string())
}

/// Logs a line and a system call every millisecond. After 200 ms, n2 makes a call whose result is
/// `MOCK_VERSION`, and which also determines the final state.
///
/// With `MOCK_LEAK=calls` the result is the process id instead, and with `MOCK_LEAK=history` so is
/// the final state. `MOCK_PANIC` makes the node panic, and `MOCK_ABORT` aborts the run.
async fn mock_binary(node: NodeContext) -> Result<(), String> {
    let (version, pid) = (
        variable("MOCK_VERSION", "v1"),
        std::process::id().to_string(),
    );
    let (result, state) = match variable("MOCK_LEAK", "").as_str() {
        "calls" => (&pid, &version),
        "history" => (&pid, &pid),
        _ => (&version, &version),
    };
    let hash = state
        .bytes()
        .fold(0, |hash, byte| hash << 8 | u64::from(byte));
    node.on_probe(move || vec![Observation::Final { applied: 1, hash }]);
    let process = Process::running().expect("a node runs in a process");
    process.log("stderr", &format!("<b>{}</b>\t\x1b[31m starts", node.id));
    for tick in 1..=400 {
        SimEnv::sleep(Duration::from_millis(1)).await;
        if tick == 200 && node.id == NodeId(2) {
            process.log_system_call(&format!("read(3) = {result}"));
            assert!(variable("MOCK_PANIC", "").is_empty(), "MOCK_PANIC is set");
            if !variable("MOCK_ABORT", "").is_empty() {
                Process::unsupported("MOCK_ABORT is set");
            }
        }
        process.log("stdout", &format!("tick {tick}"));
        process.log_system_call(&format!("write(1) = {tick}"));
    }
    std::future::pending().await
}

impl Client for StubClient {
    fn call<'a>(&'a mut self, _op: &'a Op) -> BoxFuture<'a, Outcome> {
        Box::pin(async {
            Outcome::Ok(OpResponse {
                output: Output::new(Ticket(0)),
                position: None,
            })
        })
    }
}

fn main() -> ExitCode {
    if std::env::var_os("SPAWN_THREAD").is_some() {
        std::thread::spawn(std::thread::park);
    }
    let mut systems: Vec<Arc<dyn Pack>> =
        vec![Arc::new(squall_etcd::Etcd), Arc::new(PrimaryBackup)];
    for misbehavior in [
        Misbehavior::Crashes,
        Misbehavior::Hangs,
        Misbehavior::Loops,
        Misbehavior::Yields,
        Misbehavior::ExhaustsMemory,
        Misbehavior::Nondeterministic,
        Misbehavior::LeaksState,
        Misbehavior::MockBinary,
    ] {
        systems.push(Arc::new(Misbehaving(misbehavior)));
    }
    squall::main(systems)
}
