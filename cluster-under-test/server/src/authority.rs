//! A workaround for clients that send a full URL as the HTTP/2 `:authority` header.
//!
//! Up to version 3.4, etcd's Go client and `etcdctl` send `:authority: http://127.0.0.1:2379` when
//! they request an endpoint's status. etcd accepts this invalid value, but our HTTP/2 library
//! resets the stream before the service sees it. This module therefore rewrites the incoming bytes:
//! `http://` becomes `httpx--`, and `https://` becomes `httpsx--`. The replacements have the same
//! length in bits, also when Huffman-coded, so the HPACK tables of both ends stay in sync.
//!
//! A client uses one authority for a whole connection, so scanning stops if the first request needs
//! no rewrite.

use std::ops::Range;

/// The length of the connection preface, which precedes a client's first frame.
const PREFACE_BYTES: usize = 24;
const FRAME_HEADER_BYTES: usize = 9;
const HEADERS: u8 = 1;
const IS_PADDED: u8 = 8;
const HAS_PRIORITY: u8 = 0x20;
/// The index of `:authority` in HPACK's static table.
const AUTHORITY_INDEX: usize = 1;
/// The maximum length of a frame, which is HTTP/2's default limit. The server never raises that
/// limit, so it rejects longer frames anyway.
const FRAME_BYTES_MAX: usize = 16 << 10;

/// A rule that replaces a URL scheme at the start of a header value. `is_huffman` says whether
/// `from` and `to` are Huffman-coded. Only the first `bits` bits of `from` must match the value.
struct SchemeRewrite {
    is_huffman: bool,
    bits: usize,
    from: &'static [u8],
    to: &'static [u8],
}

const REWRITES: [SchemeRewrite; 4] = [
    SchemeRewrite {
        is_huffman: false,
        bits: 56,
        from: b"http://",
        to: b"httpx--",
    },
    SchemeRewrite {
        is_huffman: false,
        bits: 64,
        from: b"https://",
        to: b"httpsx--",
    },
    SchemeRewrite {
        is_huffman: true,
        bits: 41,
        from: &[0x9d, 0x29, 0xae, 0xe3, 0x0c, 0x00],
        to: &[0x9d, 0x29, 0xaf, 0xca, 0xcb, 0x00],
    },
    SchemeRewrite {
        is_huffman: true,
        bits: 46,
        from: &[0x9d, 0x29, 0xad, 0x17, 0x18, 0x60],
        to: &[0x9d, 0x29, 0xad, 0x1e, 0x56, 0x58],
    },
];

/// A filter that rewrites invalid `:authority` headers in the bytes that a client sends.
#[derive(Default)]
pub(crate) struct AuthorityRewriter {
    buffer: Vec<u8>,
    /// The number of bytes at the start of `buffer` that are ready to be passed on.
    ready_bytes: usize,
    /// The offset in `buffer` of the next frame. `None` before any input.
    next_frame: Option<usize>,
    has_rewritten: bool,
    is_done: bool,
}

impl AuthorityRewriter {
    /// Appends received bytes, and rewrites any `HEADERS` frames that are now complete.
    pub(crate) fn push(&mut self, bytes: &[u8]) {
        self.buffer.extend_from_slice(bytes);
        let mut frame = self.next_frame.unwrap_or(PREFACE_BYTES);
        while !self.is_done && self.buffer.len() >= frame + FRAME_HEADER_BYTES {
            let header = &self.buffer[frame..frame + FRAME_HEADER_BYTES];
            let length = header[..3]
                .iter()
                .fold(0, |length, byte| length << 8 | usize::from(*byte));
            let (kind, flags) = (header[3], header[4]);
            let end = frame + FRAME_HEADER_BYTES + length;
            if kind == HEADERS {
                if length > FRAME_BYTES_MAX {
                    self.is_done = true;
                    break;
                }
                if self.buffer.len() < end {
                    break;
                }
                self.has_rewritten |=
                    rewrite_authority(&mut self.buffer[frame + FRAME_HEADER_BYTES..end], flags);
                // Keep scanning after a rewrite: the client sends the URL again once the header is
                // evicted from its HPACK table.
                self.is_done = !self.has_rewritten;
            }
            frame = end;
        }
        self.ready_bytes = if self.is_done {
            self.buffer.len()
        } else {
            frame.min(self.buffer.len())
        };
        self.next_frame = Some(frame);
    }

    /// Marks the end of the input, which releases all buffered bytes.
    pub(crate) fn finish(&mut self) {
        (self.is_done, self.ready_bytes) = (true, self.buffer.len());
    }

