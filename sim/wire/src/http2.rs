//! HTTP/2 as one side of a connection speaks it (RFC 9113): frames, and what calls become of them.

use crate::{
    hpack::{Headers, Lists},
    message::{End, What},
};
use std::{collections::BTreeMap, sync::Arc};

/// What a client begins with.
const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

/// The longest part of a frame that is kept: longer ones are no frames.
const FRAME_MAX: usize = 1 << 24;

const HEAD: usize = 9;

/// A call, and what has come of a message so far from each end.
#[derive(Default)]
struct Call {
    path: Arc<str>,
    is_grpc: bool,
    bodies: [Vec<u8>; 2],
    answered: bool,
}

/// The calls of a connection.
#[derive(Default)]
pub(crate) struct Calls(BTreeMap<u32, Call>);

/// Something that was said: in which call, and what.
pub(crate) struct Said {
    pub(crate) call: u32,
    pub(crate) path: Arc<str>,
    pub(crate) what: What,
}

/// What one end says.
pub(crate) struct Speaker {
    by: End,
    rest: Vec<u8>,
    lists: Lists,
    /// The beginning of a list of headers that goes on in the next frame: the call, its flags, and the bytes.
    begun: Option<(u32, u8, Vec<u8>)>,
    greeted: bool,
    /// Whether this is another protocol.
    pub(crate) is_foreign: bool,
}

struct Frame {
    kind: u8,
    flags: u8,
    call: u32,
    body: Vec<u8>,
}

impl Speaker {
    pub(crate) fn new(by: End) -> Speaker {
        Speaker {
            by,
            rest: vec![],
            lists: Lists::default(),
            begun: None,
            greeted: false,
            is_foreign: false,
        }
    }

    /// Takes in what was said next; answers what is complete with it.
    pub(crate) fn hear(&mut self, bytes: &[u8], calls: &mut Calls) -> Vec<Said> {
        self.rest.extend_from_slice(bytes);
        if !self.greeted && !self.greets() {
            return vec![];
        }
        let mut said = vec![];
        while let Some(frame) = self.next_frame() {
            self.understand(frame, calls, &mut said);
        }
        said
    }

    /// Whether it has said enough to know that it speaks HTTP/2.
    fn greets(&mut self) -> bool {
        match self.by {
            End::Client => {
                let known = self.rest.len().min(PREFACE.len());
                self.is_foreign = self.rest[..known] != PREFACE[..known];
                self.greeted = !self.is_foreign && known == PREFACE.len();
                if self.greeted {
                    self.rest.drain(..PREFACE.len());
                }
            }
            // It begins with its settings: a frame of kind 4, of no call.
            End::Server if self.rest.len() >= HEAD => {
                self.is_foreign = self.rest[3] != 4 || self.rest[5..HEAD] != [0; 4];
                self.greeted = !self.is_foreign;
            }
            End::Server => {}
        }
        self.greeted
    }

    fn next_frame(&mut self) -> Option<Frame> {
        let head = self.rest.get(..HEAD)?;
        let length = u32::from_be_bytes([0, head[0], head[1], head[2]]) as usize;
        let call = u32::from_be_bytes([head[5], head[6], head[7], head[8]]) & 0x7fff_ffff;
        let (kind, flags) = (head[3], head[4]);
        if length > FRAME_MAX || self.rest.len() < HEAD + length {
            return None;
        }
        let body = self.rest[HEAD..HEAD + length].to_vec();
        self.rest.drain(..HEAD + length);
        Some(Frame {
            kind,
            flags,
            call,
            body,
        })
    }

    fn understand(
        &mut self,
        Frame {
            kind,
            flags,
            call,
            body,
        }: Frame,
        calls: &mut Calls,
        said: &mut Vec<Said>,
    ) {
        const END_HEADERS: u8 = 4;
        let mut say = |path: Arc<str>, what| said.push(Said { call, path, what });
        match kind {
            0 => {
                let Some(known) = calls.0.get_mut(&call) else {
                    return;
                };
                let side = usize::from(self.by == End::Server);
                known.bodies[side].extend_from_slice(unpadded(flags, &body));
                while let Some(what) = known.message(side) {
                    known.answered |= self.by == End::Server;
                    say(known.path.clone(), what);
                }
            }
            1 => {
                let mut rest = unpadded(flags, &body);
                if flags & 0x20 != 0 {
                    // The priority that it had in older versions.
                    rest = rest.get(5..).unwrap_or_default();
                }
                self.begun = Some((call, flags, rest.to_vec()));
            }
            9 => {
                if let Some((_, all, begun)) = &mut self.begun {
                    *all |= flags & END_HEADERS;
                    begun.extend_from_slice(&body);
                }
            }
            3 => {
                let why = body.first_chunk().map_or(0, |why| u32::from_be_bytes(*why));
                // What is answered already may be closed so, which says nothing.
                if let Some(known) = calls.0.remove(&call).filter(|_| why != 0) {
                    say(known.path, What::GivenUp(why));
                }
            }
            _ => {}
        }
        if let Some((call, _, list)) = self
            .begun
            .take_if(|(_, flags, _)| *flags & END_HEADERS != 0)
        {
            let by = self.by;
            if let Some((path, what)) = calls.heads(by, call, &self.lists.read(list)) {
                said.push(Said { call, path, what });
            }
        }
    }
}

impl Calls {
    /// A list of headers: the beginning of a request, of an answer, or the end of one.
    fn heads(&mut self, by: End, number: u32, headers: &Headers) -> Option<(Arc<str>, What)> {
        let header = |name: &str| headers.get(name).map(String::as_str);
        if by == End::Client {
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
                    What::Http(header(":method").unwrap_or_default().to_string()),
                )
            });
        }
        let call = self.0.get_mut(&number)?;
        let path = call.path.clone();
        let status = header("grpc-status").and_then(|status| status.parse().ok());
        let said = match status {
            Some(status) => {
                let answered = call.answered;
                self.0.remove(&number);
                // That all is well is news only where nothing else was said.
                let text = percent_decoded(header("grpc-message").unwrap_or_default());
                (status != 0 || !answered).then_some(What::Status(status, text))
            }
            None if call.is_grpc => None,
            None => header(":status").map(|status| What::Http(status.to_string())),
        };
        said.map(|what| (path, what))
    }
}

impl Call {
    /// The next whole message of one side.
    fn message(&mut self, side: usize) -> Option<What> {
        let body = &mut self.bodies[side];
        if !self.is_grpc {
            return (!body.is_empty()).then(|| What::Message(std::mem::take(body)));
        }
        let (compressed, length) = (
            *body.first()?,
            u32::from_be_bytes(*body.get(1..5)?.first_chunk()?) as usize,
        );
        let message = body.get(5..5 + length)?.to_vec();
        body.drain(..5 + length);
        Some(if compressed == 0 {
            What::Message(message)
        } else {
            What::Compressed(length)
        })
    }
}

/// A frame's content, without what only makes it longer.
fn unpadded(flags: u8, body: &[u8]) -> &[u8] {
    match body.split_first() {
        Some((padding, rest)) if flags & 8 != 0 => rest
            .get(..rest.len().saturating_sub((*padding).into()))
            .unwrap_or_default(),
        _ => body,
    }
}

/// As gRPC writes its texts into headers: `%20` is a space.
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
