//! The run of a plan on a simulated machine: boot, load, faults, heal, liveness, final reads.
//!
//! ```text
//!   director ─► faults: the agenda, and its one interpreter of effects ─► heal ─► settle
//!      │           │                                                        │
//!      │           └── damage: the budget, and what was done ── membership: who is there, who may be asked
//!      └── driver: the clients                   stage: the machine, the recorder, the plan
//! ```
//!
//! Arrows go down only: each part owns its state, and is given the parts below it.

mod agenda;
mod asker;
mod capture;
mod clients;
mod damage;
mod director;
mod driver;
mod events;
mod faults;
mod heal;
mod holds;
mod interpreter;
mod io_tracker;
mod membership;
mod otherwise;
mod pace;
mod pack;
mod pen;
mod progress;
mod quorum;
mod recorder;
mod service_events;
mod session;
mod settle;
mod stage;
mod tempo;
mod timeouts;
mod trace;
mod whom;
mod write_recovery;

pub use director::{
    Inside, Run, RunError, run, run_by_phases, run_captured, run_otherwise, run_to, run_traced,
    run_traced_until, run_while,
};
pub use driver::Driver;
pub use io_tracker::{CLIENT_SIDE_ROUTING, NO_PEER_MESSAGES, RESTART_WITHOUT_DISK_READ};
pub use otherwise::Otherwise;
pub use pack::{
    AtOnce, BoxFuture, Client, ClientContext, Connect, Newcomer, NodeContext, OwnModel, Pack,
    RealContext, Reporter, StreamSink, service,
};
pub use pen::Pen;
pub use recorder::{ContinueFn, HISTORY_MAX};
pub use service_events::{Leftovers, ServiceEvents};
pub use tempo::Tempo;
pub use whom::Whom;

pub use squall_effect::Spared;
pub use squall_judge::Checker;
pub use squall_linear::StreamingVerdict;
pub use squall_machine::{SimDisk, SimEnv, SimNet, cpu_clock};
pub use squall_scenario::{
    Admin, ClientOptions, Cluster, EventInfo, Failpoint, Gives, Holder, Named,
};
pub use squall_wire::{Schema, To, Told, led_to};
