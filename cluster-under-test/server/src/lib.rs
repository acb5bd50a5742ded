//! The cluster under test on a real machine: the environment of `squall-node`, and what its flags mean.
//!
//! **Architecture Invariant:** no simulator; what a node does is in `squall-cluster`, not here.

mod authority;
mod disk;
mod flags;
mod front;
mod http;
mod logging;
mod metrics;
mod net;
mod places;
mod stream;
mod tls;
mod urls;

pub use disk::{ServerDisk, ServerFile};
pub use flags::{Flags, LogFormat, Setup, SetupError, State};
pub use logging::Logged;
pub use metrics::{Metrics, Watched};
pub use net::{ServerEnv, ServerNet};
pub use tls::{Tls, TlsError, TlsFiles};
