//! The interface between a harness and the user's client code.

use crate::operation::{Operation, Response};
use squall_run::BoxFuture;
use std::{
    cell::Cell,
    future::Future,
    net::SocketAddr,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
};

tokio::task_local! {
    /// Whether the current call has converted a refused connection to a [`CallError`].
    static COULD_NOT_CONNECT: Cell<bool>;
}

/// The number of such conversions in other tasks, which may be working for any call.
static UNATTRIBUTED: AtomicU64 = AtomicU64::new(0);

/// Runs a client call, and also returns whether its error may stem from a refused connection.
///
/// That proves only that one connection carried no data, whereas [`CallError::refused`] asserts that
/// the whole operation had no effect. The enum is exhaustive, so it cannot gain a variant for this.
pub(crate) async fn detect_refused_connection<T>(call: impl Future<Output = T>) -> (T, bool) {
    let before = UNATTRIBUTED.load(Relaxed);
    let call = async { (call.await, COULD_NOT_CONNECT.with(Cell::get)) };
    let (result, in_call) = COULD_NOT_CONNECT.scope(Cell::new(false), call).await;
    (result, in_call || UNATTRIBUTED.load(Relaxed) != before)
}

/// A client that sends operations to one node, and may keep a connection between them.
///
/// For a client without state, [`Harness::client_fn`](crate::Harness::client_fn) is shorter.
///
/// ```no_run
/// # use squall_harness as squall;
/// use squall::{CallError, Client, host::net::TcpStream, kv};
/// use std::net::SocketAddr;
///
/// struct KvClient {
///     node: SocketAddr,
///     connection: Option<TcpStream>,
/// }
///
/// impl Client for KvClient {
///     type Op = kv::Op;
///     type Answer = kv::Reply;
///
///     async fn call(&mut self, op: &kv::Op) -> Result<kv::Reply, CallError> {
///         // Taking the connection discards it if this call fails or times out.
///         let mut stream = match self.connection.take() {
///             Some(stream) => stream,
///             None => TcpStream::connect(self.node).await?,
///         };
///         let reply = exchange(&mut stream, op).await?;
///         self.connection = Some(stream);
///         Ok(reply)
///     }
/// }
/// # async fn exchange(_: &mut TcpStream, _: &kv::Op) -> std::io::Result<kv::Reply> { Ok(kv::Reply::Done) }
/// ```
pub trait Client: Send + 'static {
    /// The type of operations.
    type Op: Operation;
    /// The type of responses.
    type Answer: Response;

    /// Sends `op` to the node and returns its response.
    ///
    /// If the operation times out, the future is dropped and the outcome is unknown.
    fn call(
        &mut self,
        op: &Self::Op,
    ) -> impl Future<Output = Result<Self::Answer, CallError>> + Send;
}

/// The error of a client call that got no result.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CallError {
    /// The operation did not take effect and never will, so it is retried on the next node.
    Refused(String),
    /// The operation may have taken effect, or may still do so.
    Unknown(String),
}

impl CallError {
    /// Returns the error for an operation that did not take effect and never will.
    pub fn refused(why: impl ToString) -> CallError {
        CallError::Refused(why.to_string())
    }

    /// Returns the error for an operation that may have taken effect. Use it when in doubt.
    pub fn unknown(why: impl ToString) -> CallError {
        CallError::Unknown(why.to_string())
    }
}

/// The future returned by the function of an [`FnClient`].
pub(crate) type CallFuture<A> = BoxFuture<'static, Result<A, CallError>>;

/// A [`Client`] that calls a function with its node's address.
pub(crate) struct FnClient<O, A> {
    pub(crate) node: SocketAddr,
    pub(crate) call: Arc<dyn Fn(SocketAddr, O) -> CallFuture<A> + Send + Sync>,
}

impl<O: Operation, A: Response> Client for FnClient<O, A> {
    type Op = O;
    type Answer = A;

    fn call(&mut self, op: &O) -> impl Future<Output = Result<A, CallError>> + Send {
        (self.call)(self.node, op.clone())
    }
}

/// Converts `error`, which is `Refused` if it or one of its sources is a refused connection.
fn classify(error: &(dyn std::error::Error + 'static), why: String) -> CallError {
    let is_refused = std::iter::successors(Some(error), |error| error.source())
        .filter_map(|error| error.downcast_ref::<std::io::Error>())
        .any(|error| error.kind() == std::io::ErrorKind::ConnectionRefused);
    if !is_refused {
        return CallError::Unknown(why);
    }
    if COULD_NOT_CONNECT.try_with(|flag| flag.set(true)).is_err() {
        UNATTRIBUTED.fetch_add(1, Relaxed);
    }
    CallError::Refused(format!("could not connect: {why}"))
}

impl From<std::io::Error> for CallError {
    /// Converts a refused connection to `Refused`, and any other error to `Unknown`. If the client
    /// call had already sent data before the connection was refused, the harness still treats the
    /// call's outcome as unknown.
    fn from(error: std::io::Error) -> CallError {
        classify(&error, error.to_string())
    }
}

#[cfg(feature = "tonic")]
impl From<tonic::Status> for CallError {
    /// Converts a refused connection to `Refused`, and any other status to `Unknown`. Use
    /// [`CallError::refused`] for the statuses with which your service rejects a request.
    fn from(status: tonic::Status) -> CallError {
        let why = format!("{:?}: {}", status.code(), status.message());
        classify(&status, why)
    }
}
