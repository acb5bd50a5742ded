//! A file of synced records. Each is a line with a checksum and a JSON value.

use anyhow::Result;
use serde::{Serialize, de::DeserializeOwned};
use std::{
    fs::{self, File},
    io::{ErrorKind, Write},
};

const PATH: &str = "journal";
const NEXT_PATH: &str = "journal.next";

pub struct Journal(File);

impl Journal {
    /// Returns the records before the first torn one.
    pub fn read<T: DeserializeOwned>() -> Result<Vec<T>> {
        let bytes = match fs::read(PATH) {
            Err(error) if error.kind() == ErrorKind::NotFound => vec![],
            result => result?,
        };
        let lines = bytes.split(|byte| *byte == b'\n').map_while(|line| {
            let (sum, json) = line.split_at_checked(8)?;
            (sum == checksum(json).as_bytes()).then_some(json)
        });
        lines
            .map(|json| Ok(serde_json::from_slice(json)?))
            .collect()
    }

    /// Atomically replaces the file by one with this record.
    pub fn replace(record: &impl Serialize) -> Result<Self> {
        let mut journal = Self(File::create(NEXT_PATH)?);
        journal.append(record)?;
        fs::rename(NEXT_PATH, PATH)?;
        File::open(".")?.sync_all()?;
        Ok(journal)
    }

    pub fn append(&mut self, record: &impl Serialize) -> Result<()> {
        let json = serde_json::to_string(record)?;
        let line = format!("{}{json}\n", checksum(json.as_bytes()));
        self.0.write_all(line.as_bytes())?;
        Ok(self.0.sync_data()?)
    }
}

fn checksum(bytes: &[u8]) -> String {
    format!("{:08x}", crc32fast::hash(bytes))
}
