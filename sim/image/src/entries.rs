//! Reads the entries of a tar stream.
//!
//! The `tar` crate decodes single headers. Its iterator is not used, because it reads extended
//! headers without a limit, requires final padding, and does not support sparse files in pax format.

use crate::{index::Node, limits};
use std::{
    fs::File,
    io::{self, BufRead, BufReader, Read, Seek},
    os::unix::fs::FileExt,
    str::FromStr,
};
use tar::{EntryType, GnuExtSparseHeader, GnuSparseHeader, Header};

const BLOCK: u64 = 512;
const SECOND: i64 = 1_000_000_000;

#[derive(Default)]
pub(crate) struct Entry {
    pub(crate) path: Vec<u8>,
    /// The target of a link of either kind.
    pub(crate) target: Vec<u8>,
    pub(crate) is_hard_link: bool,
    pub(crate) node: Node,
    /// The offset and the length of each stored part of the file, alternately.
    parts: Vec<u64>,
}

pub(crate) struct Entries<R> {
    pub(crate) stream: BufReader<R>,
    /// The number of unread bytes in the current entry, and of those that pad it.
    unread: u64,
    padding: u64,
    /// The number of bytes in the current entry's headers.
    header_len: u64,
}

type Records = Vec<(String, Vec<u8>)>;

fn malformed() -> io::Error {
    io::Error::other(
        "a tar header is malformed, so this is damaged or not an archive. Save the image again",
    )
}

fn truncated() -> io::Error {
    io::Error::other("the data is truncated. Save the image again")
}

fn decimal<T: FromStr>(text: &[u8]) -> io::Result<T> {
    String::from_utf8_lossy(text)
        .parse()
        .map_err(|_| malformed())
}

/// Converts seconds with an optional fraction to nanoseconds.
fn time(text: &[u8]) -> io::Result<i64> {
    let text = String::from_utf8_lossy(text);
    let (whole, fraction) = text.split_once('.').unwrap_or((&text, ""));
    let nanos: i128 = decimal(format!("{whole}{fraction:0<9.9}").as_bytes())?;
    Ok(nanos.clamp(i64::MIN.into(), i64::MAX.into()) as i64)
}

/// Returns the decoded value of a header's field. Some writers leave a field blank for 0.
fn field<T: Default>(raw: &[u8], decoded: io::Result<T>) -> io::Result<T> {
    let is_blank = || raw.iter().all(|it| matches!(it, 0 | b' '));
    decoded.or_else(|_| is_blank().then(T::default).ok_or_else(malformed))
}

/// Removes a record of the form `LENGTH KEY=VALUE\n` from the start of `text`.
fn take_record(text: &mut &[u8]) -> Option<(String, Vec<u8>)> {
    let space = text.iter().position(|it| *it == b' ')?;
    let len: usize = decimal(&text[..space]).ok()?;
    let record = text
        .split_off(..len)?
        .get(space + 1..)?
        .strip_suffix(b"\n")?;
    let (key, value) = record.split_at(record.iter().position(|it| *it == b'=')?);
    Some((String::from_utf8_lossy(key).into(), value[1..].into()))
}

impl Entry {
    fn of(header: &Header) -> io::Result<Entry> {
        let (raw, path) = (header.as_old(), header.path_bytes().into_owned());
        let kind = match header.entry_type() {
            EntryType::Regular if raw.linkflag == [0] && path.ends_with(b"/") => Node::DIRECTORY,
            EntryType::Regular | EntryType::Continuous | EntryType::GNUSparse => Node::FILE,
            EntryType::Directory => Node::DIRECTORY,
            EntryType::Symlink | EntryType::Link => Node::LINK | 0o777,
            EntryType::Fifo => Node::PIPE,
            EntryType::Char => Node::CHARACTER_DEVICE,
            EntryType::Block => Node::BLOCK_DEVICE,
            _ => return Err(malformed()),
        };
        let id = |raw, decoded: io::Result<u64>| {
            u32::try_from(field(raw, decoded)?).map_err(|_| malformed())
        };
        Ok(Entry {
            path,
            target: header.link_name_bytes().unwrap_or_default().into_owned(),
            is_hard_link: header.entry_type().is_hard_link(),
            node: Node {
                mode: kind | (field(&raw.mode, header.mode())? & 0o7777),
                user: id(&raw.uid, header.uid())?,
                group: id(&raw.gid, header.gid())?,
                len: field(&raw.size, header.entry_size())?,
                modified: field(&raw.mtime, header.mtime())?
                    .cast_signed()
                    .saturating_mul(SECOND),
                ..Node::default()
            },
            parts: Vec::new(),
        })
    }

