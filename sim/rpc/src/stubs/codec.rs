//! Messages as gRPC has them.
//!
//! tonic's codec reads a message where it arrives, byte by byte through two buffers. This one cuts it out first, which costs no copy either.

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

/// Room for a usual message; a larger one makes its own.
const ROOM: usize = 1 << 10;
/// Small messages are sent together, up to this number of bytes. It is tonic's default.
const AT_ONCE: usize = 32 << 10;

/// A call under way.
pub type Calling<'a, A> = BoxFuture<'a, Result<Response<A>, Status>>;

/// A stream of any type. With a bare `BoxStream`, rustc cannot prove that tonic's futures are `Send`.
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
fn malformed(why: prost::DecodeError) -> Status {
    Status::internal(why.to_string())
}

/// Sends what is encoded already, and reads what comes with this function.
pub(super) struct Reading<M>(pub(super) fn(Bytes) -> Result<M, Status>);

/// Leaves both to its user.
pub(super) const RAW: Reading<Bytes> = Reading(Ok);

impl<M: Send + 'static> Codec for Reading<M> {
    type Encode = Vec<u8>;
    type Decode = M;
    type Encoder = Verbatim;
    type Decoder = Self;

    fn encoder(&mut self) -> Verbatim {
        Verbatim
    }

    fn decoder(&mut self) -> Self {
        Reading(self.0)
    }
}

impl<M> Decoder for Reading<M> {
    type Item = M;
    type Error = Status;

    fn decode(&mut self, buf: &mut DecodeBuf<'_>) -> Result<Option<M>, Status> {
        self.0(buf.copy_to_bytes(buf.remaining())).map(Some)
    }

    fn buffer_settings(&self) -> BufferSettings {
        BufferSettings::new(ROOM, AT_ONCE)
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
        BufferSettings::new(ROOM, AT_ONCE)
    }
}
