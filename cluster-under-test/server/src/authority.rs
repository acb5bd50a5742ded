//! Clients that give their server's whole URL for its name.
//!
//! etcd's client for Go, up to 3.4, asks an endpoint for its status with `:authority: http://127.0.0.1:2379`, and so does `etcdctl`. A URL is no
//! authority: our HTTP/2 ends the stream before we see it, while etcd's does not look. So the header is mended on its way in: `http://` and
//! `https://` become as many bits of letters that a name may have, `httpx--`. That changes no length, not even where the header is compressed by
//! Huffman's code; so both ends go on to have the same table of headers.
//!
//! A client names its server alike on all of a connection: after a first request with a good name nothing is looked at any more.

use std::ops::Range;

/// What a client says before its first frame.
const PREFACE: usize = 24;
const FRAME_HEADER: usize = 9;
const HEADERS: u8 = 1;
const IS_PADDED: u8 = 8;
const HAS_PRIORITY: u8 = 0x20;
/// The number of `:authority` in every table of headers.
const AUTHORITY: usize = 1;
/// Longer frames are refused anyway: nobody has allowed them.
const FRAME_MAX: usize = 16 << 10;

/// What is looked for: plain, or by Huffman's code; how many bits of it count; and what it becomes.
struct Slip {
    is_coded: bool,
    bits: usize,
    from: &'static [u8],
    to: &'static [u8],
}

const SLIPS: [Slip; 4] = [
    Slip {
        is_coded: false,
        bits: 56,
        from: b"http://",
        to: b"httpx--",
    },
    Slip {
        is_coded: false,
        bits: 64,
        from: b"https://",
        to: b"httpsx--",
    },
    Slip {
        is_coded: true,
        bits: 41,
        from: &[0x9d, 0x29, 0xae, 0xe3, 0x0c, 0x00],
        to: &[0x9d, 0x29, 0xaf, 0xca, 0xcb, 0x00],
    },
    Slip {
        is_coded: true,
        bits: 46,
        from: &[0x9d, 0x29, 0xad, 0x17, 0x18, 0x60],
        to: &[0x9d, 0x29, 0xad, 0x1e, 0x56, 0x58],
    },
];

/// Looks at what a client sends, until there is nothing to mend.
#[derive(Default)]
pub(crate) struct Mended {
    held: Vec<u8>,
    /// So much of it is as it is to be.
    good: usize,
    /// Where the next frame begins.
    frame: Option<usize>,
    has_slip: bool,
    is_done: bool,
}

impl Mended {
    /// Takes what came.
    pub(crate) fn add(&mut self, bytes: &[u8]) {
        self.held.extend_from_slice(bytes);
        let mut frame = self.frame.unwrap_or(PREFACE);
        while !self.is_done && self.held.len() >= frame + FRAME_HEADER {
            let header = &self.held[frame..frame + FRAME_HEADER];
            let length = header[..3]
                .iter()
                .fold(0, |length, byte| length << 8 | usize::from(*byte));
            let (kind, flags) = (header[3], header[4]);
            let end = frame + FRAME_HEADER + length;
            if kind == HEADERS {
                if length > FRAME_MAX {
                    self.is_done = true;
                    break;
                }
                if self.held.len() < end {
                    break;
                }
                self.has_slip |= mend(&mut self.held[frame + FRAME_HEADER..end], flags);
                // Whoever slips does so again, once the table of headers has forgotten the first time.
                self.is_done = !self.has_slip;
            }
            frame = end;
        }
        self.good = if self.is_done {
            self.held.len()
        } else {
            frame.min(self.held.len())
        };
        self.frame = Some(frame);
    }

    /// The client sends no more.
    pub(crate) fn end(&mut self) {
        (self.is_done, self.good) = (true, self.held.len());
    }

    /// Gives what may go on, at most so much.
    pub(crate) fn give(&mut self, most: usize) -> std::vec::Drain<'_, u8> {
        let count = most.min(self.good);
        self.good -= count;
        self.frame = self.frame.map(|frame| frame.saturating_sub(count));
        self.held.drain(..count)
    }

    pub(crate) fn has_some(&self) -> bool {
        self.good > 0
    }

    /// Everything was given, and nothing that comes needs a look.
    pub(crate) fn is_over(&self) -> bool {
        self.is_done && self.held.is_empty()
    }
}

/// Mends the headers of a request; whether there was anything to mend.
fn mend(payload: &mut [u8], flags: u8) -> bool {
    let padding = if flags & IS_PADDED == 0 { 0 } else { 1 };
    let start = padding + if flags & HAS_PRIORITY == 0 { 0 } else { 5 };
    let Some(block) = payload.get_mut(start..) else {
        return false;
    };
    let Some((value, is_coded)) = authority(block) else {
        return false;
    };
    let value = &mut block[value];
    let slip = SLIPS
        .iter()
        .find(|slip| slip.is_coded == is_coded && begins(value, slip.from, slip.bits));
    slip.is_some_and(|slip| {
        for (at, (from, to)) in slip.from.iter().zip(slip.to).enumerate() {
            value[at] ^= from ^ to;
        }
        true
    })
}

/// Whether these are the first bits of a value.
fn begins(value: &[u8], with: &[u8], bits: usize) -> bool {
    let (whole, rest) = (bits / 8, bits % 8);
    let is_last = |last: u8| (last ^ with[whole]) >> (8 - rest) == 0;
    value.get(..whole) == Some(&with[..whole])
        && (rest == 0 || value.get(whole).copied().is_some_and(is_last))
}

