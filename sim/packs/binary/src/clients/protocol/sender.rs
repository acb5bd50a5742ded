//! Adapts HTTP templates and client programs to the [`Router`](squall_run::router::Router).

use crate::file::{NodeInfo, Topology};
use squall_generic::{Request, Response};
use squall_history::{Failure, NodeId, Op, OpResponse, Outcome, Output};
use squall_input::secrets::Secrets;
use squall_run::{
    ClientProgram,
    retry::{AttemptError, RetryError},
    router::{self, Route, Sender},
};
use std::time::Duration;

/// The maximum length of an error message, in characters.
const ERROR_MAX: usize = 300;

/// The result of one attempt. An error holds its message.
pub(super) type Attempted = Result<Response, AttemptError<String>>;

/// A client for the requests of the generic workloads.
pub(super) trait RequestClient: Send + 'static {
    /// See [`Sender::ENDS_AT_SERVER`].
    const ENDS_AT_SERVER: bool = false;

    /// Notes that the next attempt is the first of a new operation.
    fn begin_operation(&mut self) {}

    /// Makes one attempt at `request`, which should end within `timeout`.
    fn attempt(
        &mut self,
        request: &Request,
        node: &NodeInfo,
        timeout: Duration,
    ) -> impl Future<Output = Attempted> + Send;

    /// Returns the node that the last attempt used instead of the suggested one, if that is known.
    fn take_contacted(&mut self) -> Option<NodeId> {
        None
    }

    /// Releases all resources.
    fn close(&mut self);

    /// Returns the simulated program that makes the attempts, if there is one.
    fn program(&mut self) -> Option<&mut dyn ClientProgram> {
        None
    }
}

/// A function that returns the reason why the client cannot perform a request, if there is one.
pub(super) type WhyUnsupported = Box<dyn Fn(&Request) -> Option<&'static str> + Send>;

pub(super) struct RequestSender<C> {
    pub(super) client: C,
    pub(super) topology: Topology,
    pub(super) why_unsupported: WhyUnsupported,
    /// The values to hide in errors, which quote responses and output.
    pub(super) secrets: Secrets,
}

/// Returns the start of `text`, on one line.
pub(super) fn shorten(text: &str) -> String {
    let words: Vec<&str> = text.split_whitespace().take(ERROR_MAX).collect();
    let line = words.join(" ").replace(squall_input::needs_escape, "?");
    match line.char_indices().nth(ERROR_MAX) {
        Some((end, _)) => format!("{}...", &line[..end]),
        None => line,
    }
}

fn request(op: &Op) -> &Request {
    op.get().expect("generic workloads generate requests")
}

fn failure(code: &'static str, why: &str) -> Failure {
    let why = shorten(why);
    Failure { code, why }
}

impl<C: RequestClient> Sender for RequestSender<C> {
    type Error = String;

    const FIRST_NODE: usize = 0;
    const RESERVES_TIME: bool = true;
    const MAY_REROUTE: bool = true;
    const ENDS_AT_SERVER: bool = C::ENDS_AT_SERVER;

    fn begin(&mut self, op: &Op) -> Result<Option<NodeId>, Failure> {
        if let Some(reason) = (self.why_unsupported)(request(op)) {
            return Err(failure("unimplemented", reason));
        }
        self.client.begin_operation();
        Ok(request(op).replica)
    }

    async fn attempt(&mut self, op: &Op, route: &mut Route) -> router::Attempted<String> {
        let node = self.topology.node(route.node);
        let result = self.client.attempt(request(op), node, route.timeout).await;
        if let Some(node) = self.client.take_contacted() {
            (route.node, route.is_confirmed) = (node, true);
        }
        let mut response = result?;
        if let Response::Malformed { problem, .. } = &mut response {
            *problem = shorten(&self.secrets.hide(problem));
        }
        let (output, position) = (Output::new(response), None);
        Ok(OpResponse { output, position })
    }

    fn outcome(&self, error: RetryError<String>) -> Outcome {
        match error {
            RetryError::Failed(why) => {
                Outcome::Fail(failure("unavailable", &self.secrets.hide(&why)))
            }
            RetryError::Unknown(why) => Outcome::Info(shorten(&self.secrets.hide(&why))),
        }
    }

    fn close(&mut self) {
        self.client.close();
    }

    fn program(&mut self) -> Option<&mut dyn ClientProgram> {
        self.client.program()
    }
}
