//! Decodes bytes into text. Handles gzip compression, byte order marks, UTF-8, UTF-16 and UTF-32.

use crate::{
    binary::Binary,
    error::Error,
    lines::{normalize_owned, position},
};
use flate2::bufread::MultiGzDecoder;
use std::{io::Read, string::FromUtf8Error};

/// The number of leading bytes that are examined to guess an encoding.
const SAMPLE: usize = 1024;

/// Text in which invalid UTF-8 may have been replaced.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct LossyText {
    /// The text, without a byte order mark. Line ends are unchanged.
    pub text: String,
    /// Whether any invalid bytes were replaced with U+FFFD. If so, the caller must not compare
    /// values that contain U+FFFD, because different original bytes would compare as equal.
    pub replaced: bool,
}

/// Decodes `bytes` into text, removes any byte order mark, and converts line endings to LF. Gzip
/// data is decompressed first, and may expand to at most `gzip_limit` bytes.
///
/// # Errors
/// If the input is binary, has an invalid character, or is gzip data that is corrupt or too large.
pub fn decode(bytes: Vec<u8>, gzip_limit: u64) -> Result<String, Error> {
    let text = decode_with(bytes, gzip_limit, |error| {
        let (bytes, valid) = (error.as_bytes(), error.utf8_error().valid_up_to());
        let (line, column) = position(&String::from_utf8_lossy(&bytes[..valid]), valid);
        Err(Error::InvalidUtf8 {
            byte: bytes[valid],
            line,
            column,
        })
    })?;
    Ok(normalize_owned(text))
}

/// Decodes `bytes` into text like [`decode`], but replaces invalid UTF-8 with U+FFFD and keeps the
/// original line endings. Use this for log files, where lines that the caller ignores may hold
/// arbitrary bytes.
///
/// # Errors
/// If the input is binary, is invalid UTF-16 or UTF-32, or is gzip data that is corrupt or too
/// large.
pub fn decode_lossy(bytes: Vec<u8>, gzip_limit: u64) -> Result<LossyText, Error> {
    let mut replaced = false;
    let text = decode_with(bytes, gzip_limit, |error| {
        replaced = true;
        Ok(String::from_utf8_lossy(error.as_bytes()).into_owned())
    })?;
    Ok(LossyText { text, replaced })
}

fn decode_with(
    bytes: Vec<u8>,
    gzip_limit: u64,
    invalid: impl FnOnce(FromUtf8Error) -> Result<String, Error>,
) -> Result<String, Error> {
    let mut bytes = if bytes.starts_with(&[0x1F, 0x8B]) {
        gunzip(bytes, gzip_limit)?
    } else {
        bytes
    };
    if let Some(format) = Binary::by_signature(&bytes) {
        return Err(Error::Binary(format));
    }
    if let Some(wide) = Wide::detect(&bytes) {
        return wide.decode(&bytes);
    }
    let marks = bytes
        .chunks_exact(3)
        .take_while(|mark| *mark == [0xEF, 0xBB, 0xBF])
        .count();
    bytes.drain(..3 * marks);
    String::from_utf8(bytes).or_else(|error| {
        let has_nul = error.as_bytes().iter().take(SAMPLE).any(|&byte| byte == 0);
        if has_nul && error.utf8_error().valid_up_to() < SAMPLE {
            Err(Error::Binary(Binary::Other))
        } else {
            invalid(error)
        }
    })
}

fn gunzip(compressed: Vec<u8>, limit: u64) -> Result<Vec<u8>, Error> {
    let mut bytes = Vec::new();
    MultiGzDecoder::new(&compressed[..])
        .take(limit.saturating_add(1))
        .read_to_end(&mut bytes)
        .map_err(Error::Gzip)?;
    if bytes.len() as u64 > limit {
        return Err(Error::TooLarge { limit });
    }
    bytes.shrink_to_fit();
    Ok(bytes)
}

/// A wide text encoding: UTF-16 or UTF-32.
#[derive(Clone, Copy)]
struct Wide {
    /// The bytes per code unit: 2 or 4.
    width: usize,
    big_endian: bool,
}

impl Wide {
    /// Detects UTF-16 or UTF-32 from the byte order mark. If there is no mark, tries each encoding
    /// on the leading bytes, and accepts the first one that yields no NUL characters and more than
    /// 25% ASCII characters.
    fn detect(bytes: &[u8]) -> Option<Wide> {
        // UTF-32 comes first, because its little-endian mark starts with that of UTF-16.
        let all = [(4, false), (4, true), (2, false), (2, true)]
            .map(|(width, big_endian)| Wide { width, big_endian });
        let sample = &bytes[..bytes.len().min(SAMPLE)];
        let mostly_ascii = |wide: &Wide| {
            let ascii = wide
                .units(sample)
                .filter(|unit| matches!(unit, 0x09..=0x0D | 0x20..=0x7E))
                .count();
            4 * ascii > sample.len() / wide.width
                && wide
                    .units(sample)
                    .all(|unit| (1..=0x10_FFFF).contains(&unit))
        };
        let marked = all
            .into_iter()
            .find(|wide| wide.units(sample).next() == Some(0xFEFF));
        marked.or_else(|| all.into_iter().find(mostly_ascii))
    }

    fn units(self, bytes: &[u8]) -> impl Iterator<Item = u32> {
        let push = |unit: u32, byte: &u8| unit << 8 | u32::from(*byte);
        bytes.chunks_exact(self.width).map(move |unit| {
            if self.big_endian {
                unit.iter().fold(0, push)
            } else {
                unit.iter().rfold(0, push)
            }
        })
    }

