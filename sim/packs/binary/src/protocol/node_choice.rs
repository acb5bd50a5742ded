//! The client of the generic workloads. It chooses a node for each attempt, and retries an operation
//! only if the last attempt certainly had no effect.

use crate::file::{NodeInfo, Topology};
use squall_env::{Env, LocalInstant};
use squall_generic::{Request, Response};
use squall_history::{Failure, NodeId, Op, OpResponse, Outcome};
use squall_run::{
    BoxFuture, Client, ClientContext, SimEnv, StreamSink,
    retry::{Attempt, AttemptError, RetryError, RetryPolicy, retry},
};
use std::time::Duration;

/// The number of operations after which a client moves to the next node. Otherwise faults would
/// leave all clients on the node that survived longest.
const OPERATIONS_PER_NODE: u64 = 32;

/// The maximum length of an error message, in characters.
const ERROR_MAX: usize = 300;

/// The result of one attempt. An error holds its message.
pub(super) type Attempted = Result<Response, AttemptError<String>>;

/// The way in which operations reach the service.
pub(super) trait Transport: Send + 'static {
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
}

/// A function that returns the reason why the client cannot perform a request, if there is one.
pub(super) type WhyUnsupported = Box<dyn Fn(&Request) -> Option<&'static str> + Send>;

pub(super) fn client(
    context: &ClientContext,
    topology: &Topology,
    transport: impl Transport,
    why_unsupported: WhyUnsupported,
) -> Box<dyn Client> {
    let nodes = context.members.keys().map(|id| topology.node(*id).clone());
    Box::new(GenericClient {
        transport,
        why_unsupported,
        nodes: nodes.collect(),
        cursor: context.ordinal as usize - 1,
        recorded_target: None,
        operations: 0,
        sink: context.sink.clone(),
        timeout: context.op_timeout,
        retries: context.retries,
    })
}

struct GenericClient<T> {
    transport: T,
    why_unsupported: WhyUnsupported,
    nodes: Vec<NodeInfo>,
    /// The index of the node for the next attempt, modulo the number of nodes.
    cursor: usize,
    recorded_target: Option<NodeId>,
    operations: u64,
    sink: StreamSink,
    timeout: Duration,
    retries: Option<u32>,
}

struct Operation<'a, T> {
    client: &'a mut GenericClient<T>,
    request: &'a Request,
    deadline: LocalInstant,
}

impl<T: Transport> Attempt for Operation<'_, T> {
    type Output = Response;
    type Error = String;

    async fn attempt(&mut self, _last_start: LocalInstant) -> Attempted {
        let client = &mut *self.client;
        let node = &client.nodes[client.cursor % client.nodes.len()];
        if client.recorded_target.replace(node.id) != Some(node.id) {
            client.sink.record_target(node.id);
        }
        // A pause of the client may have used up the time.
        let timeout = self.deadline.since(SimEnv::now()).max(client.timeout / 2);
        let result = client.transport.attempt(self.request, node, timeout).await;
        if let Some(contacted) = client.transport.take_contacted()
            && client.recorded_target.replace(contacted) != Some(contacted)
        {
            client.sink.record_target(contacted);
        }
        client.cursor += usize::from(result.is_err());
        result
    }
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

impl<T: Transport> Client for GenericClient<T> {
    fn call<'a>(&'a mut self, op: &'a Op) -> BoxFuture<'a, Outcome> {
        Box::pin(async move {
            let request: &Request = op.get().expect("generic workloads generate requests");
            let fail = |code, why: &str| {
                let why = shorten(why);
                Outcome::Fail(Failure { code, why })
            };
            if let Some(reason) = (self.why_unsupported)(request) {
                return fail("unimplemented", reason);
            }
            self.operations += 1;
            self.cursor += usize::from(self.operations.is_multiple_of(OPERATIONS_PER_NODE));
            if let Some(replica) = request.replica {
                match self.nodes.iter().position(|node| node.id == replica) {
                    Some(index) => self.cursor = index,
                    None => return fail("unavailable", "the client may not contact this node"),
                }
            }
            self.transport.begin_operation();
            // Attempts start only in the first half of the timeout, so that each has time to finish.
            let policy = RetryPolicy {
                timeout: self.timeout / 2,
                // A retry would go to the next node.
                retries: request.replica.map_or(self.retries, |_| Some(0)),
                may_write: op.may_write(),
            };
            let mut operation = Operation {
                deadline: SimEnv::now() + self.timeout,
                client: self,
                request,
            };
            match retry::<SimEnv, _>(&mut operation, policy).await {
                Ok(output) => {
                    let position = None;
                    Outcome::Ok(OpResponse { output, position }).untyped()
                }
                Err(RetryError::Failed(why)) => fail("unavailable", &why),
                Err(RetryError::Unknown(why)) => Outcome::Info(shorten(&why)),
            }
        })
    }

    fn close(&mut self) {
        self.transport.close();
    }
}
