//! Workloads and checkers for any service that stores objects such as registers, queues or locks.
//!
//! The workloads generate [`Request`]s. A client performs each one and returns a [`Response`], and
//! the checkers test the history against the models of `squall-linear`. This crate has no nodes and
//! no client: a system file or a harness combines its own with [`GenericSuite`].
//!
//! ```
//! use squall_generic::{Request, Response, WorkloadSpec};
//!
//! let counter = WorkloadSpec::named("counter").unwrap();
//! let read = Request::of(counter, counter.operation("read").unwrap(), "counter1");
//! assert_eq!(read.to_string(), "read counter1");
//! let response = Response::from_json(&read, Some(&serde_json::json!("7")));
//! assert_eq!(response, Ok(Response::Count(7)));
//! ```

mod balance_ranges;
mod checks;
mod definition;
mod encoding;
mod final_reads;
mod generator;
mod keys;
mod lock_events;
mod op_request;
mod options;
mod pack;
mod padding;
mod request;
mod response;
mod script;
mod spec;
mod workloads;

pub use pack::{Generic, GenericSuite};
pub use request::{Request, Step};
pub use response::{ClientEvent, Response};
pub use script::is_placeholder;
pub use spec::{Action, Guarantee, OpSpec, Returns, WorkloadSpec};
