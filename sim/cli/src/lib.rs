//! Deterministic chaos testing for distributed systems.
//!
//! Squall runs a cluster under seeded network, process, disk and clock faults, and checks the
//! recorded history. The same plan always gives the same run.
//!
//! | To | Use | Feature |
//! | --- | --- | --- |
//! | test your tokio service, from a `#[test]` or a command line | `Harness`, `Scenario`, `kv` | `harness` |
//! | test an unmodified program with a Rust client and model | `Harness::binary` | `binary` |
//! | run, sweep, shrink or explain from your own program | [`engine`] | |
//! | build the `squall` binary for system files only | | `cli` |
//! | build the `squall` binary for the built-in systems only | | `cluster` |
//! | control every detail of a system under test | [`Pack`] and [`main`] | |
//!
//! The default feature, `etcd`, builds the `squall` binary and its built-in systems. Libraries
//! should disable it. `squall init` writes a project with the right dependency and compiler flags.
//!
//! ```no_run
//! # #[cfg(feature = "harness")] mod example {
//! use squall::{Harness, Scenario};
//!
//! # /*
//! #[test]
//! # */
//! fn survives_faults() {
//!     Harness::kv("my-store")
//!         .service(|node| my_store::serve(node.addr(), node.peers()))
//!         .client_fn(my_client)
//!         .test(Scenario::file("scenarios/faults.yaml"));
//! }
//! # mod my_store { pub async fn serve<A, P>(_: A, _: P) -> std::io::Result<()> { Ok(()) } }
//! # async fn my_client(_: std::net::SocketAddr, _: squall::kv::Op) -> Result<squall::kv::Reply, squall::CallError> { Ok(squall::kv::Reply::Done) }
//! # }
//! ```

pub use squall_commands::{Exit, main};
pub use squall_engine as engine;
#[cfg(feature = "harness")]
pub use squall_harness::*;
pub use squall_run::Pack;
