//! The four kinds of calls, as a server answers them. A `path` is `/package.Service/Method`.

use super::codec::{Calling, Messages, RAW, Reading, decode, encode};
use crate::{
    body::Incoming,
    routes::{Answering, Routes, refused, unknown_method},
};
use bytes::Bytes;
use futures_util::{Stream, StreamExt as _};
use prost::Message;
use std::{
    sync::Arc,
    task::{Context, Poll},
};
use tonic::{Request, Status, Streaming, server::Grpc};

/// How long a message may be, unless a service says otherwise: as everywhere in gRPC.
const MESSAGE_BYTES_MAX: usize = 4 << 20;

/// A method as its service has it.
type Method<S, Q, A> = for<'s> fn(&'s S, Request<Q>) -> Calling<'s, A>;
/// Answers a request. The second argument limits the bytes of each message.
type Endpoint = Box<dyn Fn(http::Request<Incoming>, usize) -> Answering + Send + Sync>;
type Guard = Box<dyn Fn(&http::HeaderMap) -> Result<(), Status> + Send + Sync>;

/// The methods of one service, for [`Routes::add_methods`].
pub struct Methods {
    service: &'static str,
    endpoints: Vec<(&'static str, Endpoint)>,
    message_bytes_max: usize,
    guard: Option<Guard>,
}

impl Routes {
    /// With one more service.
    ///
    /// # Panics
    /// If it has one of that name.
    pub fn add_methods(self, methods: Methods) -> Routes {
        self.add_route(
            methods.service,
            Arc::new(move |request| methods.call(request).unwrap_or_else(refused)),
        )
    }
}

impl Methods {
    /// None yet, of `package.Service`.
    pub fn of(service: &'static str) -> Methods {
        Methods {
            service,
            endpoints: vec![],
            message_bytes_max: MESSAGE_BYTES_MAX,
            guard: None,
        }
    }

    /// A request with a message of more bytes is refused. Without this, 4 MiB.
    pub fn max_decoding_message_size(self, bytes: usize) -> Methods {
        Methods {
            message_bytes_max: bytes,
            ..self
        }
    }

    /// Looks at the headers of each request first, and may refuse it.
    pub fn guarded(
        self,
        guard: impl Fn(&http::HeaderMap) -> Result<(), Status> + Send + Sync + 'static,
    ) -> Methods {
        Methods {
            guard: Some(Box::new(guard)),
            ..self
        }
    }

    fn call(&self, request: http::Request<Incoming>) -> Result<Answering, Status> {
        if let Some(guard) = &self.guard {
            guard(request.headers())?;
        }
        let asked = request.uri().path();
        let (_, endpoint) = self
            .endpoints
            .iter()
            .find(|(path, _)| *path == asked)
            .ok_or_else(|| unknown_method(asked))?;
        Ok(endpoint(request, self.message_bytes_max))
    }

    fn add<Q: 'static, A: 'static>(
        &mut self,
        path: &'static str,
        handler: Handler<Q, A>,
        answer: fn(Handler<Q, A>, http::Request<Incoming>, usize) -> Answering,
    ) {
        self.endpoints.push((
            path,
            Box::new(move |request, limit| answer(Handler(handler.0.clone()), request, limit)),
        ));
    }

    /// One message each way.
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

    /// One message, answered by many.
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

    /// Many messages, answered by one.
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
                    grpc(Reading(decode), limit)
                        .client_streaming(handler, request)
                        .await
                })
            },
        );
    }

    /// Many messages each way.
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
                    grpc(Reading(decode), limit)
                        .streaming(handler, request)
                        .await
                })
            },
        );
    }
}

fn grpc<M: Send + 'static>(codec: Reading<M>, limit: usize) -> Grpc<Reading<M>> {
    Grpc::new(codec).max_decoding_message_size(limit)
}

/// A method as tonic calls it: its type says nothing of its service.
struct Handler<Q, A>(Arc<dyn Fn(Request<Q>) -> Calling<'static, A> + Send + Sync>);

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
    type Future = Calling<'static, A>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Status>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request<Q>) -> Self::Future {
        self.0(request)
    }
}

/// Answers, each of them encoded.
type Encoded = Messages<Result<Vec<u8>, Status>>;

fn encoded<M: Message>(answers: impl Stream<Item = Result<M, Status>> + Send + 'static) -> Encoded {
    Messages(answers.map(|answer| answer.map(encode)).boxed())
}
