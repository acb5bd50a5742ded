//! A deterministic simulation of hosts, with their clocks, disks and processes, and the network
//! between them.
//!
//! [`Machine::run`] creates a machine and runs a future that controls it. That future starts
//! processes with [`Machine::boot`] and injects faults. Code inside a process does its I/O through
//! [`SimEnv`], [`SimNet`] and [`SimDisk`]. The crate is independent of plans and services. To
//! record what happens, pass a [`Watcher`] to [`Machine::run_watched`].
//!
//! # Example
//!
//! A synced write survives a power loss:
//!
//! ```
//! use squall_env::{Disk, File, OpenMode};
//! use squall_history::NodeId;
//! use squall_machine::{Machine, MachineConfig, SimDisk};
//! use tokio::sync::oneshot;
//!
//! let data = Machine::run(MachineConfig::minimal(1), |machine| async move {
//!     let host = machine.node(NodeId(1));
//!
//!     let (done, synced) = oneshot::channel();
//!     machine.boot(host, |_| async move {
//!         let disk = SimDisk::current();
//!         let file = disk.open("log", OpenMode::New).await.unwrap();
//!         file.append(b"hello".to_vec()).await.unwrap();
//!         file.sync_data().await.unwrap();
//!         disk.sync_dir("").await.unwrap();
//!         done.send(()).unwrap();
//!         std::future::pending().await
//!     });
//!     synced.await.unwrap();
//!
//!     let power_loss = true;
//!     machine.end_process(host, power_loss);
//!
//!     let (done, read) = oneshot::channel();
//!     machine.boot(host, |_| async move {
//!         let file = SimDisk::current().open("log", OpenMode::Existing).await.unwrap();
//!         done.send(file.read_at(0, 100).await.unwrap()).unwrap();
//!         Ok(())
//!     });
//!     read.await.unwrap()
//! });
//! assert_eq!(data.unwrap(), b"hello");
//! ```
//!
//! # Design
//!
//! One event queue drives all timers, network segments, disk syncs and crashes. Handling an event
//! may schedule further events.
//!
//! **Architecture Invariant:** this is the only crate that uses madsim. The machine never draws
//! from a plan's random streams. Each link, disk, clock and process has its own labelled stream.

#[cfg(not(madsim))]
compile_error!(
    "Squall must be built with `--cfg madsim`. Set RUSTFLAGS=\"--cfg madsim\", or unset RUSTFLAGS \
     and run cargo in a directory whose .cargo/config.toml has the flag"
);

mod abort;
mod boot;
mod busy_waits;
mod call_state;
mod calls;
mod clock;
mod contacts;
mod disk;
mod env;
mod external;
mod failpoint;
mod failpoint_state;
mod faults;
mod file_call_log;
mod freeze;
mod guests;
mod heartbeat;
mod host;
mod hosting;
mod ids;
pub mod inputs;
mod inspection;
mod logs;
mod machine;
mod net;
pub mod platform;
mod preemption;
mod process;
mod process_table;
mod progress;
mod queue;
mod run;
mod setup;
mod signal;
mod signal_state;
mod stack_log;
mod syncs;
mod tap;
mod watchdog;
mod watcher;
mod work;

pub use abort::{Abort, AbortKind, take_abort, take_abort_if};
pub use boot::HostEvent;
pub use busy_waits::{BusyWaits, Precaution, Turn};
pub use call_state::CallObserver;
pub use clock::{SimSleep, WALL_START};
pub use contacts::{Contact, Declined, Responses};
pub use disk::{
    Adoption, AnyOrigin, BlockingSync, DiskGuarantees, DiskProfile, FIRST_ADOPTED_ID,
    FileAttributes, FileContents, FileImage, FileStatus, FileView, LayerLookup, ROOT_LAYER, SECTOR,
    SimDir, SimDisk, SimFile, VOLUMES_DIR, Volume, adopted_id, is_in_root_layer,
};
pub use env::SimEnv;
pub use failpoint_state::FailpointHit;
pub use file_call_log::FileCallLog;
pub use heartbeat::Heartbeat;
pub use hosting::{ThreadWrapper, set_thread_wrapper};
pub use ids::HostId;
pub use machine::{Machine, MachineConfig};
pub use net::{
    BACKLOG, BROADCAST, Binding, CONNECT_TIMEOUT, CutOff, CutOffKind, Datagram, DnsView, HostFault,
    HostRecord, Interceptor, Keepalive, Lingering, LinkProfile, MessageSelector, ProcessId,
    RETRANSMIT_TIMEOUT, RTO_MAX, RTO_MIN, RelayedWrite, SentMessage, SimListener, SimNet,
    SimStream, SimUdpSocket, Standing, StreamStatus, TcpInfo, TcpOptions, TcpState, USER_TIMEOUT,
    UdpOptions, WINDOW, host_ipv6, is_broadcast,
};
pub use preemption::ActivePreemption;
pub use process::{Process, SimJoin, take_panic};
pub use process_table::{ProcessEntry, ProcessTable};
pub use run::{cpu_clock, take_program_memory, virtual_time};
pub use signal::SignalListener;
pub use stack_log::StackLog;
pub use tap::{Corruption, DeviceEvent, Loss, PacketEvent, Tap, Wire, WireEvent};
pub use watcher::{ObservationLog, Watcher};
pub use work::{RunWork, Work, WorkObserver, take_run_work};
