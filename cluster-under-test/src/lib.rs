//! The cluster under test: an etcd-style key-value service, replicated by openraft, over real gRPC.
//!
//! ```text
//!   client ──gRPC KV──► service ──propose──► openraft ──► WAL (fsync) ──► peers over gRPC
//!                          │                    │
//!                          └──read index──►  state machine: MVCC store, snapshots
//! ```
//!
//! Everything is generic over an [`Env`](squall_env::Env): `squall-node` runs it on real sockets and
//! files, the simulator on its own. It knows nothing of the simulator: what a node does is told to an
//! [`Observer`], which the real server leaves empty.
//!
//! **Architecture Invariant:** no madsim, no HashMap that is iterated, no clock but the Env's.

mod backup;
mod bug;
mod exchange;
mod failpoint;
mod identity;
mod member;
pub mod mvcc;
mod node;
mod observe;
mod raft;
mod refusals;
mod service;
mod slot;
mod wal;

pub use bug::Bug;
pub use failpoint::Failpoint;
pub use identity::{IdentityError, read as read_identity};
pub use member::url_addr;
pub use node::{Admin, Node, NodeConfig, StartError};
pub use observe::{LogMark, NoObserver, Observer, RaftRole};
pub use refusals::{REFUSALS, WATCH_MOVED};
pub use service::{epoch_header, epoch_of, session_header};
pub use slot::{Slot, slot_of};
pub use wal::LOG_DIR;

/// What the services and messages of [`pb`] consist of: an encoded `FileDescriptorSet`.
pub const DESCRIPTORS: &[u8] = include_bytes!("../proto/generated/descriptors.bin");

/// Generated from `proto/`, by `cargo run -p squall-protogen`.
pub mod pb {
    #![allow(missing_docs, clippy::all)]
    /// etcd's key-value pairs.
    pub mod mvccpb {
        include!("../proto/generated/mvccpb.rs");
    }
    /// etcd's services.
    pub mod etcdserverpb {
        include!("../proto/generated/etcdserverpb.rs");
    }
    /// etcd's election service.
    pub mod v3electionpb {
        include!("../proto/generated/v3electionpb.rs");
    }
    /// etcd's lock service.
    pub mod v3lockpb {
        include!("../proto/generated/v3lockpb.rs");
    }
    /// gRPC's health protocol.
    pub mod grpc {
        /// The package above the version.
        pub mod health {
            /// Version 1.
            pub mod v1 {
                include!("../proto/generated/grpc.health.v1.rs");
            }
        }
    }
    /// A greeting.
    pub mod myservice {
        include!("../proto/generated/myservice.rs");
    }
    /// Our own.
    pub mod squall {
        /// Raft between the nodes.
        pub mod raft {
            include!("../proto/generated/squall.raft.rs");
        }
        /// Log and disk.
        pub mod internal {
            include!("../proto/generated/squall.internal.rs");
        }
        /// What members ask of each other beside Raft.
        pub mod peer {
            include!("../proto/generated/squall.peer.rs");
        }
        /// Requests that take effect once.
        pub mod session {
            include!("../proto/generated/squall.session.rs");
        }
        /// What an engineer asks of a node.
        pub mod admin {
            include!("../proto/generated/squall.admin.rs");
        }
    }
    pub use mvccpb::KeyValue;
    pub use squall::{admin, internal, peer, raft, session};
}
