//! Parses and validates system files. Use them through `squall_binary::SystemFile`.
//!
//! This code runs once for each command, so it has a crate of its own that is not optimised.

mod client;
mod client_commands;
mod commands;
mod compose;
mod compose_copies;
mod compose_roles;
mod compose_services;
mod container;
mod container_checks;
mod document;
mod entry;
pub mod events;
mod expected;
mod files;
mod guarantees;
mod http;
mod invariant_sources;
mod invariants;
mod lifecycle;
mod nodes;
mod params;
mod ports;
mod protocols;
mod sections;
mod setup;
mod shared_volumes;
mod stored;
pub mod template;
mod test_program;
mod test_templates;
mod topology;
mod validate;
mod values;
mod workloads;

pub use client_commands::ClientCommand;
pub use commands::Command;
pub use container::{ContainerKeys, Volume};
pub use document::Document;
pub use entry::{parse, schema};
pub use expected::ExpectedFailure;
pub use http::{Escape, Extractor, Fields, Http, Meaning, RequestTemplate};
pub use invariant_sources::{NodeInvariant, StatusMessage, StatusRequest, invariants_of};
pub use lifecycle::{Condition, Health, HealthKeys, StopSignal};
pub use nodes::NodeKind;
pub use params::with_params;
pub use protocols::ProtocolName;
pub use sections::{CpuModelName, Restart};
pub use setup::insert_waits;
pub use shared_volumes::{Home, SharedMount, shared_mounts};
pub use test_program::{TestProgram, TestRunner};
pub use topology::{Boot, NodeInfo, SYSTEM_DIR, Topology};
pub use values::{HostPath, Map, MountPoint, Pattern};
