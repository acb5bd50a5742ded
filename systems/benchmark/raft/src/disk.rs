//! Files of checksummed lines. Any disk error ends the process.

use crate::bug::Bug;
use std::{
    fs::{self, File},
    io::{self, Write},
    process,
};

pub fn fatal(message: &str) -> ! {
    eprintln!("fatal: {message}");
    process::exit(1)
}

pub fn must<T>(result: io::Result<T>) -> T {
    result.unwrap_or_else(|error| fatal(&error.to_string()))
}

/// Computes the FNV-1a hash.
fn checksum(text: &str) -> u32 {
    text.bytes().fold(0x811c_9dc5, |hash, byte| {
        (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193)
    })
}

pub fn frame(record: &str) -> String {
    format!("{:08x} {record}\n", checksum(record))
}

fn unframe(line: &str) -> Option<String> {
    let (sum, record) = line.strip_suffix('\n')?.split_once(' ')?;
    (u32::from_str_radix(sum, 16) == Ok(checksum(record))).then(|| record.to_string())
}

/// Returns the records before the first torn one. A file that exists must have at least one.
pub fn read(name: &str) -> Vec<String> {
    let bytes = match fs::read(name) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Vec::new(),
        result => must(result),
    };
    let text = String::from_utf8_lossy(&bytes);
    let records: Vec<_> = text.split_inclusive('\n').map_while(unframe).collect();
    Bug::SnapshotNotSynced.reached_if(name == "snapshot");
    if records.is_empty() || Bug::TornTailIsFatal.on() && records.len() < text.lines().count() {
        Bug::SnapshotNotSynced.triggered_if(name == "snapshot");
        Bug::VoteRewrittenInPlace.triggered_if(name == "vote");
        Bug::TornTailIsFatal.triggered_if(!records.is_empty());
        fatal(&format!("{name} is corrupt"));
    }
    records
}

/// Replaces a file atomically and durably, and returns it for appending.
pub fn replace(name: &str, contents: &str) -> File {
    let in_place = Bug::VoteRewrittenInPlace.on() && name == "vote";
    let path = if in_place {
        name
    } else {
        &format!("{name}.tmp")
    };
    let mut file = must(File::create(path));
    must(file.write_all(contents.as_bytes()));
    if !(Bug::SnapshotNotSynced.on() && name == "snapshot") {
        must(file.sync_all());
    }
    if !in_place {
        must(fs::rename(path, name));
    }
    must(must(File::open(".")).sync_all());
    file
}
