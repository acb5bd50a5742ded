//! Recognizes binary formats by their first bytes, so that an error message can name the format.

/// A binary format that cannot be read as text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Binary {
    /// The binary format of Jepsen's `test.jepsen` file.
    Jepsen,
    /// Fressian, the format of older Jepsen versions' `test.fressian`.
    Fressian,
    /// A zip archive.
    Zip,
    /// A tar archive.
    Tar,
    /// Data compressed with Zstandard.
    Zstd,
    /// Data compressed with xz.
    Xz,
    /// Data compressed with bzip2.
    Bzip2,
    /// Data compressed in the LZ4 frame format.
    Lz4,
    /// An unrecognized binary format: the first 1024 bytes contain both a NUL byte and invalid
    /// UTF-8.
    Other,
}

impl Binary {
    /// Returns the format whose magic bytes appear in `bytes`, or `None` if there is no match.
    pub(crate) fn by_signature(bytes: &[u8]) -> Option<Binary> {
        Some(match bytes {
            // The magic is followed by a 32-bit version number.
            [b'J', b'E', b'P', b'S', b'E', b'N', 0, ..] => Binary::Jepsen,
            // Fressian has no magic. These are the codes for a map, a tagged struct and a list, and
            // none of them is valid UTF-8.
            [0xC0, 0xE4..=0xEE, ..] | [0xEF, 0xDA..=0xE3, ..] | [0xE5..=0xEE, 0xC0 | 0xEF, ..] => {
                Binary::Fressian
            }
            [b'P', b'K', 3, 4, ..] | [b'P', b'K', 5, 6, ..] => Binary::Zip,
            [0x28, 0xB5, 0x2F, 0xFD, ..] => Binary::Zstd,
            [0xFD, b'7', b'z', b'X', b'Z', 0, ..] => Binary::Xz,
            [b'B', b'Z', b'h', b'1'..=b'9', 0x31, 0x41, 0x59, 0x26, ..] => Binary::Bzip2,
            [0x04, 0x22, 0x4D, 0x18, ..] => Binary::Lz4,
            _ if matches!(bytes.get(257..263), Some(b"ustar\0" | b"ustar "))
                && bytes[..257].contains(&0) =>
            {
                Binary::Tar
            }
            _ => return None,
        })
    }

    /// Returns the format's name for use in a sentence, including "a" or "an" if needed.
    pub fn name(self) -> &'static str {
        match self {
            Binary::Jepsen => "Jepsen's binary test.jepsen format (Fressian)",
            Binary::Fressian => "Fressian, Jepsen's binary format",
            Binary::Zip => "a zip archive",
            Binary::Tar => "a tar archive",
            Binary::Zstd => "zstd-compressed data",
            Binary::Xz => "xz-compressed data",
            Binary::Bzip2 => "bzip2-compressed data",
            Binary::Lz4 => "LZ4-compressed data",
            Binary::Other => "binary data",
        }
    }

    /// Returns advice on how to convert this format to text.
    pub fn fix(self) -> &'static str {
        match self {
            Binary::Jepsen | Binary::Fressian => {
                "use the history.edn that Jepsen writes to the same directory"
            }
            Binary::Zip => "extract the file with `unzip` first",
            Binary::Tar => "extract the file with `tar -xf` first",
            Binary::Zstd => "decompress it with `zstd -d` first",
            Binary::Xz => "decompress it with `xz -d` first",
            Binary::Bzip2 => "decompress it with `bzip2 -d` first",
            Binary::Lz4 => "decompress it with `lz4 -d` first",
            Binary::Other => "expected UTF-8 or UTF-16, optionally compressed with gzip",
        }
    }
}
