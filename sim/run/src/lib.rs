//! Runs a plan on a simulated machine and records its history.
//!
//! [`run`] boots the nodes, applies the load and the faults, heals the cluster, waits for it to
//! recover, and performs the final reads. [`run_with`] can also trace the run or stop it
//! early. A [`Pack`] supplies everything that is specific to the system under test, and a [`System`]
//! composes one from [`Nodes`], a [`Suite`] and a [`Transport`]. [`Driver`] runs the clients,
//! and also works in real time against a real cluster.
//!
//! # Example
//!
//! This implements a minimal pack and runs one seed of a scenario. Its nodes are idle and its
//! client responds by itself. A real client would send each operation to a node.
//!
//! ```
//! use squall_env::Env;
//! use squall_history::{Codec, Op, OpResponse, Outcome};
//! use squall_run::{BoxFuture, Checker, Client, ClientContext, NodeContext, Pack, SimEnv};
//! use squall_scenario::{Capabilities, Vocabulary, workloads::WorkloadKind};
//! use std::{sync::Arc, time::Duration};
//! # use squall_scenario::testing::Notes;
//!
//! struct Example;
//!
//! impl Pack for Example {
//!     fn name(&self) -> &'static str {
//!         "example"
//!     }
//!
//!     fn about(&self) -> &'static str {
//!         "a service that acknowledges everything"
//!     }
//!
//!     fn gives(&self) -> Capabilities {
//!         Capabilities::NOTHING
//!     }
//!
//!     fn workloads(&self) -> &'static [WorkloadKind] {
//!         // `Notes` is a workload type that generates reads and writes.
//!         const WORKLOADS: &[WorkloadKind] = &[WorkloadKind::of::<Notes>()];
//!         WORKLOADS
//!     }
//!
//!     fn checkers(&self) -> &'static [Checker] {
//!         &[]
//!     }
//!
//!     fn dialect(&self) -> Codec {
//!         Codec::UNTYPED
//!     }
//!
//!     fn boot(&self, _node: NodeContext) -> BoxFuture<'static, Result<(), String>> {
//!         Box::pin(std::future::pending())
//!     }
//!
//!     fn client(&self, _client: ClientContext) -> Box<dyn Client> {
//!         Box::new(ExampleClient)
//!     }
//! }
//!
//! struct ExampleClient;
//!
//! impl Client for ExampleClient {
//!     fn call<'a>(&'a mut self, _op: &'a Op) -> BoxFuture<'a, Outcome> {
//!         Box::pin(async {
//!             SimEnv::sleep(Duration::from_millis(10)).await;
//!             Outcome::Ok(OpResponse { output: "done", position: None }).untyped()
//!         })
//!     }
//! }
//!
//! let yaml = "
//! format: 1
//! name: example
//! duration: 2s
//! workloads: [{ notes: { clients: 2 } }]
//! faults: [{ at: 1s, restart: { target: n1 } }]
//! ";
//! let vocabulary = Vocabulary { services: vec![Arc::new(squall_run::service(&Example))] };
//! let scenario = squall_scenario::parse("example", yaml, &vocabulary).unwrap();
//! let plan = squall_scenario::plan(&scenario, 1);
//!
//! let first = squall_run::run(&plan, Arc::new(Example))?;
//! let second = squall_run::run(&plan, Arc::new(Example))?;
//! assert!(!first.history.is_empty());
//! assert_eq!(first.digest, second.digest);
//! # Ok::<(), squall_run::RunError>(())
//! ```

mod branching;
mod catalog;
mod clients;
mod context;
mod deployment;
mod entry_points;
mod faults;
mod finished;
mod host_inputs;
mod hosting;
mod lifecycle;
mod member_commands;
mod membership;
mod node_life;
mod overrides;
mod pack;
mod pack_stages;
mod phases;
mod pins;
pub mod protocol;
mod record;
mod recovery;
mod reported_output;
mod requests;
mod restarts;
mod service_events;
mod system;
mod thresholds;
mod trial;

pub use branching::{
    branch::Branch,
    course::Course,
    link::{CloneLink, PauseAt},
    past::Past,
};
pub use catalog::{Catalog, PackModel, StreamingCheck};
pub use clients::{
    client_program::{ClientProgram, StartedProgram},
    command_failure::CommandFailure,
    command_host::{
        CommandHost, CommandHostContext, Execution,
        evidence::{ExecutionEvidence, Request, TestResult},
    },
    driver::Driver,
    retry, router,
    target_tracker::TargetTracker,
};
pub use entry_points::{
    RunOptions, RunSnapshot, run, run_branch, run_captured, run_recorded_template, run_to,
    run_to_with_stacks, run_with, run_with_traffic,
};
pub use faults::{load_factor::LoadFactor, progress_gate::awaited_steps};
pub use finished::Run;
pub use lifecycle::Lifecycle;
pub use overrides::Overrides;
pub use pack::{
    BoxFuture, Client, ClientContext, Connect, NewClient, NodeContext, Pack, RealContext, Reporter,
    StreamSink, service,
};
pub use pack_stages::{Cloning, Frozen, Programs};
pub use phases::{
    setup::setup_key,
    simulation::{Continuation, RunError, ServeFn},
    work_limit::{
        has_reached_work_limit, has_spent_livelock_share, livelock_share, set_livelock_share,
        stop_runs_when,
    },
};
pub use record::{
    binary_recorder::BinaryRecorder,
    call_log::{CallDifference, CallLog, redact_calls},
    call_survey::{BUG_REACHED, BUG_TRIGGERED, CallSurvey},
    disk_survey::{DiskSurvey, NodeFiles},
    divergence::{ItemId, ItemValue, ReplicaItems, ReplicaState, StateItems, StateMeasure},
    error_lines::HealthyLines,
    history_sink::HistorySink,
    invariants::{CapturedGroup, CapturedValues, InvariantRule, LOG_GROUPS},
    io_tracker::{CLIENT_SIDE_ROUTING, NO_PEER_MESSAGES, RESTART_WITHOUT_DISK_READ},
    link_survey::Links,
    monitor::ContinueFn,
    recorder::HISTORY_MAX,
    setup_recorder::{CloneRecording, SetupRecorder},
    test_observations::{
        PanicFate, has_unchecked_leaks, missing_file, missing_files, thread_panic, thread_panics,
        trap, traps, unavailable_call, unavailable_calls, unchecked_leaks,
    },
    time_limits::record_time_limits,
};
pub use service_events::{FinalReads, KeyPlace, Repetition, ServiceEvents, with_reported_events};
pub use squall_effect::AdminError;
pub use squall_judge::{Checker, TEST_EMPTY, TEST_PASSED};
pub use system::{AsSystem, Nodes, Suite, System, Transport};

pub use host_inputs::{HostInputs, build::BuildInputs};
pub use pins::{pinned, pins_for_worker};
pub use requests::{Control, Idle, Order};
pub use squall_effect::Exemption;
pub use squall_linear::StreamingVerdict;
pub use squall_machine::{SimDisk, SimEnv, SimNet, cpu_clock};
pub use squall_scenario::{
    Admin, Capabilities, ClientOptions, Cluster, EventInfo, Failpoint, Framing, HolderTarget,
    NamedItem, Profile, Tolerance,
};
pub use squall_wire::{
    Destination, PacketCapture, Schema, TraceEvent, Traffic, TurnKind, causal_chain,
};
pub use trial::{
    CLOCK_RESTORED, COMMANDS_FROZEN, COMMANDS_THAWED, Cut, CutKind, Freeze, Stop, Trial,
    frozen_periods,
};
