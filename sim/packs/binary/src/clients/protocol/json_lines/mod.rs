//! The `json-lines` protocol: a supervised program reads operations on its standard input and prints
//! their outcomes. `docs/reference/workloads.md#client-programs` specifies it.

mod messages;
mod process;
pub(super) mod real;

use super::sender::{Attempted, RequestClient, shorten};
use crate::{
    file::{ExpectedFailure, NodeInfo, Topology},
    nodes::incidents::{Host, Monitor},
};
use process::{ClientProcess, Event, abort};
use serde_json::Value as Json;
use squall_env::{Env, timeout};
use squall_generic::{ClientEvent, Request};
use squall_history::{ClientId, NodeId, StreamEvent};
use squall_run::{
    ClientContext, ClientProgram, SimEnv, StartedProgram, StreamSink, retry::AttemptError,
};
use squall_supervisor::{Exit, Program};
use std::{sync::Arc, time::Duration};

// Together, these delays must stay below the 4 s by which a run lets an operation exceed its timeout.

/// The time past an operation's timeout after which the program is killed.
const GRACE: Duration = Duration::from_secs(1);

/// The extra time for the first operation of a process.
const STARTUP: Duration = Duration::from_millis(1500);

/// The pause before a program that has exited during an operation is started again.
const RESTART_DELAY: Duration = Duration::from_secs(1);

/// The time that a program gets to flush its output after its input has ended.
const FLUSH_WAIT: Duration = Duration::from_millis(100);

/// The number of exits in a row, without an outcome between them, that ends the run.
const EXITS_MAX: u32 = 5;

/// Returns the value of `SQUALL_NODES`.
pub(crate) fn nodes_variable(topology: &Topology) -> String {
    Json::from_iter(topology.members().map(messages::node)).to_string()
}

pub(super) struct ProgramClient {
    /// The program, or the reason why it cannot run.
    program: Result<Program, String>,
    /// The process, while it waits for an operation.
    idle: Option<ClientProcess>,
    /// True if that process has had no operation yet.
    is_new: bool,
    sink: StreamSink,
    monitor: Arc<Monitor>,
    nodes: Vec<NodeInfo>,
    /// The node that the last outcome named.
    contacted: Option<NodeId>,
    last_id: u64,
    has_responded: bool,
    /// The number of exits since the last outcome.
    exits: u32,
    /// True if the last process exited during an operation.
    must_pause: bool,
    /// True if a process has printed an outcome only after its input had ended.
    seems_buffered: bool,
}

impl ProgramClient {
    pub(super) fn new(
        mut program: Result<Program, String>,
        topology: &Topology,
        expected: &[ExpectedFailure],
        context: &ClientContext,
    ) -> ProgramClient {
        if let Ok(program) = &mut program {
            for (name, value) in [
                ("SQUALL_NODES", nodes_variable(topology)),
                ("SQUALL_CLIENT", ClientId(context.ordinal).to_string()),
            ] {
                if program.env.iter().all(|(known, _)| known != name) {
                    program.env.push((name.to_string(), value));
                }
            }
        }
        ProgramClient {
            program,
            idle: None,
            is_new: false,
            monitor: Monitor::new(Host::Client, expected),
            sink: context.sink.clone(),
            nodes: topology.nodes.clone(),
            contacted: None,
            last_id: 0,
            has_responded: false,
            exits: 0,
            must_pause: false,
            seems_buffered: false,
        }
    }

    async fn restart(&mut self) -> ClientProcess {
        if std::mem::take(&mut self.must_pause) {
            SimEnv::sleep(RESTART_DELAY).await;
        }
        let program = match self.program.clone() {
            Ok(program) => program,
            Err(reason) => return abort(reason).await,
        };
        self.is_new = true;
        ClientProcess::start(program, self.monitor.observer())
    }

    async fn on_exit(&mut self, exit: Exit, process: ClientProcess, request: &Request) -> String {
        (self.exits, self.must_pause) = (self.exits + 1, true);
        // Ending the run would discard the violation.
        if self.exits < EXITS_MAX || self.monitor.has_failed() {
            return format!("the client program {exit}: {}", process.last_error());
        }
        abort(format!(
            "the client program exited {EXITS_MAX} times in a row without printing an outcome. The \
             last time, it {exit} during `{request}`. It must report errors as `fail` or `unknown` \
             and continue, also while the nodes are down. {}",
            process.log_excerpt()
        ))
        .await
    }

