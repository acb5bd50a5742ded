//! A `squall` binary that passes custom systems under test (packs) to [`squall::main`]. These
//! systems crash, hang, exhaust memory or are nondeterministic, so that tests can check how a sweep
//! copes.

use squall_history::{Codec, Observation, Op, OpResponse, Outcome, Output};
use squall_primary_backup::{PrimaryBackup, Ticket};
use squall_run::{BoxFuture, Checker, Client, ClientContext, NodeContext, Pack};
use squall_scenario::workloads::WorkloadKind;
use std::{
    io::Write as _,
    process::ExitCode,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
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
    ] {
        systems.push(Arc::new(Misbehaving(misbehavior)));
    }
    squall::main(systems)
}
