//! Unary gRPC calls. Their messages are converted to JSON and back without a schema.

use super::{BODY_MAX, Exchange, HttpMessage, TOO_LARGE};
use crate::{
    ConnectionEnd::{self, Client, Server},
    compression,
    framing::http2::{
        self, DATA, END_STREAM, Frame, GRPC_PREFIX_LEN, HEADERS, PAYLOAD_MAX, PREFACE, SETTINGS,
        WINDOW_UPDATE, grpc_len,
    },
    hpack::{HeaderDecoder, encode_stateless},
    protobuf::{from_json, to_json},
};
use squall_history::{SimTime, Status};
use std::collections::BTreeMap;

/// The number of bytes that a client may send before it has read anything.
const FIRST_WINDOW: usize = 65_535;

/// The setting for the window of a new stream.
const INITIAL_WINDOW_SIZE: [u8; 2] = [0, 4];

/// The state of a connection. The arrays are indexed by the sending end.
#[derive(Default)]
pub(super) struct Calls {
    buffers: [Vec<u8>; 2],
    decoders: [HeaderDecoder; 2],
    has_preface: bool,
}

impl Calls {
    /// Follows a write. Returns false if the connection is in another protocol.
    pub(super) fn follow(
        &mut self,
        all: &mut BTreeMap<u32, Exchange>,
        (at, by): (SimTime, ConnectionEnd),
        mut bytes: &[u8],
    ) -> bool {
        if by == Client && !std::mem::replace(&mut self.has_preface, true) {
            let Some(rest) = bytes.strip_prefix(PREFACE) else {
                return false;
            };
            bytes = rest;
        }
        let buffer = &mut self.buffers[by as usize];
        buffer.extend(bytes);
        while let Some((frame, content)) = Frame::whole(buffer) {
            buffer.drain(..frame.len);
            let fields = match frame.kind {
                HEADERS => self.decoders[by as usize].fields(&content),
                DATA => vec![],
                _ => continue,
            };
            if (by, frame.kind) == (Client, HEADERS) {
                all.entry(frame.stream).or_default().start = at;
            }
            let Some(call) = all.get_mut(&frame.stream) else {
                continue;
            };
            let message = match by {
                Client => &mut call.request,
                Server => &mut call.response,
            };
            let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
            (message.headers).extend(fields.iter().map(|it| (text(&it.0), text(&it.1))));
            message
                .body
                .extend(content.iter().filter(|_| frame.kind == DATA));
            call.end = at;
            if message.body.len() > BODY_MAX {
                (message.body, call.obstacle) = (vec![], Some(TOO_LARGE));
            }
            if by == Server && frame.has(END_STREAM) && complete(call).is_none() {
                call.status = Some(Status::BROKEN);
                call.obstacle.get_or_insert(
                    "it is a stream, in an unknown encoding, or HTTP/2 without gRPC",
                );
            }
        }
        buffer.len() <= BODY_MAX
    }
}

/// Converts the one message in the body of a request or a response.
fn only_message(message: &HttpMessage) -> Option<Vec<u8>> {
    let body = &message.body;
    (grpc_len(body) == Some(body.len())).then_some(())?;
    let coding = match body[0] {
        0 => "",
        _ => message.header("grpc-encoding")?,
    };
    let plain = compression::decode(coding, &body[GRPC_PREFIX_LEN..]).ok()?;
    Some(to_json(&plain)?.to_string().into_bytes())
}

/// Gives an ended call the form of an HTTP/1 exchange. Returns `None` unless it is unary gRPC.
fn complete(call: &mut Exchange) -> Option<()> {
    let Exchange {
        request, response, ..
    } = call;
    request.is_grpc().then_some(())?;
    let code: u16 = response.header("grpc-status")?.parse().ok()?;
    request.line = format!("POST {}", request.header(":path")?);
    request.body = only_message(request)?;
    response.body = match code {
        0 => only_message(response)?,
        _ => vec![],
    };
    for (name, _) in request.headers.iter_mut().filter(|it| it.0 == ":authority") {
        *name = "host".to_string();
    }
    request.headers.retain(|it| !it.0.starts_with(':'));
    call.status = Some(match code {
        0 => Status(200),
        code => Status(Status::GRPC.saturating_add(code)),
    });
    Some(())
}

/// Encodes a connection's preface and its only call.
pub(super) fn encode(request: &HttpMessage) -> Option<Vec<u8>> {
    let message = from_json(&serde_json::from_slice(&request.body).ok()?)?;
    let body = [&[0], &(message.len() as u32).to_be_bytes()[..], &message].concat();
    (body.len() <= FIRST_WINDOW).then_some(())?;
    let first = [
        (":method", "POST"),
        (":scheme", "http"),
        (":path", request.line.split_once(' ')?.1),
        (":authority", request.header("host").unwrap_or("localhost")),
    ];
    let others = request.headers.iter().filter(|it| it.0 != "host");
    let fields = (first.into_iter()).chain(others.map(|it| (&*it.0, &*it.1)));
    let fields = Vec::from_iter(fields.map(|(name, value)| (name.into(), value.into())));
    let window = (2 * BODY_MAX as u32).to_be_bytes();
    let opening = Frame {
        len: 0,
        kind: HEADERS,
        flags: 0,
        stream: 1,
    };
    let mut all = [
        PREFACE.to_vec(),
        http2::encode(
            SETTINGS,
            0,
            0,
            &[&INITIAL_WINDOW_SIZE[..], &window].concat(),
        ),
        http2::encode(WINDOW_UPDATE, 0, 0, &window),
        opening.with_block(&encode_stateless(&fields)),
    ]
    .concat();
    let mut parts = body.chunks(PAYLOAD_MAX).peekable();
    while let Some(part) = parts.next() {
        let flags = if parts.peek().is_none() {
            END_STREAM
        } else {
            0
        };
        all.extend(http2::encode(DATA, flags, 1, part));
    }
    Some(all)
}