    /// Ends the run if the program only prints its outcome once its input ends. A slow program may
    /// do that by chance, so it takes two such observations, after different times.
    async fn check_buffering(&mut self, mut process: ClientProcess) {
        if self.seems_buffered
            && let Ok(Event::Line(_)) = timeout::<SimEnv, _>(FLUSH_WAIT * 2, process.next()).await
        {
            return;
        }
        process.close_input();
        if let Ok(Event::Line(_)) = timeout::<SimEnv, _>(FLUSH_WAIT, process.next()).await
            && std::mem::replace(&mut self.seems_buffered, true)
        {
            let reason = "the client program printed its outcome only after its input had ended. \
                          It must read one line at a time, end each outcome with a newline, and \
                          flush its standard output";
            abort(reason.to_string()).await
        }
    }
}

impl RequestClient for ProgramClient {
    async fn attempt(&mut self, request: &Request, node: &NodeInfo, limit: Duration) -> Attempted {
        // If this future is dropped, so is the process, and no late outcome can be misattributed.
        let mut process = match self.idle.take().filter(ClientProcess::is_running) {
            Some(process) => process,
            None => self.restart().await,
        };
        let mut allowed = limit + GRACE;
        if std::mem::take(&mut self.is_new) {
            let started = StreamEvent::new(ClientEvent::ProgramStarted);
            self.sink.record_event(started);
            allowed += STARTUP;
        }
        self.last_id += 1;
        self.monitor.begin_operation(limit);
        process.send(messages::operation(self.last_id, request, node, limit));
        let error = match timeout::<SimEnv, _>(allowed, process.next()).await {
            Ok(Event::Line(line)) => {
                return match messages::outcome(self.last_id, request, &self.nodes, &line) {
                    Ok((outcome, contacted)) => {
                        self.contacted = contacted;
                        self.monitor.end_operation();
                        if outcome.is_ok() {
                            self.monitor.ready.set();
                        }
                        (self.idle, self.has_responded, self.exits) = (Some(process), true, 0);
                        outcome
                    }
                    Err(problem) => {
                        let (line, problem) =
                            (shorten(&process.hide(&line)), process.hide(&problem));
                        abort(format!(
                            "the client program printed `{line}` for `{request}`, but {problem}"
                        ))
                        .await
                    }
                };
            }
            Ok(Event::Exited(exit)) => self.on_exit(exit, process, request).await,
            Err(_) => {
                if !self.has_responded {
                    self.check_buffering(process).await;
                }
                "the client program printed no outcome in time, and was killed".to_string()
            }
        };
        Err(AttemptError::Unknown(error))
    }

    fn take_contacted(&mut self) -> Option<NodeId> {
        self.contacted.take()
    }

    fn close(&mut self) {
        self.idle = None;
    }

    fn program(&mut self) -> Option<&mut dyn ClientProgram> {
        Some(self)
    }
}

/// A process, with the fields of its [`ProgramClient`] that describe it.
struct Started {
    process: ClientProcess,
    monitor: Arc<Monitor>,
    last_id: u64,
    is_new: bool,
}

impl ClientProgram for ProgramClient {
    fn start(&mut self) {
        if let Ok(program) = self.program.clone() {
            let process = ClientProcess::start(program, self.monitor.observer());
            (self.idle, self.is_new) = (Some(process), true);
        }
    }

    fn take(&mut self) -> Option<StartedProgram> {
        Some(Box::new(Started {
            process: self.idle.take().filter(ClientProcess::is_running)?,
            monitor: self.monitor.clone(),
            last_id: self.last_id,
            is_new: self.is_new,
        }))
    }

    fn adopt(&mut self, program: StartedProgram) {
        let started: Box<Started> = program.downcast().expect("a run has one kind of client");
        (self.idle, self.monitor) = (Some(started.process), started.monitor);
        (self.last_id, self.is_new) = (started.last_id, started.is_new);
        self.has_responded = !started.is_new;
    }
}
