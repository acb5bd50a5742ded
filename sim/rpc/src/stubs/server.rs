//! The server side of the four kinds of gRPC call. A `path` is `/package.Service/Method`.

use super::codec::{BytesCodec, CallFuture, Messages, RAW, decode, encode};
use crate::{
    body::Incoming,
    routes::{ResponseFuture, Routes, reject, unknown_method},
};
use bytes::Bytes;
use futures_util::{Stream, StreamExt as _};
use prost::Message;
use std::{
    sync::Arc,
    task::{Context, Poll},
};
use tonic::{Request, Status, Streaming, server::Grpc};

/// The default limit on the size of a request message, in bytes. It is the usual gRPC default.
const MESSAGE_BYTES_MAX: usize = 4 << 20;

/// A method of the service `S`, with request type `Q` and response type `A`.
type Method<S, Q, A> = for<'s> fn(&'s S, Request<Q>) -> CallFuture<'s, A>;
/// A request handler. The second argument limits the size of each message, in bytes.
type Endpoint = Box<dyn Fn(http::Request<Incoming>, usize) -> ResponseFuture + Send + Sync>;
type Guard = Box<dyn Fn(&http::HeaderMap) -> Result<(), Status> + Send + Sync>;

/// The methods of one service, for [`Routes::add_methods`].
pub struct Methods {
    service: &'static str,
    endpoints: Vec<(&'static str, Endpoint)>,
    message_bytes_max: usize,
    guard: Option<Guard>,
}

impl Routes {
    /// Adds the service whose method handlers are in `methods`.
    ///
    /// # Panics
    /// If a service with the same name has already been added.
    pub fn add_methods(self, methods: Methods) -> Routes {
        self.add_route(
            methods.service,
            Arc::new(move |request| methods.call(request).unwrap_or_else(reject)),
        )
    }
}

impl Methods {
    /// Creates an empty set of methods for `service`, which is named `package.Service`.
    pub fn of(service: &'static str) -> Methods {
        Methods {
            service,
            endpoints: vec![],
            message_bytes_max: MESSAGE_BYTES_MAX,
            guard: None,
        }
    }

    /// Sets the size limit for request messages, in bytes. The default is 4 MiB.
    pub fn max_decoding_message_size(self, bytes: usize) -> Methods {
        Methods {
            message_bytes_max: bytes,
            ..self
        }
    }

    /// Sets a function that checks the headers of each request before its handler runs, and may
    /// reject the request.
    pub fn with_guard(
        self,
        guard: impl Fn(&http::HeaderMap) -> Result<(), Status> + Send + Sync + 'static,
    ) -> Methods {
        Methods {
            guard: Some(Box::new(guard)),
            ..self
        }
    }

    fn call(&self, request: http::Request<Incoming>) -> Result<ResponseFuture, Status> {
        if let Some(guard) = &self.guard {
            guard(request.headers())?;
        }
        let requested = request.uri().path();
        let (_, endpoint) = self
            .endpoints
            .iter()
            .find(|(path, _)| *path == requested)
            .ok_or_else(|| unknown_method(requested))?;
        Ok(endpoint(request, self.message_bytes_max))
    }

    fn add<Q: 'static, A: 'static>(
        &mut self,
        path: &'static str,
        handler: Handler<Q, A>,
        response: fn(Handler<Q, A>, http::Request<Incoming>, usize) -> ResponseFuture,
    ) {
        self.endpoints.push((
            path,
            Box::new(move |request, limit| response(Handler(handler.0.clone()), request, limit)),
        ));
    }

