//! Runs programs on a simulated machine, and records their output and system calls.

use squall_history::{NodeId, Observation, SimTime};
use squall_machine::{
    Abort, DeviceEvent, HostId, Machine, MachineConfig, Tap, Watcher, Wire, take_abort,
};
use squall_supervisor::{Exit, Program, UnavailableCalls};
use std::{
    sync::{Arc, Mutex},
    time::Duration,
};
use tokio::sync::{mpsc, oneshot};

#[derive(Clone, Default)]
pub struct CallLog(Arc<Mutex<Vec<String>>>);

impl CallLog {
    /// Removes and returns the calls so far.
    pub fn take(&self) -> Vec<String> {
        std::mem::take(&mut *self.0.lock().unwrap())
    }
}

impl Watcher for CallLog {
    fn saw(&self, _: SimTime, _: HostId, observation: Observation, _: bool) {
        if let Observation::Panicked { message } = observation {
            panic!("the supervisor panicked: {message}");
        }
    }

    fn tap(&self) -> Option<Arc<dyn Tap>> {
        Some(Arc::new(self.clone()))
    }
}

impl Tap for CallLog {
    fn wire(&self, _: Wire<'_>) {}

    fn device(&self, _: SimTime, _: HostId, _: DeviceEvent<'_>) {}

    fn log(&self, _: SimTime, _: HostId, _: &'static str, _: String) {}

    fn system_call(&self, at: SimTime, _: HostId, call: &str) {
        self.0.lock().unwrap().push(format!("{} {call}", at.0));
    }

    fn wants_system_calls(&self) -> bool {
        true
    }
}

/// The lines that a program printed, and how it ended.
#[derive(Debug, PartialEq)]
pub struct Output {
    pub lines: Vec<String>,
    pub exit: Exit,
}

/// A program that has been started on a node.
pub struct Running {
    pub unavailable: UnavailableCalls,
    lines: mpsc::UnboundedReceiver<String>,
    exit: oneshot::Receiver<Exit>,
}

impl Running {
    /// Waits for the next line, which must be `expected`.
    pub async fn expect(&mut self, expected: &str) {
        assert_eq!(self.lines.recv().await.as_deref(), Some(expected));
    }

    /// Waits for the next line.
    pub async fn line(&mut self) -> String {
        self.lines.recv().await.expect("the program has ended")
    }

    /// Waits for the program to end, and returns the rest of its output.
    pub async fn finish(mut self) -> Output {
        let exit = self.exit.await.expect("the program was killed");
        let lines = std::iter::from_fn(|| self.lines.try_recv().ok()).collect();
        Output { lines, exit }
    }
}

/// One node of a machine.
pub struct Node {
    pub machine: Arc<Machine>,
    pub host: HostId,
}

impl Node {
    pub fn new(machine: &Arc<Machine>, id: u32) -> Node {
        Node {
            host: machine.node(NodeId(id)),
            machine: machine.clone(),
        }
    }

    pub fn start(&self, program: Program) -> Running {
        let ((print, lines), (report, exit)) = (mpsc::unbounded_channel(), oneshot::channel());
        let unavailable = UnavailableCalls::default();
        let counts = unavailable.clone();
        self.machine.boot(self.host, |_| async move {
            let on_output = move |_, line: &str| _ = print.send(line.to_string());
            _ = report.send(squall_supervisor::run_counting(program, counts, on_output).await);
            std::future::pending().await
        });
        Running {
            unavailable,
            lines,
            exit,
        }
    }

    /// Starts `program`, and waits until it prints `ready`.
    pub async fn start_until_ready(&self, program: Program) -> Running {
        let mut running = self.start(program);
        running.expect("ready").await;
        running
    }

    pub async fn sleep(&self, time: Duration) {
        let until = self.machine.now().0 + time.as_nanos() as u64;
        self.machine.sleep_until(SimTime(until)).await;
    }
}

/// Runs `body` with the first node of a new machine. Returns its result and the call log.
pub fn try_simulate<T: Send + 'static>(
    seed: u64,
    body: impl AsyncFnOnce(Node) -> T + Send + 'static,
) -> Result<(T, Vec<String>), Abort> {
    let (config, log) = (MachineConfig::minimal(seed), CallLog::default());
    let control = |machine| async move { body(Node::new(&machine, 1)).await };
    let result = Machine::run_watched(config, Arc::new(log.clone()), control);
    let calls = log.take();
    match result {
        Ok((value, _)) => Ok((value, calls)),
        Err(panic) => Err(take_abort().unwrap_or_else(|| {
            eprintln!(
                "last calls: {:#?}",
                &calls[calls.len().saturating_sub(10)..]
            );
            std::panic::resume_unwind(panic)
        })),
    }
}

/// Runs `body` with the first node of a new machine.
pub fn simulate<T: Send + 'static>(
    seed: u64,
    body: impl AsyncFnOnce(Node) -> T + Send + 'static,
) -> T {
    try_simulate(seed, body).unwrap().0
}

/// Runs `program`, which must make the run abort.
pub fn abort_of(program: Program) -> Abort {
    let result = try_simulate(1, async |node| node.start(program).finish().await);
    result.map(|(output, _)| output).unwrap_err()
}

/// Runs `program` to its end, and returns its output and call log.
pub fn run(seed: u64, program: &Program) -> (Output, Vec<String>) {
    let program = program.clone();
    try_simulate(seed, async |node| node.start(program).finish().await).unwrap()
}

pub fn assert_same_calls(first: &[String], second: &[String]) {
    assert!(!first.is_empty());
    for (first, second) in first.iter().zip(second) {
        assert_eq!(first, second);
    }
    assert_eq!(first.len(), second.len());
}

/// Runs `program` twice, and checks that both runs have the same calls and output.
pub fn run_twice(seed: u64, program: &Program) -> Output {
    let (first, second) = (run(seed, program), run(seed, program));
    assert_same_calls(&first.1, &second.1);
    assert_eq!(first.0, second.0);
    first.0
}
