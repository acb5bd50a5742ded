//! Runs the user's client in a task of its own, and passes operations to that task.
//!
//! A separate task is needed because the client may require a tokio runtime, and the simulator code
//! that issues the operations does not run on one.

use crate::{
    client::{CallError, Client, NOT_CONNECTED},
    operation::{OpPayload, Operation, Response, ResponsePayload},
};
use squall_env::{Env, LocalInstant, timeout_at};
use squall_history::{Failure, NodeId, Op, Outcome};
use squall_host::{await_on_machine, ports::HostEnv};
use squall_run::{
    BoxFuture, Client as RunClient, SimEnv, StreamSink, TargetTracker,
    retry::{Attempt, AttemptError, RetryError, RetryPolicy, retry},
};
use std::{
    collections::BTreeMap, future::Future, marker::PhantomData, net::SocketAddr, sync::Arc,
    time::Duration,
};
use tokio::sync::{mpsc, oneshot};

/// The reason recorded for an operation whose client task has exited.
const ENDED: &str = "the client has ended";

/// An operation, and the channel for its outcome.
type Request<O, A> = (O, oneshot::Sender<Outcome<ResponsePayload<A>>>);

/// The settings of one client task.
pub(crate) struct ClientConfig {
    /// Whether the client runs directly on [`SimEnv`] instead of a tokio runtime.
    pub(crate) uses_env: bool,
    pub(crate) nodes: BTreeMap<NodeId, SocketAddr>,
    pub(crate) sink: StreamSink,
    /// The client's number, which selects the node that it contacts first.
    pub(crate) ordinal: u32,
    pub(crate) timeout: Duration,
}

/// Creates client tasks, hiding the type of the user's client.
pub(crate) trait ClientFactory<O: Operation, A: Response>: Send + Sync {
    /// Returns a task that executes `requests` until the channel closes.
    fn task(
        &self,
        config: ClientConfig,
        requests: mpsc::UnboundedReceiver<Request<O, A>>,
    ) -> BoxFuture<'static, ()>;
}

impl<F, C> ClientFactory<C::Op, C::Answer> for F
where
    C: Client,
    F: Fn(SocketAddr) -> C + Send + Sync,
{
    fn task(
        &self,
        config: ClientConfig,
        requests: mpsc::UnboundedReceiver<Request<C::Op, C::Answer>>,
    ) -> BoxFuture<'static, ()> {
        let clients = NodeClients {
            current: config.ordinal as usize % config.nodes.len(),
            tracker: TargetTracker::new(config.nodes.keys().copied(), config.sink),
            clients: config.nodes.into_values().map(self).collect(),
        };
        if config.uses_env {
            Box::pin(serve::<SimEnv, C>(clients, config.timeout, requests))
        } else {
            Box::pin(serve::<HostEnv, C>(clients, config.timeout, requests))
        }
    }
}

/// One instance of the user's client for each node.
struct NodeClients<C> {
    clients: Vec<C>,
    /// The index of the client that makes the next attempt.
    current: usize,
    tracker: TargetTracker,
}

async fn serve<E: Env, C: Client>(
    mut nodes: NodeClients<C>,
    timeout: Duration,
    mut requests: mpsc::UnboundedReceiver<Request<C::Op, C::Answer>>,
) {
    while let Some((op, reply)) = await_on_machine(requests.recv()).await {
        let policy = RetryPolicy {
            timeout,
            retries: None,
            may_write: !op.is_read(),
        };
        let mut call = Call::<E, C> {
            nodes: &mut nodes,
            op: &op,
            env: PhantomData,
        };
        let outcome = match retry::<E, _>(&mut call, policy).await {
            Ok(response) => Outcome::Ok(squall_history::OpResponse {
                output: ResponsePayload(response),
                position: None,
            }),
            Err(RetryError::Failed(why)) => Outcome::Fail(Failure {
                code: "refused",
                why,
            }),
            Err(RetryError::Unknown(why)) => Outcome::Info(why),
        };
        await_on_machine(async { drop(reply.send(outcome)) }).await;
    }
}

/// An operation in progress, which moves to the next node after each unsuccessful attempt.
struct Call<'a, E, C: Client> {
    nodes: &'a mut NodeClients<C>,
    op: &'a C::Op,
    env: PhantomData<fn() -> E>,
}

impl<E: Env, C: Client> Attempt for Call<'_, E, C> {
    type Output = C::Answer;
    type Error = String;

    async fn attempt(&mut self, deadline: LocalInstant) -> Result<C::Answer, AttemptError<String>> {
        let NodeClients {
            clients,
            current,
            tracker,
        } = &mut *self.nodes;
        tracker.set_target(*current);
        let sends_before = tracker.sends();
        let error = match timeout_at::<E, _>(deadline, clients[*current].call(self.op)).await {
            Ok(Ok(response)) => return Ok(response),
            Ok(Err(CallError::Refused(why))) => {
                // Sends to a real cluster are not counted, so any call to one may have sent data.
                let may_have_sent = sends_before.is_none() || tracker.sends() != sends_before;
                if why.starts_with(NOT_CONNECTED) && may_have_sent {
                    AttemptError::Unknown(why)
                } else {
                    AttemptError::Retryable(why)
                }
            }
            Ok(Err(CallError::Unknown(why))) => AttemptError::Unknown(why),
            Err(_) => AttemptError::Unknown("no answer in time".to_string()),
        };
        *current = (*current + 1) % clients.len();
        Err(error)
    }
}

/// The handle through which the simulator sends operations to a client task.
pub(crate) struct ClientHandle<O, A>(mpsc::UnboundedSender<Request<O, A>>);

impl<O: Operation, A: Response> ClientHandle<O, A> {
    /// Returns a new handle and the client task that executes its operations. The caller must spawn
    /// the task.
    pub(crate) fn new(
        factory: Arc<dyn ClientFactory<O, A>>,
        config: ClientConfig,
    ) -> (
        ClientHandle<O, A>,
        impl Future<Output = ()> + Send + 'static,
    ) {
        let (sender, requests) = mpsc::unbounded_channel();
        // The user's clients are created inside the task, where they can use its runtime.
        let task = async move { factory.task(config, requests).await };
        (ClientHandle(sender), task)
    }
}

impl<O: Operation, A: Response> RunClient for ClientHandle<O, A> {
    fn call<'a>(&'a mut self, op: &'a Op) -> BoxFuture<'a, Outcome> {
        let op: &OpPayload<O> = op
            .get()
            .expect("expected an operation of this harness's operation type");
        let (reply, outcome) = oneshot::channel();
        // If the task has exited, `reply` is dropped, which the receiver reports.
        drop(self.0.send((op.0.clone(), reply)));
        Box::pin(async move {
            outcome
                .await
                .map_or_else(|_| Outcome::Info(ENDED.to_string()), Outcome::untyped)
        })
    }
}

/// A handle to a client of a real cluster. Its task exits early only if the user's code panics.
pub(crate) struct RealClientHandle<O, A>(pub(crate) ClientHandle<O, A>);

impl<O: Operation, A: Response> RunClient for RealClientHandle<O, A> {
    fn call<'a>(&'a mut self, op: &'a Op) -> BoxFuture<'a, Outcome> {
        let outcome = self.0.call(op);
        Box::pin(async move {
            let outcome = outcome.await;
            assert!(
                !matches!(&outcome, Outcome::Info(why) if why == ENDED),
                "the client's code panicked"
            );
            outcome
        })
    }
}
