//! The part of an SDK's message that has been written so far.

/// The keys by which a message is recognised among other text.
const KEYS: [&[u8]; 2] = [b"\"antithesis_assert\"", b"\"antithesis_setup\""];

/// The most bytes that may precede the end of such a key, if a write ends before it.
const PREFIX_MAX: usize = 64;

/// The kind of line with which some text starts.
pub(super) enum LineStart {
    Message,
    /// The text ends before the first key does.
    Undecided,
    Other,
}

impl LineStart {
    pub(super) fn of(text: &[u8]) -> LineStart {
        match text.strip_prefix(b"{").map(<[u8]>::trim_ascii_start) {
            Some(rest) if KEYS.iter().any(|it| rest.starts_with(it)) => LineStart::Message,
            Some(rest) if text.len() < PREFIX_MAX && KEYS.iter().any(|it| it.starts_with(rest)) => {
                LineStart::Undecided
            }
            _ => LineStart::Other,
        }
    }
}

/// Tracks the braces of JSON text, without validating it.
#[derive(Default)]
pub(crate) struct Nesting {
    depth: i64,
    is_in_string: bool,
    is_escaped: bool,
}

impl Nesting {
    pub(crate) fn feed(&mut self, bytes: &[u8]) {
        for byte in bytes {
            match (byte, self.is_in_string) {
                _ if std::mem::take(&mut self.is_escaped) => {}
                (b'"', _) => self.is_in_string ^= true,
                (b'\\', true) => self.is_escaped = true,
                (b'{', false) => self.depth += 1,
                (b'}', false) => self.depth -= 1,
                _ => {}
            }
        }
    }

    /// Returns whether the text so far ends inside an object.
    pub(crate) fn is_open(&self) -> bool {
        self.depth > 0
    }
}

/// The unfinished line of an open message file.
#[derive(Default)]
pub(crate) struct SdkLine {
    pub(super) bytes: Vec<u8>,
    pub(super) nesting: Nesting,
    /// The process that wrote last.
    pub(super) writer: u32,
    /// True if the line has been reported as too long, so that the rest of it is discarded.
    pub(super) is_too_long: bool,
}