    /// Removes and returns up to `max` bytes from the part of the buffer that is ready to be passed
    /// on.
    pub(crate) fn drain(&mut self, max: usize) -> std::vec::Drain<'_, u8> {
        let count = max.min(self.ready_bytes);
        self.ready_bytes -= count;
        self.next_frame = self.next_frame.map(|frame| frame.saturating_sub(count));
        self.buffer.drain(..count)
    }

    pub(crate) fn has_output(&self) -> bool {
        self.ready_bytes > 0
    }

    /// Returns true if the buffer is empty and further input can bypass this filter.
    pub(crate) fn is_finished(&self) -> bool {
        self.is_done && self.buffer.is_empty()
    }
}

/// Rewrites `:authority` in the payload of a `HEADERS` frame. Returns true if it changed anything.
fn rewrite_authority(payload: &mut [u8], flags: u8) -> bool {
    let padding = if flags & IS_PADDED == 0 { 0 } else { 1 };
    let start = padding + if flags & HAS_PRIORITY == 0 { 0 } else { 5 };
    let Some(block) = payload.get_mut(start..) else {
        return false;
    };
    let Some((value, is_huffman)) = find_authority(block) else {
        return false;
    };
    let value = &mut block[value];
    let rewrite = REWRITES.iter().find(|rewrite| {
        rewrite.is_huffman == is_huffman && starts_with_bits(value, rewrite.from, rewrite.bits)
    });
    rewrite.is_some_and(|rewrite| {
        for (at, (from, to)) in rewrite.from.iter().zip(rewrite.to).enumerate() {
            value[at] ^= from ^ to;
        }
        true
    })
}

/// Returns true if the first `bits` bits of `value` and `prefix` are equal.
fn starts_with_bits(value: &[u8], prefix: &[u8], bits: usize) -> bool {
    let (whole, rest) = (bits / 8, bits % 8);
    let last_matches = |last: u8| (last ^ prefix[whole]) >> (8 - rest) == 0;
    value.get(..whole) == Some(&prefix[..whole])
        && (rest == 0 || value.get(whole).copied().is_some_and(last_matches))
}

/// Returns the range of the `:authority` value in an HPACK block (RFC 7541), and whether it is
/// Huffman-coded. Returns `None` if the header is absent or only refers to a table entry.
fn find_authority(block: &[u8]) -> Option<(Range<usize>, bool)> {
    let mut at = 0;
    while let Some(first) = block.get(at).copied() {
        // The first byte gives the width of the integer prefix: 7 bits for an indexed header, 5 for
        // a table size update, and 6 or 4 for a literal value.
        let prefix = match first {
            0x80.. => 7,
            0x40.. => 6,
            0x20.. => 5,
            _ => 4,
        };
        let (name, after) = decode_integer(block, at, prefix)?;
        at = after;
        if matches!(first, 0x80.. | 0x20..0x40) {
            continue;
        }
        if name == 0 {
            at = locate_string(block, at)?.0.end;
        }
        let value = locate_string(block, at)?;
        if name == AUTHORITY_INDEX {
            return Some(value);
        }
        at = value.0.end;
    }
    None
}

/// Decodes the HPACK integer at `at`, which has `prefix` bits in its first byte. Returns the value
/// and the offset after it.
fn decode_integer(block: &[u8], at: usize, prefix: u32) -> Option<(usize, usize)> {
    let max = (1 << prefix) - 1;
    let mut number = usize::from(*block.get(at)?) & max;
    if number < max {
        return Some((number, at + 1));
    }
    for (more, shift) in (0..4).map(|i| (at + 1 + i, 7 * i)) {
        let byte = usize::from(*block.get(more)?);
        number += (byte & 0x7f) << shift;
        if byte < 0x80 {
            return Some((number, more + 1));
        }
    }
    None
}

