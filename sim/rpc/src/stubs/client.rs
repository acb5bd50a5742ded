//! The four kinds of calls, as a client makes them. A `path` is `/package.Service/Method`.

use super::codec::{Calling, Messages, RAW, Reading, decode, encode};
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

/// The one message that will answer a call.
#[must_use = "nothing is sent before it is awaited"]
pub struct Answer<'a, A>(Calling<'a, Bytes>, PhantomData<fn() -> A>);

impl<A: Message + Default> Future for Answer<'_, A> {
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

/// One message each way.
pub fn unary<'a, E: Env, Q: Message, A>(
    grpc: &'a mut Grpc<Channel<E>>,
    path: &'static str,
    request: Request<Q>,
) -> Answer<'a, A> {
    #[inline(never)]
    fn call<'a, E: Env>(
        grpc: &'a mut Grpc<Channel<E>>,
        path: &'static str,
        request: Request<Vec<u8>>,
    ) -> Calling<'a, Bytes> {
        Box::pin(grpc.unary(request, PathAndQuery::from_static(path), RAW))
    }
    Answer(call(grpc, path, request.map(encode)), PhantomData)
}

/// Many messages, answered by one.
pub fn client_streaming<'a, E: Env, A>(
    grpc: &'a mut Grpc<Channel<E>>,
    path: &'static str,
    request: Request<impl Stream<Item: Message + 'static> + Send + 'static>,
) -> Answer<'a, A> {
    Answer(
        Box::pin(grpc.client_streaming(request.map(encoded), PathAndQuery::from_static(path), RAW)),
        PhantomData,
    )
}

/// One message, answered by many.
pub fn server_streaming<'a, E: Env, A: Message + Default + 'static>(
    grpc: &'a mut Grpc<Channel<E>>,
    path: &'static str,
    request: Request<impl Message + 'static>,
) -> Calling<'a, Streaming<A>> {
    streaming(grpc, path, request.map(|message| stream::iter([message])))
}

/// Many messages each way.
pub fn streaming<'a, E: Env, A: Message + Default + 'static>(
    grpc: &'a mut Grpc<Channel<E>>,
    path: &'static str,
    request: Request<impl Stream<Item: Message + 'static> + Send + 'static>,
) -> Calling<'a, Streaming<A>> {
    Box::pin(grpc.streaming(
        request.map(encoded),
        PathAndQuery::from_static(path),
        Reading(decode),
    ))
}
