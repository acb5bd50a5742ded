//! Runs the C programs in `tests/programs` under the supervisor. The tests need `cc`.

#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

mod addresses;
mod aio;
mod clones;
mod cluster;
mod conformance;
mod determinism;
mod differential;
mod disk;
mod faults;
mod file_systems;
mod input;
mod layers;
mod permissions;
mod processes;
mod programs;
mod reexecute;
mod reseeding;
mod resources;
mod safety;
mod sdk;
mod simulation;
mod spinning;
mod tcp;
mod traffic;
mod users;