/// Returns the range of the HPACK string at `at`, and whether it is Huffman-coded.
fn locate_string(block: &[u8], at: usize) -> Option<(Range<usize>, bool)> {
    let (length, start) = decode_integer(block, at, 7)?;
    let range = start..start + length;
    block.get(range.clone())?;
    Some((range, block[at] >= 0x80))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Builds a `HEADERS` frame whose payload is `before` followed by `block`.
    fn headers(flags: u8, before: &[u8], block: &[u8]) -> Vec<u8> {
        let length = (before.len() + block.len()) as u32;
        [
            &length.to_be_bytes()[1..],
            &[HEADERS, flags, 0, 0, 0, 1],
            before,
            block,
        ]
        .concat()
    }

    /// Builds an HPACK block with `:method`, `:scheme`, `:path` (once with an indexed name and once
    /// with a literal one) and then the given `:authority`.
    fn block(representation: u8, is_huffman: u8, authority: &[u8]) -> Vec<u8> {
        let before = [
            &[0x83, 0x86, 0x44, 2][..],
            b"/a",
            &[0x40, 5],
            b":path",
            &[2],
            b"/a",
        ]
        .concat();
        [
            &before[..],
            &[representation, is_huffman | authority.len() as u8],
            authority,
            &[0x0f, 0x10, 1, b'x'],
        ]
        .concat()
    }

    /// Feeds the bytes `sent` to a rewriter in chunks of `piece` bytes. Returns the output, and
    /// whether the rewriter was still scanning for `:authority` headers at the end.
    fn run_rewriter(sent: &[u8], piece: usize) -> (Vec<u8>, bool) {
        let (mut rewriter, mut output) = (AuthorityRewriter::default(), Vec::new());
        for piece in sent.chunks(piece) {
            rewriter.push(piece);
            while rewriter.has_output() {
                output.extend(rewriter.drain(7));
            }
        }
        let still_scanning = !rewriter.is_finished();
        rewriter.finish();
        output.extend(rewriter.drain(usize::MAX));
        assert!(rewriter.is_finished());
        (output, still_scanning)
    }

    #[test]
    fn rewrites_url_authority_in_any_encoding_and_chunking() {
        let preface = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
        let settings = [0, 0, 0, 4, 0, 0, 0, 0, 0];
        let data = [&[0, 0, 9, 0, 1, 0, 0, 0, 1][..], b"http://no"].concat();
        // Huffman-coded "http://a" and "https://a". The `a` takes five bits, and the padding is all
        // ones.
        let (http, https) = (
            [0x9d, 0x29, 0xae, 0xe3, 0x0c, 0x0f],
            [0x9d, 0x29, 0xad, 0x17, 0x18, 0x60, 0x7f],
        );
        let (http_rewritten, https_rewritten) = (
            [0x9d, 0x29, 0xaf, 0xca, 0xcb, 0x0f],
            [0x9d, 0x29, 0xad, 0x1e, 0x56, 0x58, 0x7f],
        );
        let cases: [(u8, &[u8], &[u8]); 6] = [
            (0, b"http://127.0.0.1:2379", b"httpx--127.0.0.1:2379"),
            (0, b"https://[::1]:2379", b"httpsx--[::1]:2379"),
            (0x80, &http, &http_rewritten),
            (0x80, &https, &https_rewritten),
            (0, b"127.0.0.1:2379", b"127.0.0.1:2379"),
            (0, b"http:80", b"http:80"),
        ];
        for (coded, from, to) in cases {
            for (flags, before) in [
                (4, &[][..]),
                (4 | HAS_PRIORITY, &[0; 5]),
                (4 | HAS_PRIORITY | IS_PADDED, &[0; 6]),
            ] {
                // The three literal representations: with indexing, without indexing and never
                // indexed.
                for representation in [0x41, 0x01, 0x11] {
                    let stream = |authority| {
                        let request =
                            headers(flags, before, &block(representation, coded, authority));
                        [&preface[..], &settings, &request, &data, &request].concat()
                    };
                    for piece in [1, 2, 10, 1000] {
                        let (output, still_scanning) = run_rewriter(&stream(from), piece);
                        assert_eq!(output, stream(to), "{from:?} in pieces of {piece}");
                        assert_eq!(still_scanning, from != to);
                    }
                }
            }
        }
    }

    #[test]
    fn passes_malformed_input_through() {
        let preface = [b' '; PREFACE_BYTES];
        let good = block(0x41, 0, b"http://a");
        for end in 0..good.len() {
            let cut = [&preface[..], &headers(4, &[], &good[..end])].concat();
            let (output, _) = run_rewriter(&cut, 5);
            assert_eq!(output.len(), cut.len());
        }
        for block in [
            &[0x41, 0x7f, 0xff, 0xff, 0xff, 0xff, 0xff][..],
            &[0x7f],
            &[0xff; 20],
            &[0x41, 0x7f, 0xff, 0xff, 0xff, 0x7f],
        ] {
            let malformed = [&preface[..], &headers(4, &[], block)].concat();
            assert_eq!(run_rewriter(&malformed, 3).0, malformed);
        }
        let long = [
            &preface[..],
            &[0xff, 0xff, 0xff, HEADERS, 4, 0, 0, 0, 1],
            b"http://",
        ]
        .concat();
        assert_eq!(run_rewriter(&long, 4), (long, false));
    }
}