    fn decode(self, bytes: &[u8]) -> Result<String, Error> {
        let mut text = String::with_capacity(bytes.len() / self.width);
        let mut units = self.units(bytes).skip_while(|&unit| unit == 0xFEFF);
        let mut push = |c: Option<char>| c.map(|c| text.push(c)).is_some();
        let valid = match self.width {
            2 => char::decode_utf16(units.map(|unit| unit as u16)).all(|c| push(c.ok())),
            _ => units.all(|unit| push(char::from_u32(unit))),
        };
        if valid && bytes.len().is_multiple_of(self.width) {
            return Ok(text);
        }
        let (line, column) = position(&text, text.len());
        Err(Error::InvalidWide {
            encoding: if self.width == 2 { "UTF-16" } else { "UTF-32" },
            line,
            column,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use flate2::{Compression, write::GzEncoder};
    use std::io::Write;

    const LIMIT: u64 = 1 << 20;
    const TEXT: &str = "name: café 🙂\nnodes: 3\n";

    fn gzip(bytes: &[u8]) -> Vec<u8> {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
        encoder.write_all(bytes).unwrap();
        encoder.finish().unwrap()
    }

    fn error(bytes: &[u8]) -> String {
        decode(bytes.to_vec(), LIMIT).unwrap_err().with_position()
    }

    #[test]
    fn every_encoding_and_line_end_gives_the_same_text() {
        for (mark, line_end) in ["", "\u{feff}"]
            .into_iter()
            .flat_map(|mark| ["\n", "\r\n", "\r"].map(|end| (mark, end)))
        {
            let text = format!("{mark}{}", TEXT.replace('\n', line_end));
            let encodings: [Vec<u8>; 5] = [
                text.clone().into_bytes(),
                text.encode_utf16().flat_map(u16::to_le_bytes).collect(),
                text.encode_utf16().flat_map(u16::to_be_bytes).collect(),
                text.chars()
                    .flat_map(|c| u32::from(c).to_le_bytes())
                    .collect(),
                text.chars()
                    .flat_map(|c| u32::from(c).to_be_bytes())
                    .collect(),
            ];
            for bytes in encodings {
                assert_eq!(decode(gzip(&bytes), LIMIT).unwrap(), TEXT, "{bytes:?}");
                assert_eq!(decode(bytes, LIMIT).unwrap(), TEXT);
            }
        }
        assert_eq!(decode(Vec::new(), LIMIT).unwrap(), "");
    }

    #[test]
    fn clean_utf8_is_not_copied() {
        let bytes = TEXT.as_bytes().to_vec();
        let address = bytes.as_ptr();
        let text = decode(bytes, LIMIT).unwrap();
        assert_eq!(text.as_ptr(), address);
        let lossy = decode_lossy(text.into_bytes(), LIMIT).unwrap();
        assert_eq!((lossy.text.as_ptr(), lossy.replaced), (address, false));
    }

    #[test]
    fn gzip_members_are_joined_and_limited() {
        assert_eq!(
            decode([gzip(b"a\n"), gzip(b"b\n")].concat(), 4).unwrap(),
            "a\nb\n"
        );
        let large = decode(gzip(&[b'a'; 2049]), 2048).unwrap_err().to_string();
        assert!(large.contains("more than the limit of 2 KiB"), "{large}");
        let whole = gzip(TEXT.as_bytes());
        for length in 2..whole.len() {
            assert!(
                error(&whole[..length]).starts_with("the gzip data is truncated"),
                "{length}"
            );
        }
    }

    #[test]
    fn invalid_characters_have_a_position() {
        assert!(
            error(b"\xef\xbb\xbfa\r\n\xc3\xa9 \xe9")
                .starts_with("line 2, column 3: byte 0xE9 is not valid UTF-8")
        );
        assert!(
            error(b"\xff\xfea\0\n\0\x00\xd8b\0")
                .starts_with("line 2, column 1: the file is UTF-16")
        );
        assert!(error(b"\xff\xfea\0b").starts_with("line 1, column 2: the file is UTF-16"));
        assert_eq!(
            decode_lossy(b"a\xe9\r".to_vec(), LIMIT).unwrap(),
            LossyText {
                text: "a\u{fffd}\r".into(),
                replaced: true
            }
        );
    }

    #[test]
    fn binary_formats_are_named_with_a_fix() {
        let tar = [&[b'h'; 1][..], &[0; 256], b"ustar\0"].concat();
        let cases: [(&[u8], &str); 9] = [
            (b"JEPSEN\0\0\0\x01", "history.edn"),
            (b"\xc0\xed\xca\xf7", "Fressian"),
            (b"\xef\xe3\x13persistent-hash-map", "Fressian"),
            (b"PK\x03\x04", "unzip"),
            (b"\x28\xb5\x2f\xfd", "zstd -d"),
            (b"\xfd7zXZ\0", "xz -d"),
            (b"BZh91AY&SY", "bzip2 -d"),
            (&gzip(&tar), "tar -xf"),
            (b"\x7fELF\x02\x01\0\0\0\0\0\0\xff", "binary data"),
        ];
        for (bytes, expected) in cases {
            assert!(error(bytes).contains(expected), "{}", error(bytes));
            assert!(decode_lossy(bytes.to_vec(), LIMIT).is_err());
        }
    }
}
