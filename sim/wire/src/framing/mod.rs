//! Finds the boundaries of messages in a byte stream. Traces, verdicts and faults share these rules.

pub(crate) mod http1;
pub(crate) mod http2;

/// The most bytes of a header. A stream with a longer one is in an unknown protocol.
const HEADER_MAX: usize = 1 << 20;

/// The result of parsing the start of a stream.
pub(crate) enum Step<T> {
    /// The number of bytes to pass over, which may exceed those that have arrived, and their meaning.
    Next(usize, T),
    Incomplete,
    /// The stream is not in the protocol, or has left it.
    Unknown,
}

/// One direction of a stream, which arrives in arbitrary pieces.
#[derive(Default)]
pub(crate) struct Stream {
    /// The start of a header.
    buffer: Vec<u8>,
    /// The number of bytes that precede the next header.
    skip: usize,
}

impl Stream {
    /// Returns a stream whose first header follows `skip` bytes.
    pub(crate) fn after(skip: usize) -> Stream {
        Stream {
            buffer: Vec::new(),
            skip,
        }
    }

    /// Returns the meaning of each header that `bytes` complete, or `None` for an unknown protocol.
    pub(crate) fn feed<T>(
        &mut self,
        bytes: &[u8],
        mut parse: impl FnMut(&[u8]) -> Step<T>,
    ) -> Option<Vec<T>> {
        let skipped = self.skip.min(bytes.len());
        self.skip -= skipped;
        self.buffer.extend(&bytes[skipped..]);
        let (mut at, mut all) = (0, Vec::new());
        while at < self.buffer.len() {
            match parse(&self.buffer[at..]) {
                Step::Next(len, meaning) => {
                    let present = len.min(self.buffer.len() - at);
                    (at, self.skip) = (at + present, len - present);
                    all.push(meaning);
                }
                Step::Incomplete if self.buffer.len() - at <= HEADER_MAX => break,
                Step::Incomplete | Step::Unknown => return None,
            }
        }
        self.buffer.drain(..at);
        Some(all)
    }

    pub(crate) fn is_in_frame(&self) -> bool {
        self.skip > 0 || !self.buffer.is_empty()
    }
}

/// Returns the first line without its end, and its length with it.
pub(crate) fn first_line(bytes: &[u8]) -> Option<(&[u8], usize)> {
    let end = bytes.iter().position(|it| *it == b'\n')?;
    Some((bytes[..end].trim_ascii_end(), end + 1))
}

pub(crate) fn number<T: std::str::FromStr>(text: &[u8]) -> Option<T> {
    std::str::from_utf8(text).ok()?.trim().parse().ok()
}