    /// Adds a method with one request message and one response message.
    pub fn unary<S, Q, A>(&mut self, path: &'static str, service: &Arc<S>, method: Method<S, Q, A>)
    where
        S: Send + Sync + 'static,
        Q: Message + Default + 'static,
        A: Message + 'static,
    {
        self.add_unary(path, Handler::new(service, decode, method, encode));
    }

    fn add_unary(&mut self, path: &'static str, handler: Handler<Bytes, Vec<u8>>) {
        self.add(path, handler, |handler, request, limit| {
            Box::pin(async move { grpc(RAW, limit).unary(handler, request).await })
        });
    }

    /// Adds a method with one request message and a stream of response messages.
    pub fn server_streaming<S, Q, A, M>(
        &mut self,
        path: &'static str,
        service: &Arc<S>,
        method: Method<S, Q, A>,
    ) where
        S: Send + Sync + 'static,
        Q: Message + Default + 'static,
        A: Stream<Item = Result<M, Status>> + Send + 'static,
        M: Message + 'static,
    {
        self.add_server_streaming(path, Handler::new(service, decode, method, encoded));
    }

    fn add_server_streaming(&mut self, path: &'static str, handler: Handler<Bytes, Encoded>) {
        self.add(path, handler, |handler, request, limit| {
            Box::pin(async move { grpc(RAW, limit).server_streaming(handler, request).await })
        });
    }

    /// Adds a method with a stream of request messages and one response message.
    pub fn client_streaming<S, Q, A>(
        &mut self,
        path: &'static str,
        service: &Arc<S>,
        method: Method<S, Streaming<Q>, A>,
    ) where
        S: Send + Sync + 'static,
        Q: Message + Default + 'static,
        A: Message + 'static,
    {
        self.add(
            path,
            Handler::new(service, Ok, method, encode),
            |handler, request, limit| {
                Box::pin(async move {
                    grpc(BytesCodec(decode), limit)
                        .client_streaming(handler, request)
                        .await
                })
            },
        );
    }

    /// Adds a method with a stream of messages in each direction.
    pub fn streaming<S, Q, A, M>(
        &mut self,
        path: &'static str,
        service: &Arc<S>,
        method: Method<S, Streaming<Q>, A>,
    ) where
        S: Send + Sync + 'static,
        Q: Message + Default + 'static,
        A: Stream<Item = Result<M, Status>> + Send + 'static,
        M: Message + 'static,
    {
        self.add(
            path,
            Handler::new(service, Ok, method, encoded),
            |handler, request, limit| {
                Box::pin(async move {
                    grpc(BytesCodec(decode), limit)
                        .streaming(handler, request)
                        .await
                })
            },
        );
    }
}

fn grpc<M: Send + 'static>(codec: BytesCodec<M>, limit: usize) -> Grpc<BytesCodec<M>> {
    Grpc::new(codec).max_decoding_message_size(limit)
}

/// A handler for one gRPC method, in the form that tonic expects and with the service's type
/// erased.
struct Handler<Q, A>(Arc<dyn Fn(Request<Q>) -> CallFuture<'static, A> + Send + Sync>);

impl<In: Send + 'static, Out: 'static> Handler<In, Out> {
    fn new<S: Send + Sync + 'static, Q: Send + 'static, A: 'static>(
        service: &Arc<S>,
        read: fn(In) -> Result<Q, Status>,
        method: Method<S, Q, A>,
        write: fn(A) -> Out,
    ) -> Self {
        let service = service.clone();
        Handler(Arc::new(move |request| {
            let service = service.clone();
            Box::pin(async move {
                let calling = {
                    let (metadata, extensions, message) = request.into_parts();
                    let message = read(message)?;
                    method(&service, Request::from_parts(metadata, extensions, message))
                };
                Ok(calling.await?.map(write))
            })
        }))
    }
}

impl<Q, A> tower::Service<Request<Q>> for Handler<Q, A> {
    type Response = tonic::Response<A>;
    type Error = Status;
    type Future = CallFuture<'static, A>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Status>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request<Q>) -> Self::Future {
        self.0(request)
    }
}

/// A stream of encoded response messages.
type Encoded = Messages<Result<Vec<u8>, Status>>;

fn encoded<M: Message>(
    responses: impl Stream<Item = Result<M, Status>> + Send + 'static,
) -> Encoded {
    Messages(responses.map(|response| response.map(encode)).boxed())
}
