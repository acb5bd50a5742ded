//! Deprecated names from earlier releases.

#![allow(missing_docs)]

use crate::{
    client::CallError,
    harness::Harness,
    node::Node,
    operation::{Operation, Response},
};
use serde::Serialize;
use std::{future::Future, net::SocketAddr};

#[deprecated(note = "renamed to `CallError`")]
#[doc(hidden)]
pub use crate::client::CallError as Unanswered;
#[deprecated(note = "renamed to `Response`")]
#[doc(hidden)]
pub use crate::operation::Response as Answer;
#[deprecated(note = "use `squall::main`")]
#[doc(hidden)]
pub use squall_commands as squall_cli;
#[deprecated(note = "renamed to `Rng`")]
#[doc(hidden)]
pub type Draws = squall_history::SeededStream;

impl<O: Operation, A: Response> Harness<O, A> {
    #[deprecated(note = "renamed to `client_fn`")]
    #[doc(hidden)]
    pub fn asks<F>(self, call: impl Fn(SocketAddr, O) -> F + Send + Sync + 'static) -> Self
    where
        F: Future<Output = Result<A, CallError>> + Send + 'static,
    {
        self.client_fn(call)
    }

    #[deprecated(note = "renamed to `use_env`")]
    #[doc(hidden)]
    pub fn on_ports(self) -> Self {
        self.use_env()
    }
}

impl Node {
    #[deprecated(note = "renamed to `report_state`")]
    #[doc(hidden)]
    pub fn shows(&self, state: &impl Serialize) {
        self.report_state(state);
    }

    #[deprecated(note = "renamed to `report_leader`")]
    #[doc(hidden)]
    pub fn leads(&self, term: u64) {
        self.report_leader(term);
    }

    #[deprecated(note = "renamed to `report_follower`")]
    #[doc(hidden)]
    pub fn follows(&self, term: u64) {
        self.report_follower(term);
    }

    #[deprecated(note = "renamed to `state_probe`")]
    #[doc(hidden)]
    pub fn holds<S: Serialize>(&self, state: impl Fn() -> (u64, S) + Send + 'static) {
        self.state_probe(state);
    }
}
