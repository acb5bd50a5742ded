//! The codings that compress the bodies of HTTP and the messages of gRPC.

use brotli_decompressor::Decompressor;
use flate2::{
    Compression,
    read::{DeflateDecoder, GzEncoder, MultiGzDecoder, ZlibDecoder, ZlibEncoder},
};
use ruzstd::{
    decoding::{FrameDecoder, errors::FrameDecoderError},
    encoding::{CompressionLevel, compress_to_vec},
};
use std::io::Read;

/// The most bytes of a body, both as it is sent and decompressed.
pub(crate) const BODY_MAX: usize = 1 << 20;

/// The most codings of one body. Each costs up to [`BODY_MAX`] bytes of work.
const CODINGS_MAX: usize = 4;

/// The largest window that HTTP allows for zstd (RFC 9659), in bytes.
const ZSTD_WINDOW_MAX: u64 = 8 << 20;

/// The reason why a body cannot be decompressed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Undecodable {
    TooLarge,
    /// It is damaged, or its coding is unknown.
    Invalid,
}

#[derive(Clone, Copy)]
enum Coding {
    Brotli,
    Deflate,
    Gzip,
    Zstd,
}

/// Parses the value of a header such as `Content-Encoding`.
fn parse(codings: &str) -> Option<Vec<Coding>> {
    let mut all = Vec::new();
    for name in codings.to_ascii_lowercase().split(',') {
        all.push(match name.trim() {
            "" | "chunked" | "identity" => continue,
            "br" => Coding::Brotli,
            "deflate" => Coding::Deflate,
            "gzip" | "x-gzip" => Coding::Gzip,
            "zstd" => Coding::Zstd,
            _ => return None,
        });
    }
    (all.len() <= CODINGS_MAX).then_some(all)
}

/// Returns whether [`encode`] changes a body.
pub(crate) fn compresses(codings: &str) -> bool {
    parse(codings).is_some_and(|all| !all.is_empty())
}

/// Removes `codings`, which are listed as in `Content-Encoding`, from `body`.
pub(crate) fn decode(codings: &str, body: &[u8]) -> Result<Vec<u8>, Undecodable> {
    let mut body = body.to_vec();
    for coding in parse(codings).ok_or(Undecodable::Invalid)?.iter().rev() {
        body = coding.decode(&body)?;
    }
    Ok(body)
}

/// The inverse of [`decode`]. Returns `None` if a coding is unknown.
pub(crate) fn encode(codings: &str, body: &[u8]) -> Option<Vec<u8>> {
    let mut all = parse(codings)?.into_iter();
    all.try_fold(body.to_vec(), |body, coding| coding.encode(&body))
}

fn read_bounded(reader: impl Read) -> Result<Vec<u8>, Undecodable> {
    let mut plain = Vec::new();
    match reader.take(BODY_MAX as u64 + 1).read_to_end(&mut plain) {
        Ok(..=BODY_MAX) => Ok(plain),
        Ok(_) => Err(Undecodable::TooLarge),
        Err(_) => Err(Undecodable::Invalid),
    }
}

impl Coding {
    fn decode(self, bytes: &[u8]) -> Result<Vec<u8>, Undecodable> {
        match (self, bytes) {
            // HTTP does not allow this extension, whose window can take a gigabyte.
            (Coding::Brotli, [0x11, ..]) => Err(Undecodable::Invalid),
            (Coding::Brotli, _) => read_bounded(Decompressor::new(bytes, 1 << 12)),
            (Coding::Deflate, _) => match read_bounded(ZlibDecoder::new(bytes)) {
                // Some servers leave out zlib's header.
                Err(Undecodable::Invalid) => read_bounded(DeflateDecoder::new(bytes)),
                result => result,
            },
            (Coding::Gzip, _) => read_bounded(MultiGzDecoder::new(bytes)),
            (Coding::Zstd, _) => {
                let mut plain = vec![0; BODY_MAX];
                let mut decoder = FrameDecoder::new();
                decoder.set_max_window_size(ZSTD_WINDOW_MAX);
                match decoder.decode_all(bytes, &mut plain) {
                    Ok(len) => Ok(plain[..len].to_vec()),
                    Err(
                        FrameDecoderError::TargetTooSmall
                        | FrameDecoderError::WindowSizeTooBig { .. },
                    ) => Err(Undecodable::TooLarge),
                    Err(_) => Err(Undecodable::Invalid),
                }
            }
        }
    }

    fn encode(self, plain: &[u8]) -> Option<Vec<u8>> {
        let mut bytes = Vec::new();
        let result = match self {
            Coding::Brotli => return Some(stored_brotli(plain)),
            Coding::Zstd => return Some(compress_to_vec(plain, CompressionLevel::Uncompressed)),
            Coding::Deflate => ZlibEncoder::new(plain, Compression::none()).read_to_end(&mut bytes),
            Coding::Gzip => GzEncoder::new(plain, Compression::none()).read_to_end(&mut bytes),
        };
        result.is_ok().then_some(bytes)
    }
}

/// Returns a Brotli stream of uncompressed blocks (RFC 7932, section 11.1), which needs no encoder.
fn stored_brotli(plain: &[u8]) -> Vec<u8> {
    // The window's size and an empty block of metadata fill the first byte.
    let mut bytes = vec![0x0c];
    for block in plain.chunks(1 << 16) {
        let is_uncompressed = 1 << 19;
        let header = (block.len() as u32 - 1) << 3 | is_uncompressed;
        bytes.extend(&header.to_le_bytes()[..3]);
        bytes.extend(block);
    }
    let empty_last_block = 0x03;
    bytes.push(empty_last_block);
    bytes
}
