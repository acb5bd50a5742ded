//! The workloads and checkers that system files use, for a Rust client. See [`Harness::generic`].

pub use squall_generic::{Request, Response, Step};

use crate::{
    harness::Harness,
    operation::{Operation, Payloads},
};
use squall_generic::GenericSuite;
use squall_history::{OpRequest, Output};
use std::sync::Arc;

impl Operation for Request {
    fn is_read(&self) -> bool {
        !self.may_write()
    }
}

const PAYLOADS: Payloads<Request, Response> = Payloads {
    request: |op| op.get(),
    response: |output| output.get(),
    store: |request, response| response.checked(request).map(Output::new),
    replica: |op| op.get::<Request>()?.replica,
};

impl Harness<Request, Response> {
    /// Creates a harness with the generic workloads, such as `set`, `queue` and `lock`, and their
    /// checkers. Add a [service](Self::service) and a [client](Self::client_fn), which needs only
    /// the operations that its scenarios use.
    ///
    /// ```no_run
    /// # use squall_harness as squall;
    /// use squall::{CallError, Harness, Scenario, generic::{Request, Response}};
    ///
    /// async fn call(node: std::net::SocketAddr, request: Request) -> Result<Response, CallError> {
    ///     match request.names() {
    ///         ("set", "add") => add(node, &request.key, &request.value).await.map(|()| Response::Done),
    ///         ("set", "read") => members(node, &request.key).await.map(Response::List),
    ///         _ => Err(CallError::refused("not implemented")),
    ///     }
    /// }
    ///
    /// let harness = Harness::generic("my-store").service(serve).client_fn(call);
    /// harness.test(Scenario::file("scenarios/set.yaml"));
    /// # async fn serve(_: squall::Node) -> std::io::Result<()> { Ok(()) }
    /// # async fn add<N>(_: N, _: &str, _: &str) -> Result<(), CallError> { Ok(()) }
    /// # async fn members<N>(_: N, _: &str) -> Result<Vec<String>, CallError> { Ok(vec![]) }
    /// ```
    ///
    /// A response of the wrong variant makes the outcome unknown. The harness can have further
    /// [checkers](Self::check), but no workload, probe or model of its own.
    pub fn generic(name: &str) -> Self {
        Harness {
            suite: Some(Arc::new(GenericSuite)),
            payloads: &PAYLOADS,
            ..Harness::new(name)
        }
    }
}
