//! Decodes the bytes in one direction of an HTTP/2 connection (RFC 9113) into frames, and the
//! frames into request and response messages.

use crate::{
    hpack::{HeaderDecoder, Headers},
    message::{ConnectionEnd, MessageKind},
};
use std::{collections::BTreeMap, sync::Arc};

/// The connection preface that every client sends first.
const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

/// The maximum length of a frame's payload.
const FRAME_MAX: usize = 1 << 24;

const FRAME_HEADER_LEN: usize = 9;

/// The state of one HTTP/2 stream, including each end's partially received message.
#[derive(Default)]
struct Call {
    path: Arc<str>,
    is_grpc: bool,
    bodies: [Vec<u8>; 2],
    has_response: bool,
}

/// The open calls of a connection, by stream id.
#[derive(Default)]
pub(crate) struct Calls(BTreeMap<u32, Call>);

/// A decoded message and the call that it belongs to.
pub(crate) struct Decoded {
    pub(crate) call: u32,
    pub(crate) path: Arc<str>,
    pub(crate) what: MessageKind,
}

/// A decoder for the bytes that one end of a connection sends.
pub(crate) struct FrameDecoder {
    by: ConnectionEnd,
    buffer: Vec<u8>,
    headers: HeaderDecoder,
    /// A header block that continues in the next frame, as (stream id, flags, bytes so far).
    partial_headers: Option<(u32, u8, Vec<u8>)>,
    has_preface: bool,
    /// Whether the bytes have turned out not to be HTTP/2.
    pub(crate) is_other_protocol: bool,
}

struct Frame {
    kind: u8,
    flags: u8,
    call: u32,
    body: Vec<u8>,
}

impl FrameDecoder {
    pub(crate) fn new(by: ConnectionEnd) -> FrameDecoder {
        FrameDecoder {
            by,
            buffer: vec![],
            headers: HeaderDecoder::default(),
            partial_headers: None,
            has_preface: false,
            is_other_protocol: false,
        }
    }

    /// Consumes more bytes, and returns the messages that they complete.
    pub(crate) fn feed(&mut self, bytes: &[u8], calls: &mut Calls) -> Vec<Decoded> {
        self.buffer.extend_from_slice(bytes);
        if !self.has_preface && !self.read_preface() {
            return vec![];
        }
        let mut decoded = vec![];
        while let Some(frame) = self.next_frame() {
            self.on_frame(frame, calls, &mut decoded);
        }
        decoded
    }

    /// Checks the connection preface, and returns whether it is complete and valid.
    fn read_preface(&mut self) -> bool {
        match self.by {
            ConnectionEnd::Client => {
                let state = self.buffer.len().min(PREFACE.len());
                self.is_other_protocol = self.buffer[..state] != PREFACE[..state];
                self.has_preface = !self.is_other_protocol && state == PREFACE.len();
                if self.has_preface {
                    self.buffer.drain(..PREFACE.len());
                }
            }
            // A server starts with a SETTINGS frame (type 4) on stream 0.
            ConnectionEnd::Server if self.buffer.len() >= FRAME_HEADER_LEN => {
                self.is_other_protocol =
                    self.buffer[3] != 4 || self.buffer[5..FRAME_HEADER_LEN] != [0; 4];
                self.has_preface = !self.is_other_protocol;
            }
            ConnectionEnd::Server => {}
        }
        self.has_preface
    }

    fn next_frame(&mut self) -> Option<Frame> {
        let head = self.buffer.get(..FRAME_HEADER_LEN)?;
        let length = u32::from_be_bytes([0, head[0], head[1], head[2]]) as usize;
        let call = u32::from_be_bytes([head[5], head[6], head[7], head[8]]) & 0x7fff_ffff;
        let (kind, flags) = (head[3], head[4]);
        if length > FRAME_MAX || self.buffer.len() < FRAME_HEADER_LEN + length {
            return None;
        }
        let body = self.buffer[FRAME_HEADER_LEN..FRAME_HEADER_LEN + length].to_vec();
        self.buffer.drain(..FRAME_HEADER_LEN + length);
        Some(Frame {
            kind,
            flags,
            call,
            body,
        })
    }