/// Where a block of headers (RFC 7541) has the value of `:authority`, and whether it is in Huffman's code. `None`: it has none, or refers to one that
/// came before.
fn authority(block: &[u8]) -> Option<(Range<usize>, bool)> {
    let mut at = 0;
    while let Some(first) = block.get(at).copied() {
        // A whole header from the table; a new size of the table; and a value, with a name from the table or of its own.
        let prefix = match first {
            0x80.. => 7,
            0x40.. => 6,
            0x20.. => 5,
            _ => 4,
        };
        let (name, after) = number(block, at, prefix)?;
        at = after;
        if matches!(first, 0x80.. | 0x20..0x40) {
            continue;
        }
        if name == 0 {
            at = string(block, at)?.0.end;
        }
        let value = string(block, at)?;
        if name == AUTHORITY {
            return Some(value);
        }
        at = value.0.end;
    }
    None
}

/// A number whose first byte has so many bits of it, and where it ends.
fn number(block: &[u8], at: usize, prefix: u32) -> Option<(usize, usize)> {
    let most = (1 << prefix) - 1;
    let mut number = usize::from(*block.get(at)?) & most;
    if number < most {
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

/// Where a string is, and whether it is in Huffman's code.
fn string(block: &[u8], at: usize) -> Option<(Range<usize>, bool)> {
    let (length, start) = number(block, at, 7)?;
    let range = start..start + length;
    block.get(range.clone())?;
    Some((range, block[at] >= 0x80))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A frame of headers, with `before` in front of the block.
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

    /// `:method: POST`, `:scheme: http`, `:path: /a` by its name in the table and by a name of its own, and then this for `:authority`.
    fn block(how: u8, is_coded: u8, authority: &[u8]) -> Vec<u8> {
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
            &[how, is_coded | authority.len() as u8],
            authority,
            &[0x0f, 0x10, 1, b'x'],
        ]
        .concat()
    }

    /// What comes out of it, and whether it looks on.
    fn through(sent: &[u8], piece: usize) -> (Vec<u8>, bool) {
        let (mut mended, mut got) = (Mended::default(), Vec::new());
        for piece in sent.chunks(piece) {
            mended.add(piece);
            while mended.has_some() {
                got.extend(mended.give(7));
            }
        }
        let looks_on = !mended.is_over();
        mended.end();
        got.extend(mended.give(usize::MAX));
        assert!(mended.is_over());
        (got, looks_on)
    }

    #[test]
    fn a_url_becomes_a_name_of_the_same_length_however_it_comes() {
        let preface = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
        let settings = [0, 0, 0, 4, 0, 0, 0, 0, 0];
        let data = [&[0, 0, 9, 0, 1, 0, 0, 0, 1][..], b"http://no"].concat();
        // "http://a" and "https://a" by Huffman's code; its `a` has five bits, and ones follow.
        let (http, https) = (
            [0x9d, 0x29, 0xae, 0xe3, 0x0c, 0x0f],
            [0x9d, 0x29, 0xad, 0x17, 0x18, 0x60, 0x7f],
        );
        let (http_mended, https_mended) = (
            [0x9d, 0x29, 0xaf, 0xca, 0xcb, 0x0f],
            [0x9d, 0x29, 0xad, 0x1e, 0x56, 0x58, 0x7f],
        );
        let cases: [(u8, &[u8], &[u8]); 6] = [
            (0, b"http://127.0.0.1:2379", b"httpx--127.0.0.1:2379"),
            (0, b"https://[::1]:2379", b"httpsx--[::1]:2379"),
            (0x80, &http, &http_mended),
            (0x80, &https, &https_mended),
            (0, b"127.0.0.1:2379", b"127.0.0.1:2379"),
            (0, b"http:80", b"http:80"),
        ];
        for (coded, from, to) in cases {
            for (flags, before) in [
                (4, &[][..]),
                (4 | HAS_PRIORITY, &[0; 5]),
                (4 | HAS_PRIORITY | IS_PADDED, &[0; 6]),
            ] {
                // Kept in the table, and not.
                for how in [0x41, 0x01, 0x11] {
                    let stream = |authority| {
                        let request = headers(flags, before, &block(how, coded, authority));
                        [&preface[..], &settings, &request, &data, &request].concat()
                    };
                    for piece in [1, 2, 10, 1000] {
                        let (got, looks_on) = through(&stream(from), piece);
                        assert_eq!(got, stream(to), "{from:?} in pieces of {piece}");
                        assert_eq!(looks_on, from != to);
                    }
                }
            }
        }
    }

    #[test]
    fn what_makes_no_sense_goes_on_as_it_is() {
        let preface = [b' '; PREFACE];
        let good = block(0x41, 0, b"http://a");
        for end in 0..good.len() {
            let cut = [&preface[..], &headers(4, &[], &good[..end])].concat();
            let (got, _) = through(&cut, 5);
            assert_eq!(got.len(), cut.len());
        }
        for block in [
            &[0x41, 0x7f, 0xff, 0xff, 0xff, 0xff, 0xff][..],
            &[0x7f],
            &[0xff; 20],
            &[0x41, 0x7f, 0xff, 0xff, 0xff, 0x7f],
        ] {
            let odd = [&preface[..], &headers(4, &[], block)].concat();
            assert_eq!(through(&odd, 3).0, odd);
        }
        let long = [
            &preface[..],
            &[0xff, 0xff, 0xff, HEADERS, 4, 0, 0, 0, 1],
            b"http://",
        ]
        .concat();
        assert_eq!(through(&long, 4), (long, false));
    }
}
