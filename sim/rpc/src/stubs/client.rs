//! The client side of the four kinds of gRPC call. A `path` is `/package.Service/Method`.

use super::codec::{BytesCodec, CallFuture, Messages, RAW, decode, encode};
use crate::Channel;
use bytes::Bytes;
use futures_util::{Stream, StreamExt as _, stream};
use http::uri::PathAndQuery;
use prost::Message;
use squall_env::Env;
use std::{
    marker::PhantomData,
    pin::Pin,
    task::{Context, Poll, ready},
};
use tonic::{Request, Response, Status, Streaming, client::Grpc};

fn encoded(messages: impl Stream<Item: Message + 'static> + Send + 'static) -> Messages<Vec<u8>> {
    Messages(messages.map(encode).boxed())
}

/// A future that resolves to a call's single response message.
#[must_use = "the request is not sent until this future is awaited"]
pub struct UnaryFuture<'a, A>(CallFuture<'a, Bytes>, PhantomData<fn() -> A>);

impl<A: Message + Default> Future for UnaryFuture<'_, A> {
    type Output = Result<Response<A>, Status>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        let (metadata, bytes, extensions) = ready!(self.0.as_mut().poll(cx))?.into_parts();
        Poll::Ready(Ok(Response::from_parts(
            metadata,
            decode(bytes)?,
            extensions,
        )))
    }
}

/// Makes a call with one request message and one response message.
pub fn unary<'a, E: Env, Q: Message, A>(
    grpc: &'a mut Grpc<Channel<E>>,
    path: &'static str,
    request: Request<Q>,
) -> UnaryFuture<'a, A> {
    #[inline(never)]
    fn call<'a, E: Env>(
        grpc: &'a mut Grpc<Channel<E>>,
        path: &'static str,
        request: Request<Vec<u8>>,
    ) -> CallFuture<'a, Bytes> {
        Box::pin(grpc.unary(request, PathAndQuery::from_static(path), RAW))
    }
    UnaryFuture(call(grpc, path, request.map(encode)), PhantomData)
}

/// Makes a call with a stream of request messages and one response message.
pub fn client_streaming<'a, E: Env, A>(
    grpc: &'a mut Grpc<Channel<E>>,
    path: &'static str,
    request: Request<impl Stream<Item: Message + 'static> + Send + 'static>,
) -> UnaryFuture<'a, A> {
    UnaryFuture(
        Box::pin(grpc.client_streaming(request.map(encoded), PathAndQuery::from_static(path), RAW)),
        PhantomData,
    )
}

/// Makes a call with one request message and a stream of response messages.
pub fn server_streaming<'a, E: Env, A: Message + Default + 'static>(
    grpc: &'a mut Grpc<Channel<E>>,
    path: &'static str,
    request: Request<impl Message + 'static>,
) -> CallFuture<'a, Streaming<A>> {
    streaming(grpc, path, request.map(|message| stream::iter([message])))
}

/// Makes a call with a stream of messages in each direction.
pub fn streaming<'a, E: Env, A: Message + Default + 'static>(
    grpc: &'a mut Grpc<Channel<E>>,
    path: &'static str,
    request: Request<impl Stream<Item: Message + 'static> + Send + 'static>,
) -> CallFuture<'a, Streaming<A>> {
    Box::pin(grpc.streaming(
        request.map(encoded),
        PathAndQuery::from_static(path),
        BytesCodec(decode),
    ))
}