    fn on_frame(
        &mut self,
        Frame {
            kind,
            flags,
            call,
            body,
        }: Frame,
        calls: &mut Calls,
        decoded: &mut Vec<Decoded>,
    ) {
        const END_HEADERS: u8 = 4;
        let mut emit = |path: Arc<str>, what| decoded.push(Decoded { call, path, what });
        match kind {
            0 => {
                let Some(state) = calls.0.get_mut(&call) else {
                    return;
                };
                let side = usize::from(self.by == ConnectionEnd::Server);
                state.bodies[side].extend_from_slice(unpadded(flags, &body));
                while let Some(what) = state.take_message(side) {
                    state.has_response |= self.by == ConnectionEnd::Server;
                    emit(state.path.clone(), what);
                }
            }
            1 => {
                let mut rest = unpadded(flags, &body);
                if flags & 0x20 != 0 {
                    // Skip the deprecated priority fields.
                    rest = rest.get(5..).unwrap_or_default();
                }
                self.partial_headers = Some((call, flags, rest.to_vec()));
            }
            9 => {
                if let Some((_, all, begun)) = &mut self.partial_headers {
                    *all |= flags & END_HEADERS;
                    begun.extend_from_slice(&body);
                }
            }
            3 => {
                let why = body.first_chunk().map_or(0, |why| u32::from_be_bytes(*why));
                // A reset with NO_ERROR only closes a finished call, so it is not reported.
                if let Some(state) = calls.0.remove(&call).filter(|_| why != 0) {
                    emit(state.path, MessageKind::GivenUp(why));
                }
            }
            _ => {}
        }
        if let Some((call, _, list)) = self
            .partial_headers
            .take_if(|(_, flags, _)| *flags & END_HEADERS != 0)
        {
            let by = self.by;
            if let Some((path, what)) = calls.on_headers(by, call, &self.headers.decode(list)) {
                decoded.push(Decoded { call, path, what });
            }
        }
    }
}

impl Calls {
    /// Handles a header block, which starts a request, starts a response or ends a response.
    fn on_headers(
        &mut self,
        by: ConnectionEnd,
        number: u32,
        headers: &Headers,
    ) -> Option<(Arc<str>, MessageKind)> {
        let header = |name: &str| headers.get(name).map(String::as_str);
        if by == ConnectionEnd::Client {
            let path: Arc<str> = header(":path").unwrap_or_default().into();
            let is_grpc =
                header("content-type").is_some_and(|kind| kind.starts_with("application/grpc"));
            self.0.insert(
                number,
                Call {
                    path: path.clone(),
                    is_grpc,
                    ..Default::default()
                },
            );
            return (!is_grpc).then(|| {
                (
                    path,
                    MessageKind::Http(header(":method").unwrap_or_default().to_string()),
                )
            });
        }
        let call = self.0.get_mut(&number)?;
        let path = call.path.clone();
        let status = header("grpc-status").and_then(|status| status.parse().ok());
        let decoded = match status {
            Some(status) => {
                let has_response = call.has_response;
                self.0.remove(&number);
                // Report an OK status only if the call had no response message.
                let text = percent_decoded(header("grpc-message").unwrap_or_default());
                (status != 0 || !has_response).then_some(MessageKind::Status(status, text))
            }
            None if call.is_grpc => None,
            None => header(":status").map(|status| MessageKind::Http(status.to_string())),
        };
        decoded.map(|what| (path, what))
    }
}

impl Call {
    /// Removes and returns the next complete message from the bytes buffered for one end (`side`)
    /// of the connection.
    fn take_message(&mut self, side: usize) -> Option<MessageKind> {
        let body = &mut self.bodies[side];
        if !self.is_grpc {
            return (!body.is_empty()).then(|| MessageKind::Message(std::mem::take(body)));
        }
        let (compressed, length) = (
            *body.first()?,
            u32::from_be_bytes(*body.get(1..5)?.first_chunk()?) as usize,
        );
        let message = body.get(5..5 + length)?.to_vec();
        body.drain(..5 + length);
        Some(if compressed == 0 {
            MessageKind::Message(message)
        } else {
            MessageKind::Compressed(length)
        })
    }
}

/// Returns a frame's payload without its padding.
fn unpadded(flags: u8, body: &[u8]) -> &[u8] {
    match body.split_first() {
        Some((padding, rest)) if flags & 8 != 0 => rest
            .get(..rest.len().saturating_sub((*padding).into()))
            .unwrap_or_default(),
        _ => body,
    }
}

/// Decodes the percent-encoding of a `grpc-message` header, in which `%20` is a space.
fn percent_decoded(text: &str) -> String {
    let mut bytes = vec![];
    let mut rest = text.as_bytes();
    while let Some((first, after)) = rest.split_first() {
        let code = after
            .get(..2)
            .and_then(|code| std::str::from_utf8(code).ok())
            .and_then(|code| u8::from_str_radix(code, 16).ok());
        match code.filter(|_| *first == b'%') {
            Some(byte) => {
                bytes.push(byte);
                rest = &after[2..];
            }
            None => {
                bytes.push(*first);
                rest = after;
            }
        }
    }
    String::from_utf8_lossy(&bytes).into_owned()
}
