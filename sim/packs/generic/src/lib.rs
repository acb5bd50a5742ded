//! Workloads and checkers for any service that stores registers, sets, counters, queues, locks or
//! lists.
//!
//! The workloads generate [`Request`]s. A client performs each one and returns a [`Response`], and
//! the checkers test the history against the models of `squall-linear`. This crate has no nodes and
//! no client: `squall-binary` builds them from a system file, around [`Generic`].
//!
//! ```
//! use squall_generic::{Request, Response, Verb, Workload};
//!
//! let read = Request::new(Workload::Counter, Verb::Read, "counter1");
//! assert_eq!(read.to_string(), "read counter1");
//! let response = Response::from_json(&read, Some(&serde_json::json!("7")));
//! assert_eq!(response, Ok(Response::Count(7)));
//! ```

mod checks;
mod final_reads;
mod lock_events;
mod pack;
mod request;
mod response;
mod workloads;

pub use pack::Generic;
pub use request::{Guarantee, Request, Step, Verb, Workload};
pub use response::{ClientEvent, Response};
pub use workloads::is_placeholder;
