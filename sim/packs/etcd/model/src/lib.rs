//! Squall's model of an etcd-style service: its operations, workloads and checkers.
//!
//! * [`ops`] defines requests, responses and stream events.
//! * [`workloads::ALL`] lists the workloads that generate requests.
//! * [`checks::ALL`] lists the checkers that verify a history.
//! * [`robustness`] checks histories saved by etcd's own robustness tests.
//!
//! This crate does no network I/O. The gRPC client and node startup are in `squall-etcd`.

pub mod checks;
mod events;
pub mod ops;
mod ownership;
pub mod robustness;
mod rules;
pub mod workloads;

pub use events::{DerivedEvent, LEASE_HOLDER, ServiceEvents};
pub use ownership::owners;
pub use rules::rule;

use squall_history::Codec;
use squall_scenario::EventInfo;

/// The codec that reads and writes this service's histories. Older history formats record only an
/// error text for a failure, so the codec also derives failure codes from those texts.
// A `static`, because a `const` would compile the reader in each crate that uses it, and those
// crates may be unoptimised (ADR 22).
pub static DIALECT: Codec = Codec::of::<ops::Op, ops::Output, ops::StreamEvent>(&[
    ("has been compacted", ops::COMPACTED),
    ("requested lease not found", ops::LEASE_NOT_FOUND),
    ("space exceeded", squall_history::Failure::NO_SPACE),
]);

/// All events that this service defines.
pub const EVENTS: &[EventInfo] = events::ALL;
