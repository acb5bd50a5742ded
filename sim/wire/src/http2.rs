//! Decodes the bytes in one direction of an HTTP/2 connection (RFC 9113) into frames, and the
//! frames into request and response messages.

use crate::{
    compression,
    framing::http2::{DATA, Frame, GRPC_PREFIX_LEN, HEADERS, PREFACE, RST_STREAM, grpc_len},
    hpack::{HeaderDecoder, Headers},
    message::{ConnectionEnd, MessageKind},
};
use percent_encoding::percent_decode_str;
use std::{collections::BTreeMap, sync::Arc};

/// The state of one HTTP/2 stream, including each end's partially received message.
#[derive(Default)]
struct Call {
    path: Arc<str>,
    is_grpc: bool,
    /// For each end, the coding of its compressed messages.
    codings: [Option<String>; 2],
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
    has_preface: bool,
    /// Whether the bytes have turned out not to be HTTP/2.
    pub(crate) is_other_protocol: bool,
}

impl FrameDecoder {
    pub(crate) fn new(by: ConnectionEnd) -> FrameDecoder {
        FrameDecoder {
            by,
            buffer: vec![],
            headers: HeaderDecoder::default(),
            has_preface: false,
            is_other_protocol: false,
        }
    }

    /// Consumes more bytes, and returns the messages that they complete, each with the number of
    /// bytes that follow it.
    pub(crate) fn feed(&mut self, bytes: &[u8], calls: &mut Calls) -> Vec<(Decoded, usize)> {
        self.buffer.extend_from_slice(bytes);
        if !self.has_preface && !self.read_preface() {
            return vec![];
        }
        let mut decoded = vec![];
        while let Some((frame, body)) = Frame::whole(&self.buffer) {
            self.buffer.drain(..frame.len);
            self.on_frame(frame, body, calls, &mut decoded);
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
            ConnectionEnd::Server => {
                let is_valid = Frame::parse(&self.buffer).map(Frame::is_server_preface);
                self.is_other_protocol = is_valid == Some(false);
                self.has_preface = is_valid == Some(true);
            }
        }
        self.has_preface
    }

    fn on_frame(
        &mut self,
        frame: Frame,
        body: Vec<u8>,
        calls: &mut Calls,
        decoded: &mut Vec<(Decoded, usize)>,
    ) {
        let (call, after) = (frame.stream, self.buffer.len());
        let mut emit =
            |path, what, rest: usize| decoded.push((Decoded { call, path, what }, after + rest));
        match frame.kind {
            DATA => {
                let Some(state) = calls.0.get_mut(&call) else {
                    return;
                };
                let side = usize::from(self.by == ConnectionEnd::Server);
                state.bodies[side].extend(body);
                while let Some(what) = state.take_message(side) {
                    state.has_response |= self.by == ConnectionEnd::Server;
                    emit(state.path.clone(), what, state.bodies[side].len());
                }
            }
            HEADERS => {
                if let Some((path, what)) =
                    calls.on_headers(self.by, call, &self.headers.decode(body))
                {
                    emit(path, what, 0);
                }
            }
            RST_STREAM => {
                let why = body.first_chunk().map_or(0, |why| u32::from_be_bytes(*why));
                // A reset with NO_ERROR only closes a finished call, so it is not reported.
                if let Some(state) = calls.0.remove(&call).filter(|_| why != 0) {
                    emit(state.path, MessageKind::GivenUp(why), 0);
                }
            }
            _ => {}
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
        let coding = header("grpc-encoding").map(str::to_string);
        if by == ConnectionEnd::Client {
            let path: Arc<str> = header(":path").unwrap_or_default().into();
            let is_grpc =
                header("content-type").is_some_and(|kind| kind.starts_with("application/grpc"));
            self.0.insert(
                number,
                Call {
                    path: path.clone(),
                    is_grpc,
                    codings: [coding, None],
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
        call.codings[by as usize] = coding;
        let path = call.path.clone();
        let status = header("grpc-status").and_then(|status| status.parse().ok());
        let decoded = match status {
            Some(status) => {
                let has_response = call.has_response;
                self.0.remove(&number);
                let encoded = header("grpc-message").unwrap_or_default();
                let text = percent_decode_str(encoded).decode_utf8_lossy().into_owned();
                // Report an OK status only if the call had no response message.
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
        let (compressed, end) = (*body.first()?, grpc_len(body)?);
        let message = body.get(GRPC_PREFIX_LEN..end)?.to_vec();
        body.drain(..end);
        if compressed == 0 {
            return Some(MessageKind::Message(message));
        }
        let coding = self.codings[side].as_ref();
        let plain = coding.and_then(|coding| compression::decode(coding, &message).ok());
        Some(plain.map_or(MessageKind::Compressed(message.len()), MessageKind::Message))
    }
}
