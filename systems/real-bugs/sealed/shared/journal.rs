//! A file of records. Each is a line with a checksum and a JSON value. The process exits after a disk error.

use serde::{Serialize, de::DeserializeOwned};
use std::fs::{self, File};
use std::io::{ErrorKind, Result, Write};

const PATH: &str = "journal";
const NEXT_PATH: &str = "journal.next";

pub struct Journal {
    file: File,
}

impl Journal {
    /// Returns the records before the first torn one. They may not be durable, so the caller must `replace` them.
    pub fn read<T: DeserializeOwned>() -> Vec<T> {
        let bytes = match fs::read(PATH) {
            Err(error) if error.kind() == ErrorKind::NotFound => vec![],
            result => or_exit(result),
        };
        let lines = bytes.split(|byte| *byte == b'\n').map_while(|line| {
            let (sum, json) = line.split_at_checked(8)?;
            (sum == checksum(json).as_bytes()).then_some(json)
        });
        lines
            .map(|json| serde_json::from_slice(json).unwrap())
            .collect()
    }

    /// Atomically and durably replaces the file by one with this record.
    pub fn replace(record: &impl Serialize) -> Self {
        let file = or_exit(File::create(NEXT_PATH));
        let mut journal = Self { file };
        journal.append(record);
        journal.sync();
        or_exit(fs::rename(NEXT_PATH, PATH));
        or_exit(File::open(".").and_then(|directory| directory.sync_all()));
        journal
    }

    pub fn append(&mut self, record: &impl Serialize) {
        let json = serde_json::to_string(record).unwrap();
        let line = format!("{}{json}\n", checksum(json.as_bytes()));
        or_exit(self.file.write_all(line.as_bytes()));
    }

    pub fn sync(&mut self) {
        or_exit(self.file.sync_data());
    }
}

fn checksum(bytes: &[u8]) -> String {
    format!("{:08x}", crc32fast::hash(bytes))
}

fn or_exit<T>(result: Result<T>) -> T {
    result.unwrap_or_else(|error| {
        log!("fatal: cannot use the journal: {error}");
        std::process::exit(1)
    })
}
