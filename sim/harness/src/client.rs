//! Clients of a service of one's own: each asks one node; one after the other is tried while it is certain that nothing happened.

use crate::operation::{Answer, Asked, Operation, Told};
use squall_env::{Env, timeout_at};
use squall_history::{Failure, NodeId, Op, Outcome};
use squall_host::{outside, ports::HostEnv};
use squall_run::{BoxFuture, Client as RunClient, SimEnv, StreamSink, Whom};
use std::{collections::BTreeMap, future::Future, net::SocketAddr, sync::Arc, time::Duration};
use tokio::sync::{mpsc, oneshot};

/// The pause before a refused operation is tried at the next node.
const RETRY: Duration = Duration::from_millis(25);

/// Starts the reason of an [`Unanswered::Refused`] that was converted from a refused connection. Such an error covers only that
/// connection, whereas [`Unanswered::refused`] is the client's statement about the whole operation.
const NOT_CONNECTED: &str = "could not connect: ";

/// Asks one node.
pub trait Client: Send + 'static {
    /// What is asked.
    type Op: Operation;
    /// What is answered.
    type Answer: Answer;

    /// Asks, and says how it ended. When time is up it is dropped: nobody knows then what became of it.
    fn call(
        &mut self,
        op: &Self::Op,
    ) -> impl Future<Output = Result<Self::Answer, Unanswered>> + Send;
}

/// How an operation ended that was not answered.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Unanswered {
    /// It certainly did not happen, and never will: why. It is tried at the next node.
    Refused(String),
    /// It may have happened, or happen yet: why.
    Unknown(String),
}

impl Unanswered {
    /// It certainly did not happen.
    pub fn refused(why: impl ToString) -> Unanswered {
        Unanswered::Refused(why.to_string())
    }

    /// Nobody knows.
    pub fn unknown(why: impl ToString) -> Unanswered {
        Unanswered::Unknown(why.to_string())
    }
}

/// What a client that is a function answers with.
pub(crate) type Answering<A> = BoxFuture<'static, Result<A, Unanswered>>;

/// A client that is a function.
pub(crate) struct Asking<O, A> {
    pub(crate) node: SocketAddr,
    pub(crate) ask: Arc<dyn Fn(SocketAddr, O) -> Answering<A> + Send + Sync>,
}

impl<O: Operation, A: Answer> Client for Asking<O, A> {
    type Op = O;
    type Answer = A;

    fn call(&mut self, op: &O) -> impl Future<Output = Result<A, Unanswered>> + Send {
        (self.ask)(self.node, op.clone())
    }
}

/// Whether no connection came to be: whatever was to be sent over it was not.
fn never_connected(error: &(dyn std::error::Error + 'static)) -> bool {
    let mut next = Some(error);
    while let Some(error) = next {
        if let Some(io) = error.downcast_ref::<std::io::Error>()
            && io.kind() == std::io::ErrorKind::ConnectionRefused
        {
            return true;
        }
        next = error.source();
    }
    false
}

impl From<std::io::Error> for Unanswered {
    /// Unknown, except for a refused connection. That too is recorded as unknown if the same call had already sent data.
    fn from(error: std::io::Error) -> Unanswered {
        if never_connected(&error) {
            Unanswered::Refused(format!("{NOT_CONNECTED}{error}"))
        } else {
            Unanswered::unknown(error)
        }
    }
}

#[cfg(feature = "tonic")]
impl From<tonic::Status> for Unanswered {
    /// Unknown, but for a connection that was refused. What a service itself refuses before it begins is [`Unanswered::refused`]: only
    /// its author knows by which codes.
    fn from(status: tonic::Status) -> Unanswered {
        let why = format!("{:?}: {}", status.code(), status.message());
        if never_connected(&status) {
            Unanswered::Refused(format!("{NOT_CONNECTED}{why}"))
        } else {
            Unanswered::Unknown(why)
        }
    }
}

/// Makes clients.
pub(crate) trait Makes<O: Operation, A: Answer>: Send + Sync {
    /// What a client does, until nobody asks any more: on the ports of the machine, or on a tokio runtime.
    fn life(
        &self,
        on_ports: bool,
        nodes: Vec<SocketAddr>,
        first: (usize, Whom),
        patience: Duration,
        asked: Questions<O, A>,
    ) -> BoxFuture<'static, ()>;
}

pub(crate) struct Making<F>(pub(crate) F);

impl<F, C> Makes<C::Op, C::Answer> for Making<F>
where
    C: Client,
    F: Fn(SocketAddr) -> C + Send + Sync,
{
    fn life(
        &self,
        on_ports: bool,
        nodes: Vec<SocketAddr>,
        (first, told): (usize, Whom),
        patience: Duration,
        asked: Questions<C::Op, C::Answer>,
    ) -> BoxFuture<'static, ()> {
        let clients: Vec<C> = nodes.into_iter().map(&self.0).collect();
        let first = first % clients.len();
        if on_ports {
            Box::pin(answer::<SimEnv, C>(clients, (first, told), patience, asked))
        } else {
            Box::pin(answer::<HostEnv, C>(
                clients,
                (first, told),
                patience,
                asked,
            ))
        }
    }
}

