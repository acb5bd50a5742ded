//! Divides an HTTP/2 connection into messages: those of gRPC, or whole requests and responses.

use super::unit::{Division, Fate, Role, Unit};
use crate::{
    ConnectionEnd::{self, Client},
    HeaderDecoder,
    framing::http2::{
        DATA, END_STREAM, Frame, GRPC_PREFIX_LEN, HEADER_LEN, HEADERS, PUSH_PROMISE, RST_STREAM,
        encode, grpc_len,
    },
    hpack::encode_stateless,
};
use std::{collections::BTreeMap, sync::Arc};

/// One direction of a call.
#[derive(Default)]
struct Body {
    has_message: bool,
    has_ended: bool,
    /// The start of the current gRPC message's prefix.
    prefix: Vec<u8>,
    /// The number of bytes that the current gRPC message lacks after its prefix.
    missing: usize,
}

struct Call {
    name: Arc<str>,
    is_grpc: bool,
    bodies: [Body; 2],
}

impl Call {
    /// Follows the gRPC messages in a DATA frame. Returns the offsets of those that have a fate.
    fn scan(
        &mut self,
        by: ConnectionEnd,
        content: &[u8],
        out: &mut Division<'_>,
    ) -> Vec<(usize, Fate)> {
        let (body, mut at, mut fates) = (&mut self.bodies[by as usize], 0, Vec::new());
        while at < content.len() {
            if body.prefix.is_empty() {
                body.has_message = true;
                fates.extend((out.decide)(&self.name).map(|fate| (at, fate)));
            }
            if body.prefix.len() < GRPC_PREFIX_LEN {
                body.prefix.push(content[at]);
                at += 1;
                let Some(len) = grpc_len(&body.prefix) else {
                    continue;
                };
                body.missing = len - GRPC_PREFIX_LEN;
            }
            let present = body.missing.min(content.len() - at);
            (at, body.missing) = (at + present, body.missing - present);
            if body.missing == 0 {
                body.prefix.clear();
                out.completed.push(self.name.clone());
            }
        }
        fates
    }
}

#[derive(Default)]
pub(super) struct Divider {
    /// For each end, the start of its next frame.
    buffers: [Vec<u8>; 2],
    headers: [HeaderDecoder; 2],
    calls: BTreeMap<u32, Call>,
    last_opened: u32,
}

impl Divider {
    /// Returns whether the client has written only a part of a request with this name.
    pub(super) fn is_writing(&self, name: &str) -> bool {
        let mut named = self.calls.values().filter(|call| *call.name == *name);
        named.any(|call| {
            let body = &call.bodies[Client as usize];
            if call.is_grpc {
                !body.prefix.is_empty()
            } else {
                !body.has_ended
            }
        })
    }

    /// Divides a write that follows the preface.
    pub(super) fn divide(&mut self, by: ConnectionEnd, bytes: &[u8], out: &mut Division<'_>) {
        let (mut buffer, mut at) = (std::mem::take(&mut self.buffers[by as usize]), 0);
        buffer.extend_from_slice(bytes);
        while let Some((frame, content)) = Frame::whole(&buffer[at..]) {
            at += frame.len;
            let unit = |role| Unit::new(frame.len, frame.stream, role, None);
            match frame.kind {
                _ if frame.stream == 0 => out.units.push(unit(Role::Control)),
                DATA => self.on_data(by, frame, &content, out),
                HEADERS | PUSH_PROMISE => self.on_headers(by, frame, &content, out),
                RST_STREAM => {
                    self.calls.remove(&frame.stream);
                    out.units.push(unit(Role::Reset));
                }
                _ => out.units.push(unit(Role::Upkeep)),
            }
            if matches!(frame.kind, DATA | HEADERS)
                && frame.has(END_STREAM)
                && let Some(call) = self.calls.get_mut(&frame.stream)
            {
                call.bodies[by as usize].has_ended = true;
                out.completed
                    .extend((!call.is_grpc).then(|| call.name.clone()));
                if call.bodies.iter().all(|it| it.has_ended) {
                    self.calls.remove(&frame.stream);
                }
            }
        }
        buffer.drain(..at);
        self.buffers[by as usize] = buffer;
    }

    fn on_headers(
        &mut self,
        by: ConnectionEnd,
        frame: Frame,
        content: &[u8],
        out: &mut Division<'_>,
    ) {
        let is_promise = frame.kind == PUSH_PROMISE;
        let (promised, block) = content.split_at(content.len().min(4 * usize::from(is_promise)));
        let fields = self.headers[by as usize].fields(block);
        let field = |name: &str| {
            let found = fields.iter().find(|it| it.0 == name.as_bytes());
            String::from_utf8_lossy(found.map_or(&[], |it| &it.1))
        };
        let mut unit = Unit::new(frame.len, frame.stream, Role::Headers, None);
        unit.rewritten = Some(frame.with_block(&[promised, &encode_stateless(&fields)].concat()));
        if is_promise {
            // The promised stream does not wait for this call, so its promise must not either.
            unit.call = 0;
        } else if by == Client && frame.stream > self.last_opened {
            (self.last_opened, unit.role) = (frame.stream, Role::Opening);
            let is_grpc = field("content-type").starts_with("application/grpc");
            let name = if is_grpc {
                field(":path").into_owned()
            } else {
                format!("{} {}", field(":method"), field(":path"))
            };
            let name = name.split('?').next().unwrap_or_default().into();
            self.calls.insert(
                frame.stream,
                Call {
                    name,
                    is_grpc,
                    bodies: Default::default(),
                },
            );
        }
        // The status of a gRPC call is a message only if it is the whole response.
        if let Some(call) = self.calls.get_mut(&unit.call)
            && (!call.is_grpc || (by != Client && frame.has(END_STREAM)))
            && !std::mem::replace(&mut call.bodies[by as usize].has_message, true)
        {
            unit.fate = (out.decide)(&call.name);
            out.completed
                .extend(call.is_grpc.then(|| call.name.clone()));
        }
        out.units.push(unit);
    }

    /// Splits a DATA frame before each message that has a fate.
    fn on_data(&mut self, by: ConnectionEnd, frame: Frame, content: &[u8], out: &mut Division<'_>) {
        let call = self.calls.get_mut(&frame.stream).filter(|it| it.is_grpc);
        let fates = call.map_or(Vec::new(), |call| call.scan(by, content, out));
        let (mut start, mut rest) = (0, Unit::new(frame.len, frame.stream, Role::Data, None));
        for (at, fate) in fates {
            if at > start {
                let len = HEADER_LEN + at - (frame.len - rest.len);
                let rewritten = Some(encode(DATA, 0, frame.stream, &content[start..at]));
                out.units.push(Unit {
                    len,
                    rewritten,
                    ..rest
                });
                rest.len -= len;
            }
            (start, rest.fate) = (at, Some(fate));
        }
        rest.rewritten = (start > 0).then(|| frame.without_start(content, start));
        out.units.push(rest);
    }
}
