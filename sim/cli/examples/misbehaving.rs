//! Systems of one's own are given to [`squall::main`]. These are what a sweep must live with: nodes whose
//! process crashes, hangs or eats memory, and one that is not the same twice.

use squall_history::{Answer, Dialect, Observation, Op, Outcome, Output};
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
enum How {
    Crashes,
    Hangs,
    /// Loops without yielding.
    Loops,
    /// Yields in a loop without ever sleeping.
    Yields,
    Eats,
    /// What it holds at the end depends on the process that it runs in.
    TossesCoins,
    /// Says that its runs may share a process, but counts its boots there, and crashes at the fourth.
    Remembers,
}

struct Misbehaving(How);

/// Needs no node for its answers.
struct Nobody;

impl Pack for Misbehaving {
    fn name(&self) -> &'static str {
        match self.0 {
            How::Crashes => "crashes",
            How::Hangs => "hangs",
            How::Loops => "loops",
            How::Yields => "yields",
            How::Eats => "eats",
            How::TossesCoins => "tosses-coins",
            How::Remembers => "remembers",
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

    fn dialect(&self) -> Dialect {
        PrimaryBackup.dialect()
    }

    fn prepare(&self) {
        if let (How::TossesCoins, Some(told)) = (self.0, std::env::var_os("TELLS_WHO_PREPARES")) {
            let mut told = std::fs::OpenOptions::new()
                .append(true)
                .create(true)
                .open(told)
                .expect("a file to tell it");
            writeln!(told, "{}", std::process::id()).expect("a file to tell it");
        }
    }

    fn may_share_process(&self) -> bool {
        matches!(self.0, How::Remembers)
    }

    fn boot(&self, node: NodeContext) -> BoxFuture<'static, Result<(), String>> {
        static BOOTS: AtomicU64 = AtomicU64::new(0);
        let before = BOOTS.fetch_add(1, Ordering::Relaxed);
        if let Some(told) = std::env::var_os("TELLS_BOOTS_BEFORE") {
            let mut told = std::fs::OpenOptions::new()
                .append(true)
                .create(true)
                .open(told)
                .expect("a file to tell it");
            write!(told, "{before}").expect("a file to tell it");
        }
        match self.0 {
            How::Remembers if before < 3 => {
                node.on_probe(move || {
                    vec![Observation::Final {
                        applied: 1,
                        hash: before,
                    }]
                });
                Box::pin(std::future::pending())
            }
            How::Crashes | How::Remembers => std::process::abort(),
            How::Hangs => loop {
                std::thread::park();
            },
            How::Loops => Box::pin(async {
                loop {
                    std::hint::spin_loop();
                }
            }),
            How::Yields => Box::pin(std::future::poll_fn(|cx| {
                cx.waker().wake_by_ref();
                std::task::Poll::Pending
            })),
            How::Eats => {
                let mut eaten: Vec<Vec<u8>> = Vec::new();
                loop {
                    eaten.push(vec![1; 4 << 20]);
                }
            }
            How::TossesCoins => {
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
        Box::new(Nobody)
    }
}

impl Client for Nobody {
    fn call<'a>(&'a mut self, _op: &'a Op) -> BoxFuture<'a, Outcome> {
        Box::pin(async {
            Outcome::Ok(Answer {
                output: Output::new(Ticket(0)),
                position: None,
            })
        })
    }
}

fn main() -> ExitCode {
    if std::env::var_os("HAS_A_THREAD").is_some() {
        std::thread::spawn(std::thread::park);
    }
    let mut systems: Vec<Arc<dyn Pack>> =
        vec![Arc::new(squall_etcd::Etcd), Arc::new(PrimaryBackup)];
    for how in [
        How::Crashes,
        How::Hangs,
        How::Loops,
        How::Yields,
        How::Eats,
        How::TossesCoins,
        How::Remembers,
    ] {
        systems.push(Arc::new(Misbehaving(how)));
    }
    squall::main(systems)
}