    fn extend(&mut self, records: &Records) -> io::Result<()> {
        for (key, value) in records.iter().filter(|it| !it.1.is_empty()) {
            match key.as_str() {
                "path" => self.path.clone_from(value),
                "linkpath" => self.target.clone_from(value),
                "uid" => self.node.user = decimal(value)?,
                "gid" => self.node.group = decimal(value)?,
                "size" => self.node.len = decimal(value)?,
                "mtime" => self.node.modified = time(value)?,
                _ => {}
            }
        }
        Ok(())
    }

    fn add_parts(&mut self, parts: &[GnuSparseHeader]) -> io::Result<()> {
        for part in parts.iter().filter(|it| !it.is_empty()) {
            self.parts.extend([part.offset()?, part.length()?]);
        }
        Ok(())
    }

    /// Returns the size of the parts, if they are in order and within the file.
    fn stored_len(&self) -> Option<u64> {
        let (mut end, mut sum) = (0, 0);
        for [offset, len] in self.parts.as_chunks().0 {
            end = offset
                .checked_add(*len)
                .filter(|it| *offset >= end && *it <= self.node.len)?;
            sum += len;
        }
        Some(sum)
    }
}

impl<R: Read> Entries<R> {
    pub(crate) fn new(stream: BufReader<R>) -> Entries<R> {
        Entries {
            stream,
            unread: 0,
            padding: 0,
            header_len: 0,
        }
    }

    pub(crate) fn next_entry(&mut self) -> io::Result<Option<Entry>> {
        let mut records = Records::new();
        self.header_len = 0;
        while let Some(header) = self.next_header()? {
            let kind = header.entry_type();
            if !matches!(kind.as_byte(), b'x' | b'g' | b'L' | b'K') {
                return self.complete(&header, &records).map(Some);
            }
            self.start_data(header.entry_size()?);
            let text = self.read_header_data(self.unread)?;
            let name = || {
                text.split(|it| *it == 0)
                    .next()
                    .unwrap_or_default()
                    .to_vec()
            };
            match kind {
                EntryType::GNULongName => records.push(("path".into(), name())),
                EntryType::GNULongLink => records.push(("linkpath".into(), name())),
                EntryType::XHeader => {
                    let mut rest = &text[..];
                    while !rest.is_empty() {
                        records.push(take_record(&mut rest).ok_or_else(malformed)?);
                    }
                }
                // Container engines ignore global headers too.
                _ => {}
            }
        }
        records.is_empty().then_some(None).ok_or_else(truncated)
    }

    /// Writes the contents of the entry that was read last. Holes remain holes.
    pub(crate) fn write_to(&mut self, entry: &Entry, file: &File) -> io::Result<()> {
        for &[mut offset, len] in entry.parts.as_chunks().0 {
            self.consume(len, |bytes| {
                file.write_all_at(bytes, offset)?;
                offset += bytes.len() as u64;
                Ok(())
            })?;
        }
        file.set_len(entry.node.len)
    }

    fn start_data(&mut self, len: u64) {
        (self.unread, self.padding) = (len, len.wrapping_neg() % BLOCK);
    }

    fn consume(
        &mut self,
        mut len: u64,
        mut receive: impl FnMut(&[u8]) -> io::Result<()>,
    ) -> io::Result<()> {
        self.unread = self.unread.checked_sub(len).ok_or_else(malformed)?;
        while len > 0 {
            let bytes = Some(self.stream.fill_buf()?)
                .filter(|it| !it.is_empty())
                .ok_or_else(truncated)?;
            let count = len.min(bytes.len() as u64) as usize;
            receive(&bytes[..count])?;
            self.stream.consume(count);
            len -= count as u64;
        }
        Ok(())
    }

    fn read_header_data(&mut self, len: u64) -> io::Result<Vec<u8>> {
        limits::HEADER.charge(&mut self.header_len, len)?;
        let mut text = Vec::new();
        self.consume(len, |bytes| io::Write::write_all(&mut text, bytes))?;
        Ok(text)
    }

