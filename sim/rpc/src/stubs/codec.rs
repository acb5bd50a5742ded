//! The codec for gRPC messages.
//!
//! tonic's prost codec decodes a message in place, byte by byte through two layers of buffers. This
//! codec avoids those layers by first splitting the message off as `Bytes`, which does not copy it.

use bytes::{Buf as _, BufMut as _, Bytes};
use futures_util::{Stream, future::BoxFuture, stream::BoxStream};
use prost::Message;
use std::{
    pin::Pin,
    task::{Context, Poll},
};
use tonic::{
    Response, Status,
    codec::{BufferSettings, Codec, DecodeBuf, Decoder, EncodeBuf, Encoder},
};

/// The initial buffer size in bytes. The buffer grows for larger messages.
const BUFFER_SIZE: usize = 1 << 10;
/// The size in bytes at which a batch of small messages is sent without waiting for more. This is
/// tonic's default.
const YIELD_THRESHOLD: usize = 32 << 10;

/// The future of a call in progress.
pub type CallFuture<'a, A> = BoxFuture<'a, Result<Response<A>, Status>>;

/// A type-erased stream of messages. The newtype is needed because, with a bare `BoxStream`, rustc
/// cannot prove that tonic's futures are `Send`.
pub(super) struct Messages<T>(pub(super) BoxStream<'static, T>);

impl<T> Stream for Messages<T> {
    type Item = T;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<T>> {
        self.0.as_mut().poll_next(cx)
    }
}

#[inline(never)]
pub(super) fn encode<M: Message>(message: M) -> Vec<u8> {
    message.encode_to_vec()
}

#[inline(never)]
pub(super) fn decode<M: Message + Default>(bytes: Bytes) -> Result<M, Status> {
    M::decode(bytes).map_err(malformed)
}

#[cold]
fn malformed(reason: prost::DecodeError) -> Status {
    Status::internal(reason.to_string())
}

/// A codec that sends already encoded messages, and decodes incoming ones with the given function.
pub(super) struct BytesCodec<M>(pub(super) fn(Bytes) -> Result<M, Status>);

/// The codec that leaves both encoding and decoding to the caller.
pub(super) const RAW: BytesCodec<Bytes> = BytesCodec(Ok);

impl<M: Send + 'static> Codec for BytesCodec<M> {
    type Encode = Vec<u8>;
    type Decode = M;
    type Encoder = Verbatim;
    type Decoder = Self;

    fn encoder(&mut self) -> Verbatim {
        Verbatim
    }

    fn decoder(&mut self) -> Self {
        BytesCodec(self.0)
    }
}

impl<M> Decoder for BytesCodec<M> {
    type Item = M;
    type Error = Status;

    fn decode(&mut self, buf: &mut DecodeBuf<'_>) -> Result<Option<M>, Status> {
        self.0(buf.copy_to_bytes(buf.remaining())).map(Some)
    }

    fn buffer_settings(&self) -> BufferSettings {
        BufferSettings::new(BUFFER_SIZE, YIELD_THRESHOLD)
    }
}

pub(super) struct Verbatim;

impl Encoder for Verbatim {
    type Item = Vec<u8>;
    type Error = Status;

    fn encode(&mut self, message: Vec<u8>, buf: &mut EncodeBuf<'_>) -> Result<(), Status> {
        buf.put_slice(&message);
        Ok(())
    }

    fn buffer_settings(&self) -> BufferSettings {
        BufferSettings::new(BUFFER_SIZE, YIELD_THRESHOLD)
    }
}
