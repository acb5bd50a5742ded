//! The simulated machine: hosts with clocks, disks and processes, and the network between them.
//!
//! ```text
//!   one queue of events ──► clocks: timers    net: segments    disk: syncs    process: crashes
//!            ▲                                        │
//!            └──────────── what they cause ───────────┘      what is seen of a host ──► the watcher
//! ```
//!
//! It knows no plan, no service and no history: whoever wants to know what happens gives it a [`Watcher`].
//!
//! **Architecture Invariant:** this is the only crate that names madsim. The machine never draws from
//! a plan's random streams; what it draws comes from streams labelled by entity.

#[cfg(not(madsim))]
compile_error!(
    "Squall must be built with `--cfg madsim`. Set RUSTFLAGS=\"--cfg madsim\", or unset RUSTFLAGS and run cargo in a directory whose \
     .cargo/config.toml has the flag"
);

mod abort;
mod clock;
mod disk;
mod env;
mod failpoint;
mod faults;
mod host;
mod hosting;
mod ids;
mod life;
mod logs;
mod machine;
mod net;
mod process;
mod progress;
mod queue;
mod run;
mod signal;
mod signals;
mod syncs;
mod tap;
mod trap;
mod watchdog;
mod watcher;

pub use abort::{Abort, AbortKind, take_abort};
pub use clock::SimSleep;
pub use disk::{BlockingSync, DiskProfile, SECTOR, SimDir, SimDisk, SimFile};
pub use env::SimEnv;
pub use hosting::{ThreadWrapper, set_thread_wrapper};
pub use ids::HostId;
pub use machine::{Machine, MachineConfig};
pub use net::{
    BACKLOG, CONNECT_TIMEOUT, Keepalive, LinkProfile, RETRANSMIT_TIMEOUT, RTO_MAX, RTO_MIN,
    SimListener, SimNet, SimStream, USER_TIMEOUT, WINDOW,
};
pub use process::{Process, SimJoin, take_panic};
pub use run::{cpu_clock, virtual_time};
pub use signal::SignalListener;
pub use tap::{DeviceEvent, Tap, Wire, WireEvent};
pub use trap::Hit;
pub use watcher::{Seen, Watcher};
