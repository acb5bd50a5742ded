//! Support code for the `squall-node` and `squall-ctl` binaries, which run Squall's etcd-style
//! service on real sockets and files.
//!
//! [`Flags`] is the command line of `squall-node`, and [`Flags::setup`] turns it into a node's
//! configuration, network and disk. [`ServerEnv`] is the environment in which the node runs. The
//! crate also provides TLS, etcd's JSON gateway, health probes and Prometheus metrics.
//!
//! **Architecture Invariant:** this crate does not depend on the simulator. The node's logic
//! belongs in `squall-cluster`.

mod authority;
mod demux;
mod disk;
mod flags;
mod http;
mod logging;
mod metrics;
mod net;
mod slots;
mod stored;
mod stream;
mod tls;
mod urls;

pub use disk::{ServerDisk, ServerFile};
pub use flags::{Flags, InitialClusterState, LogFormat, Setup, SetupError};
pub use logging::LoggingObserver;
pub use metrics::{Metrics, MetricsObserver};
pub use net::{ServerEnv, ServerNet};
pub use tls::{Tls, TlsError, TlsFiles};
