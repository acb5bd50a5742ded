//! Makes one attempt with the user's client, and classifies its error.

use crate::{
    client::{CallError, Client, detect_refused_connection},
    operation::{Operation, Payloads, Response},
};
use squall_env::{Env, timeout};
use squall_history::{Failure, NodeId, Op, OpResponse, Outcome};
use squall_host::ports::HostEnv;
use squall_run::{
    SimEnv, StreamSink,
    retry::{AttemptError, RetryError},
    router::{Attempted, Route, Router, RouterConfig, Sender},
};
use std::{marker::PhantomData, net::SocketAddr, sync::Arc};

/// The settings of one client.
pub(crate) struct ClientConfig {
    /// Whether the client runs directly on [`SimEnv`] instead of a tokio runtime.
    pub(crate) uses_env: bool,
    pub(crate) router: RouterConfig,
    pub(crate) nodes: Vec<SocketAddr>,
    pub(crate) sink: StreamSink,
}

/// Creates clients, hiding the type of the user's client.
pub(crate) type ClientFactory =
    Arc<dyn Fn(ClientConfig) -> Box<dyn squall_run::Client> + Send + Sync>;

pub(crate) fn factory<O: Operation, A: Response, C: Client<Op = O, Answer = A>>(
    create: impl Fn(SocketAddr) -> C + Send + Sync + 'static,
    payloads: &'static Payloads<O, A>,
) -> ClientFactory {
    Arc::new(move |config| {
        let clients = config.nodes.iter().copied().map(&create).collect();
        if config.uses_env {
            router::<SimEnv, C>(config, clients, payloads)
        } else {
            router::<HostEnv, C>(config, clients, payloads)
        }
    })
}

fn router<E: Env, C: Client>(
    config: ClientConfig,
    clients: Vec<C>,
    payloads: &'static Payloads<C::Op, C::Answer>,
) -> Box<dyn squall_run::Client> {
    let sender = RustSender::<E, C> {
        clients,
        payloads,
        sink: config.sink,
        env: PhantomData,
    };
    Box::new(Router::<E, _>::new(config.router, sender))
}

struct RustSender<E, C: Client> {
    /// One instance of the user's client for each node.
    clients: Vec<C>,
    payloads: &'static Payloads<C::Op, C::Answer>,
    sink: StreamSink,
    env: PhantomData<fn() -> E>,
}

impl<E: Env, C: Client> Sender for RustSender<E, C> {
    type Error = String;

    const MAY_REROUTE: bool = true;

    fn begin(&mut self, op: &Op) -> Result<Option<NodeId>, Failure> {
        Ok((self.payloads.replica)(op))
    }

    async fn attempt(&mut self, op: &Op, route: &mut Route) -> Attempted<String> {
        let request = (self.payloads.request)(op).expect("the operation is of this harness");
        let sends_before = self.sink.sends();
        let call = timeout::<E, _>(route.timeout, self.clients[route.index].call(request));
        let (result, could_not_connect) = detect_refused_connection(call).await;
        // Sends to a real cluster are not counted, so any call to one may have sent data.
        let may_have_sent = sends_before.is_none() || self.sink.sends() != sends_before;
        match result {
            Ok(Ok(response)) => Ok(OpResponse {
                output: (self.payloads.store)(request, response).map_err(AttemptError::Unknown)?,
                position: None,
            }),
            Ok(Err(CallError::Refused(why))) if !(could_not_connect && may_have_sent) => {
                Err(AttemptError::Retryable(why))
            }
            Ok(Err(CallError::Refused(why) | CallError::Unknown(why))) => {
                Err(AttemptError::Unknown(why))
            }
            Err(_) => Err(AttemptError::Unknown("no response in time".to_string())),
        }
    }

    fn outcome(&self, error: RetryError<String>) -> Outcome {
        match error {
            RetryError::Failed(why) => Outcome::Fail(Failure {
                code: "refused",
                why,
            }),
            RetryError::Unknown(why) => Outcome::Info(why),
        }
    }
}
