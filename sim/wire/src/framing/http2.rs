//! The frames of HTTP/2 without TLS (RFC 9113), and the messages of gRPC.

/// The bytes that every client sends first.
pub(crate) const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

pub(crate) const HEADER_LEN: usize = 9;

/// The length of the prefix of a gRPC message.
pub(crate) const GRPC_PREFIX_LEN: usize = 5;

/// The largest payload that every peer accepts.
pub(crate) const PAYLOAD_MAX: usize = 1 << 14;

/// The types of frames.
pub(crate) const DATA: u8 = 0;
pub(crate) const HEADERS: u8 = 1;
pub(crate) const RST_STREAM: u8 = 3;
pub(crate) const SETTINGS: u8 = 4;
pub(crate) const PUSH_PROMISE: u8 = 5;
pub(crate) const GOAWAY: u8 = 7;
pub(crate) const WINDOW_UPDATE: u8 = 8;
const CONTINUATION: u8 = 9;

/// The flags of frames.
pub(crate) const END_STREAM: u8 = 0x1;
const END_HEADERS: u8 = 0x4;
const PADDED: u8 = 0x8;
const PRIORITY: u8 = 0x20;

#[derive(Clone, Copy)]
pub(crate) struct Frame {
    /// The length in bytes, with the header.
    pub(crate) len: usize,
    pub(crate) kind: u8,
    pub(crate) flags: u8,
    pub(crate) stream: u32,
}

impl Frame {
    /// Parses the header of a frame.
    pub(crate) fn parse(bytes: &[u8]) -> Option<Frame> {
        let [a, b, c, kind, flags, stream @ ..] = *bytes.first_chunk::<HEADER_LEN>()?;
        Some(Frame {
            len: HEADER_LEN + u32::from_be_bytes([0, a, b, c]) as usize,
            kind,
            flags,
            stream: u32::from_be_bytes(stream) & 0x7fff_ffff,
        })
    }

    /// Parses a complete frame, and returns its payload without padding and priority. A header block
    /// includes its continuations.
    pub(crate) fn whole(bytes: &[u8]) -> Option<(Frame, Vec<u8>)> {
        let mut frame = Frame::parse(bytes)?;
        let payload = bytes.get(HEADER_LEN..frame.len)?;
        let is_padded = matches!(frame.kind, DATA | HEADERS | PUSH_PROMISE) && frame.has(PADDED);
        let padding = payload
            .first()
            .filter(|_| is_padded)
            .map_or(0, |it| usize::from(*it));
        let start =
            usize::from(is_padded) + 5 * usize::from(frame.kind == HEADERS && frame.has(PRIORITY));
        let mut content = payload
            .get(start..payload.len().saturating_sub(padding))
            .unwrap_or_default()
            .to_vec();
        while matches!(frame.kind, HEADERS | PUSH_PROMISE) && !frame.has(END_HEADERS) {
            let rest = &bytes[frame.len..];
            let next = Frame::parse(rest)?;
            content.extend(rest.get(HEADER_LEN..next.len)?);
            frame.len += next.len;
            frame.flags |= next.flags & END_HEADERS;
        }
        Some((frame, content))
    }

    pub(crate) fn has(self, flag: u8) -> bool {
        self.flags & flag != 0
    }

    /// Returns whether this can be the first frame that a server sends.
    pub(crate) fn is_server_preface(self) -> bool {
        matches!((self.kind, self.stream), (SETTINGS, 0))
    }

    /// Encodes this frame with another header block.
    pub(crate) fn with_block(self, block: &[u8]) -> Vec<u8> {
        let (mut all, mut first) = (Vec::new(), Some((self.kind, self.flags & END_STREAM)));
        let mut parts = block.chunks(PAYLOAD_MAX).peekable();
        while let Some(part) = parts.next() {
            let (kind, flags) = first.take().unwrap_or((CONTINUATION, 0));
            let end = if parts.peek().is_none() {
                END_HEADERS
            } else {
                0
            };
            all.extend(encode(kind, flags | end, self.stream, part));
        }
        all
    }

    /// Encodes this DATA frame without the first `skipped` bytes of its `content`. It keeps its
    /// padding, which flow control counts.
    pub(crate) fn without_start(self, content: &[u8], skipped: usize) -> Vec<u8> {
        let padding = (self.len - HEADER_LEN - content.len()).checked_sub(1);
        let mut payload = Vec::from_iter(padding.map(|it| it as u8));
        payload.extend(&content[skipped..]);
        payload.resize(self.len - HEADER_LEN - skipped, 0);
        encode(DATA, self.flags, self.stream, &payload)
    }
}

pub(crate) fn encode(kind: u8, flags: u8, stream: u32, payload: &[u8]) -> Vec<u8> {
    let len = (payload.len() as u32).to_be_bytes();
    [&len[1..], &[kind, flags], &stream.to_be_bytes(), payload].concat()
}

/// Returns the length of the gRPC message at the start of `bytes`, with its prefix.
pub(crate) fn grpc_len(bytes: &[u8]) -> Option<usize> {
    let [_, len @ ..] = *bytes.first_chunk::<GRPC_PREFIX_LEN>()?;
    Some(GRPC_PREFIX_LEN + u32::from_be_bytes(len) as usize)
}
