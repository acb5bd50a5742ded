//! Durable files in the working directory.

use std::{
    fs::{self, File},
    io::{self, Write},
};

/// Reads a file, which is empty if it does not exist.
pub fn read(name: &str) -> io::Result<Vec<u8>> {
    match fs::read(name) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
        result => result,
    }
}

/// Replaces a file atomically and durably, and returns it for appending.
pub fn replace(name: &str, bytes: &[u8]) -> io::Result<File> {
    let temporary = format!("{name}.tmp");
    let mut file = File::create(&temporary)?;
    file.write_all(bytes)?;
    file.sync_all()?;
    fs::rename(temporary, name)?;
    File::open(".")?.sync_all()?;
    Ok(file)
}