    fn read_block(&mut self, block: &mut [u8; BLOCK as usize]) -> io::Result<()> {
        limits::HEADER.charge(&mut self.header_len, BLOCK)?;
        self.stream
            .read_exact(block)
            .map_err(|error| match error.kind() {
                io::ErrorKind::UnexpectedEof => malformed(),
                _ => error,
            })
    }

    fn next_header(&mut self) -> io::Result<Option<Header>> {
        self.consume(self.unread, |_| Ok(()))?;
        io::copy(
            &mut self.stream.by_ref().take(self.padding),
            &mut io::sink(),
        )?;
        if self.stream.fill_buf()?.is_empty() {
            return Ok(None);
        }
        let mut header = Header::new_old();
        self.read_block(header.as_mut_bytes())?;
        if *header.as_bytes() == [0; BLOCK as usize] {
            return Ok(None);
        }
        let stored = header.cksum().ok();
        header.set_cksum();
        (header.cksum().ok() == stored)
            .then_some(Some(header))
            .ok_or_else(malformed)
    }

    fn complete(&mut self, header: &Header, records: &Records) -> io::Result<Entry> {
        let mut entry = Entry::of(header)?;
        entry.extend(records)?;
        if !entry.node.is_file() {
            entry.node.len = 0;
        }
        limits::BYTES.check(entry.node.len)?;
        self.start_data(entry.node.len);
        if header.entry_type().is_gnu_sparse() {
            self.read_gnu_parts(header, &mut entry)?;
        } else if entry.node.is_file() && records.iter().any(|it| it.0.starts_with("GNU.sparse.")) {
            self.read_pax_parts(records, &mut entry)?;
        } else {
            entry.parts = vec![0, entry.node.len];
        }
        limits::PATH.check(entry.path.len().max(entry.target.len()) as u64)?;
        let has_zero = entry.path.contains(&0) || entry.target.contains(&0);
        (entry.stored_len() == Some(self.unread) && !has_zero)
            .then_some(entry)
            .ok_or_else(malformed)
    }

    fn read_gnu_parts(&mut self, header: &Header, entry: &mut Entry) -> io::Result<()> {
        let header = header.as_gnu().ok_or_else(malformed)?;
        entry.node.len = header.real_size()?;
        entry.add_parts(&header.sparse)?;
        let mut has_more = header.is_extended();
        while has_more {
            let mut block = GnuExtSparseHeader::new();
            self.read_block(block.as_mut_bytes())?;
            entry.add_parts(block.sparse())?;
            has_more = block.is_extended();
        }
        Ok(())
    }

    fn read_pax_parts(&mut self, records: &Records, entry: &mut Entry) -> io::Result<()> {
        for (key, value) in records {
            match key.strip_prefix("GNU.sparse.") {
                Some("name") => entry.path.clone_from(value),
                Some("size" | "realsize") => entry.node.len = decimal(value)?,
                Some("map" | "offset" | "numbytes") => {
                    for number in value.split(|it| *it == b',') {
                        entry.parts.push(decimal(number)?);
                    }
                }
                Some("major") if value == b"1" => {
                    let before = self.unread;
                    for _ in 0..self.read_number()? {
                        entry
                            .parts
                            .extend([self.read_number()?, self.read_number()?]);
                    }
                    self.read_header_data((before - self.unread).wrapping_neg() % BLOCK)?;
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Reads a line of the list of parts with which a sparse file's data starts.
    fn read_number(&mut self) -> io::Result<u64> {
        let mut line = Vec::new();
        while !line.ends_with(b"\n") {
            line.extend(self.read_header_data(1)?);
        }
        decimal(line.trim_ascii_end())
    }
}

impl Entries<&File> {
    /// Passes over the current entry's data without reading it. Returns its offset and its length.
    pub(crate) fn skip_data(&mut self) -> io::Result<(u64, u64)> {
        let (start, len) = (
            self.stream.stream_position()?,
            std::mem::take(&mut self.unread),
        );
        self.stream.seek_relative(len.cast_signed())?;
        (start + len <= self.stream.get_ref().metadata()?.len())
            .then_some((start, len))
            .ok_or_else(truncated)
    }
}
