//! Reads, writes and compares histories in their JSON Lines form.

use crate::Error;
use squall_history::{Entry, History, read_jsonl, to_line, write_jsonl};
use squall_input::atomic;
use squall_run::Pack;
use std::{
    fs::File,
    io::{self, BufReader, BufWriter, Write},
    path::Path,
};

/// The number of matching entries that [`first_difference`] shows before the first difference.
const CONTEXT_ENTRIES: usize = 10;

/// Reads a history file, decoding its operations with `pack`.
pub fn read(path: &Path, pack: &dyn Pack) -> Result<History, Error> {
    let file = File::open(path).map_err(Error::io(path))?;
    read_jsonl(BufReader::new(file), pack.dialect()).map_err(|error| Error::History {
        path: path.to_path_buf(),
        error,
    })
}

/// Writes a history file, or atomically replaces one.
pub fn write(history: &[Entry], path: &Path) -> Result<(), Error> {
    atomic::write_with(path, |out| write_jsonl(history, out)).map_err(Error::io(path))
}

/// Like [`write`], but not atomically, for a file that is renamed or removed afterwards.
pub(crate) fn write_file(history: &[Entry], path: &Path) -> io::Result<()> {
    let mut file = BufWriter::new(File::create(path)?);
    write_jsonl(history, &mut file)?;
    file.flush()
}

/// Encodes a history so that a worker process can return it.
pub(crate) fn encode(history: &[Entry]) -> String {
    let mut lines = Vec::new();
    write_jsonl(history, &mut lines).expect("writing a history to memory must not fail");
    String::from_utf8(lines).expect("JSON is UTF-8")
}

/// Decodes a history that [`encode`] produced.
pub(crate) fn decode(lines: &str, pack: &dyn Pack) -> Result<History, Error> {
    read_jsonl(lines.as_bytes(), pack.dialect()).map_err(|error| {
        Error::harness(format!(
            "the history cannot be read back from its JSON form: {error}"
        ))
    })
}

/// Describes the first difference between two histories as a short diff, or returns `None` if
/// they are equal.
pub fn first_difference(a: &[Entry], b: &[Entry]) -> Option<String> {
    if a == b {
        return None;
    }
    let index = a.iter().zip(b).take_while(|(a, b)| a == b).count();
    let context: String = a[index.saturating_sub(CONTEXT_ENTRIES)..index]
        .iter()
        .map(|entry| format!("    {}\n", to_line(entry)))
        .collect();
    let line = |history: &[Entry]| {
        let entry = history.get(index);
        entry.map_or("(end of history)".to_string(), to_line)
    };
    Some(format!(
        "they first differ at entry {}:\n{context}  - {}\n  + {}",
        index + 1,
        line(a),
        line(b)
    ))
}
