//! Recognizes and decompresses gzip and zstd streams.

use crate::limits;
use flate2::bufread::MultiGzDecoder;
use ruzstd::decoding::{
    BlockDecodingStrategy, FrameDecoder,
    errors::{FrameDecoderError, ReadFrameHeaderError},
};
use std::io::{self, BufRead, BufReader, Read};

/// The size in bytes of the buffers for reading.
pub(crate) const BUFFER: usize = 1 << 16;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Compression {
    None,
    Gzip,
    Zstd,
}

impl Compression {
    pub(crate) fn of(start: &[u8]) -> io::Result<Compression> {
        match start {
            [0x1f, 0x8b, 8, ..] => Ok(Compression::Gzip),
            [0x28, 0xb5, 0x2f, 0xfd, ..] | [0x50..=0x5f, 0x2a, 0x4d, 0x18, ..] => {
                Ok(Compression::Zstd)
            }
            [0xfd, b'7', b'z', b'X', b'Z', ..] | [b'B', b'Z', b'h', _, b'1', b'A', b'Y', ..] => {
                Err(io::Error::other(
                    "xz and bzip2 are not supported. Use gzip, zstd or no compression",
                ))
            }
            _ => Ok(Compression::None),
        }
    }
}

/// Returns the plain contents of `stream`. Their size is added to `total`, which is limited.
pub(crate) fn decompress<'a>(
    stream: impl Read + 'a,
    total: &'a mut u64,
) -> io::Result<impl Read + 'a> {
    let mut stream = BufReader::with_capacity(BUFFER, stream);
    let plain: Box<dyn Read> = match Compression::of(stream.fill_buf()?)? {
        Compression::None => Box::new(stream),
        Compression::Gzip => Box::new(MultiGzDecoder::new(stream)),
        Compression::Zstd => Box::new(Zstd {
            stream,
            frame: FrameDecoder::new(),
        }),
    };
    Ok(Limited { plain, total })
}

struct Limited<'a> {
    plain: Box<dyn Read + 'a>,
    total: &'a mut u64,
}

impl Read for Limited<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let len = self.plain.read(buffer)?;
        limits::BYTES.charge(self.total, len as u64).map(|()| len)
    }
}

/// A decoder for any number of frames. A `zstd:chunked` layer has one for each file.
struct Zstd<R> {
    stream: R,
    frame: FrameDecoder,
}

impl<R: BufRead> Zstd<R> {
    fn start_frame(&mut self) -> io::Result<()> {
        match self.frame.reset(&mut self.stream) {
            Err(FrameDecoderError::ReadFrameHeaderError(ReadFrameHeaderError::SkipFrame {
                length,
                ..
            })) => io::copy(
                &mut self.stream.by_ref().take(length.into()),
                &mut io::sink(),
            )
            .map(drop),
            result => result.map_err(io::Error::other),
        }
    }
}

impl<R: BufRead> Read for Zstd<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.frame.can_collect() == 0 {
            if !self.frame.is_finished() {
                let one_block = BlockDecodingStrategy::UptoBlocks(1);
                self.frame
                    .decode_blocks(&mut self.stream, one_block)
                    .map_err(io::Error::other)?;
            } else if self.stream.fill_buf()?.is_empty() {
                return Ok(0);
            } else {
                self.start_frame()?;
            }
        }
        self.frame.read(buffer)
    }
}