async fn answer<E: Env, C: Client>(
    mut clients: Vec<C>,
    mut current: (usize, Whom),
    patience: Duration,
    mut asked: Questions<C::Op, C::Answer>,
) {
    while let Some((op, tell)) = outside(asked.recv()).await {
        let outcome = persist::<E, C>(&mut clients, &mut current, &op, patience).await;
        outside(async { drop(tell.send(outcome)) }).await;
    }
}

/// Asks until it is certain how the operation ended, or time is up.
async fn persist<E: Env, C: Client>(
    clients: &mut [C],
    (current, told): &mut (usize, Whom),
    op: &C::Op,
    patience: Duration,
) -> Outcome<Told<C::Answer>> {
    let deadline = E::now() + patience;
    loop {
        told.at(*current);
        let sends_before = told.sends();
        let unanswered = match timeout_at::<E, _>(deadline, clients[*current].call(op)).await {
            Ok(Ok(answer)) => {
                return Outcome::Ok(squall_history::Answer {
                    output: Told(answer),
                    position: None,
                });
            }
            // Against a real cluster sends are not counted, so the call may have sent something.
            Ok(Err(Unanswered::Refused(why)))
                if why.starts_with(NOT_CONNECTED)
                    && (sends_before.is_none() || told.sends() != sends_before) =>
            {
                Unanswered::Unknown(why)
            }
            Ok(Err(unanswered)) => unanswered,
            Err(_) => Unanswered::unknown("no answer in time"),
        };
        *current = (*current + 1) % clients.len();
        let why = match unanswered {
            Unanswered::Unknown(why) if !op.is_read() => return Outcome::Info(why),
            Unanswered::Unknown(why) | Unanswered::Refused(why) => why,
        };
        if E::now() + RETRY >= deadline {
            return Outcome::Fail(Failure {
                code: "refused",
                why,
            });
        }
        E::sleep(RETRY).await;
    }
}

/// What a client is asked, and where it answers.
pub(crate) type Questions<O, A> = mpsc::UnboundedReceiver<(O, oneshot::Sender<Outcome<Told<A>>>)>;

/// Hands operations over to a client that lives elsewhere.
pub(crate) struct Handing<O, A>(mpsc::UnboundedSender<(O, oneshot::Sender<Outcome<Told<A>>>)>);

/// The same where a client ends with the recording and no sooner, unless its code panicked.
pub(crate) struct Lasting<O, A>(pub(crate) Handing<O, A>);

const ENDED: &str = "the client has ended";

impl<O: Operation, A: Answer> Handing<O, A> {
    /// It, and the life that it hands over to.
    pub(crate) fn to(
        makes: &Arc<dyn Makes<O, A>>,
        on_ports: bool,
        nodes: BTreeMap<NodeId, SocketAddr>,
        sink: StreamSink,
        ordinal: u32,
        patience: Duration,
    ) -> (Handing<O, A>, impl Future<Output = ()> + Send + 'static) {
        let (ask, asked) = mpsc::unbounded_channel();
        let makes = makes.clone();
        let told = Whom::new(nodes.keys().copied(), sink);
        let nodes = nodes.into_values().collect();
        (Handing(ask), async move {
            makes
                .life(on_ports, nodes, (ordinal as usize, told), patience, asked)
                .await
        })
    }
}

impl<O: Operation, A: Answer> RunClient for Handing<O, A> {
    fn call<'a>(&'a mut self, op: &'a Op) -> BoxFuture<'a, Outcome> {
        let op: &Asked<O> = op
            .get()
            .expect("clients of a service are asked what its workloads ask");
        let (tell, told) = oneshot::channel();
        let sent = self.0.send((op.0.clone(), tell));
        Box::pin(async move {
            let ended = || Outcome::Info(ENDED.to_string());
            if sent.is_err() {
                return ended();
            }
            told.await.map_or_else(|_| ended(), Outcome::untyped)
        })
    }
}

impl<O: Operation, A: Answer> RunClient for Lasting<O, A> {
    fn call<'a>(&'a mut self, op: &'a Op) -> BoxFuture<'a, Outcome> {
        let answered = self.0.call(op);
        Box::pin(async move {
            let outcome = answered.await;
            assert!(
                !matches!(&outcome, Outcome::Info(why) if why == ENDED),
                "the code of a client panicked"
            );
            outcome
        })
    }
}
