//! Decodes bytes into text: UTF-8, or the UTF-16 that a byte order mark announces.

use crate::{
    error::{Error, Flaw},
    lines::normalize_owned,
};
use std::borrow::Cow;

/// Text in which invalid bytes may have been replaced.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct LossyText {
    /// The text, without a byte order mark. Line ends are unchanged.
    pub text: String,
    /// Whether any invalid bytes were replaced with U+FFFD. If so, the caller must not compare
    /// values that contain U+FFFD, because different original bytes would compare as equal.
    pub replaced: bool,
}

impl LossyText {
    /// Fails at the first U+FFFD, if any bytes were replaced.
    pub fn check_valid(&self) -> Result<(), Error> {
        if self.replaced
            && let Some(offset) = self.text.find(char::REPLACEMENT_CHARACTER)
        {
            return Err(Error::at(&self.text, offset, Flaw::InvalidBytes));
        }
        Ok(())
    }
}

/// Decodes `bytes` into text, removes any byte order mark, and converts CRLF to LF.
///
/// # Errors
/// If the input has invalid bytes, or fails [`check_characters`].
pub fn decode(bytes: Vec<u8>) -> Result<String, Error> {
    let decoded = decode_lossy(bytes)?;
    decoded.check_valid()?;
    Ok(normalize_owned(decoded.text))
}

/// Like [`decode`], but replaces invalid bytes with U+FFFD and keeps the line ends. Use this for
/// log files, where lines that the caller ignores may be in another encoding.
///
/// # Errors
/// If the text fails [`check_characters`].
pub fn decode_lossy(mut bytes: Vec<u8>) -> Result<LossyText, Error> {
    let (text, _encoding, replaced) = encoding_rs::UTF_8.decode(&bytes);
    check_characters(&text)?;
    let text = match text {
        Cow::Owned(text) => text,
        // A history can have gigabytes, so its buffer is reused.
        Cow::Borrowed(text) => {
            let mark_length = bytes.len() - text.len();
            bytes.drain(..mark_length);
            String::from_utf8(bytes).expect("encoding_rs borrows only valid UTF-8")
        }
    };
    Ok(LossyText { text, replaced })
}

/// Fails at the first NUL, or else at the first CR that no LF follows. A parser could misread such
/// text, for example by taking all lines for the rest of the first.
pub fn check_characters(text: &str) -> Result<(), Error> {
    let bytes = text.as_bytes();
    if let Some(offset) = memchr::memchr(0, bytes) {
        return Err(Error::at(text, offset, Flaw::Nul));
    }
    match memchr::memchr_iter(b'\r', bytes).find(|offset| bytes.get(offset + 1) != Some(&b'\n')) {
        Some(offset) => Err(Error::at(text, offset, Flaw::LoneCarriageReturn)),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "name: café 🙂\nnodes: 3\n";

    fn utf16(text: &str, to_bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(to_bytes).collect()
    }

    fn utf32(text: &str) -> Vec<u8> {
        let code_points = text.chars().map(u32::from);
        code_points.flat_map(u32::to_le_bytes).collect()
    }

    #[track_caller]
    fn assert_rejected(bytes: &[u8], start: &str, fix: &str) {
        let message = decode(bytes.to_vec()).unwrap_err().with_position();
        assert!(message.starts_with(start), "{message}");
        assert!(message.contains(fix), "{message}");
    }

    #[test]
    fn byte_order_marks_and_crlf_give_the_same_text() {
        for line_end in ["\n", "\r\n"] {
            let plain = TEXT.replace('\n', line_end);
            let marked = format!("\u{feff}{plain}");
            for bytes in [
                utf16(&marked, u16::to_le_bytes),
                utf16(&marked, u16::to_be_bytes),
                marked.into_bytes(),
                plain.into_bytes(),
            ] {
                assert_eq!(decode(bytes).unwrap(), TEXT);
            }
        }
        assert_eq!(decode(Vec::new()).unwrap(), "");
    }

    #[test]
    fn valid_utf8_is_not_copied() {
        let bytes = TEXT.as_bytes().to_vec();
        let address = bytes.as_ptr();
        let text = decode(bytes).unwrap();
        assert_eq!(text.as_ptr(), address);
    }

    #[test]
    fn invalid_bytes_have_a_position() {
        let latin1 = b"\xef\xbb\xbfa\r\n\xc3\xa9 \xe9";
        assert_rejected(latin1, "line 2, column 3: found invalid bytes", "iconv");
        let lone_surrogate = b"\xff\xfea\0\n\0\x00\xd8b\0";
        assert_rejected(lone_surrogate, "line 2, column 1: found invalid", "iconv");
        let truncated = b"\xff\xfea\0b";
        assert_rejected(truncated, "line 1, column 2: found invalid", "iconv");

        let lossy = decode_lossy(b"a\xe9\r\n".to_vec()).unwrap();
        assert_eq!(lossy.text, "a\u{fffd}\r\n");
        assert!(lossy.replaced);
    }

    #[test]
    fn other_encodings_and_binary_data_are_rejected_at_their_first_nul() {
        let unmarked = utf16(TEXT, u16::to_le_bytes);
        assert_rejected(&unmarked, "line 1, column 2: found a NUL", "iconv");
        assert_rejected(&utf32(TEXT), "line 1, column 2: found a NUL", "iconv");
        let marked = utf32(&format!("\u{feff}{TEXT}"));
        assert_rejected(&marked, "line 1, column 1: found a NUL", "iconv");
        assert_rejected(b"\x1f\x8b\x08\0", "line 1, column 4: found a NUL", "zcat");
        assert!(decode_lossy(unmarked).is_err());
    }

    #[test]
    fn a_lone_carriage_return_is_rejected() {
        assert_rejected(b"a\r\nbc\rd", "line 2, column 3: found a carriage", "`tr ");
    }
}
