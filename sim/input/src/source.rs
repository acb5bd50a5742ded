//! Reads files, pipes and standard input.

use crate::{encoding::decode, error::Error, gzip::decompress};
use std::{
    fs,
    io::{self, Read},
    path::Path,
};

/// Returns whether `path` is `-`, which means standard input.
pub fn is_stdin(path: &Path) -> bool {
    path.as_os_str() == "-"
}

/// Reads all bytes of a file, a pipe or, for `-`, standard input. A pipe can be read only once.
///
/// # Errors
/// If the input cannot be opened or read.
pub fn read_bytes(path: &Path) -> io::Result<Vec<u8>> {
    if !is_stdin(path) {
        return fs::read(path);
    }
    let mut bytes = Vec::new();
    io::stdin().lock().read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// Reads a file with [`read_bytes`], [`decompress`] and [`decode`].
///
/// # Errors
/// If a step fails.
pub fn read_text(path: &Path, gzip_limit: u64) -> Result<String, Error> {
    decode(decompress(path, read_bytes(path)?, gzip_limit)?)
}
