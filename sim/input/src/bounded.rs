//! Reads files that have a size limit, at a cost that does not depend on their size.

use std::{
    fs::File,
    io::{self, Read},
    path::Path,
};

/// Opens a file, a pipe or, for `-`, standard input.
pub fn open(path: &Path) -> io::Result<Box<dyn Read>> {
    Ok(if crate::source::is_stdin(path) {
        Box::new(io::stdin())
    } else {
        Box::new(File::open(path)?)
    })
}

/// Reads `input` to its end, or to one byte more than `limit`, which shows that it is too large.
pub fn read_past(input: impl Read, limit: usize) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    input.take(limit as u64 + 1).read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// Reads all of `input`. Fails if it has more than `limit` bytes.
pub fn read(input: impl Read, limit: usize) -> io::Result<Vec<u8>> {
    let bytes = read_past(input, limit)?;
    check(&bytes, limit).map(|()| bytes)
}

/// Fails if there are more than `limit` bytes.
pub fn check(bytes: &[u8], limit: usize) -> io::Result<()> {
    if bytes.len() <= limit {
        return Ok(());
    }
    let limit = crate::error::size(limit as u64);
    Err(io::Error::new(
        io::ErrorKind::FileTooLarge,
        format!("the file is larger than the limit of {limit}; check that it is the right one"),
    ))
}
