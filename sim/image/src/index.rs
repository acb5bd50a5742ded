//! The stored list of an image's files, which is mapped and never parsed as a whole.
//!
//! It consists of the number of records, the length of the text, the records and the text. The first
//! record is the root. The records of a directory's entries are adjacent, and sorted by name.

use memmap2::Mmap;
use std::{cmp::Ordering, fs::File, io, ops::Range};

const HEADER_LEN: usize = 8;
const WORDS: usize = 13;

/// The attributes of a file of any kind.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Node {
    /// A positive number that only hard links to the same file share.
    pub inode: u64,
    /// The kind and the permissions, as in `st_mode`.
    pub mode: u32,
    /// The owner's id.
    pub user: u32,
    /// The group's id.
    pub group: u32,
    /// The number of hard links.
    pub links: u32,
    /// The size in bytes.
    pub len: u64,
    /// The time of the last modification, in nanoseconds since 1970.
    pub modified: i64,
}

impl Node {
    const KIND: u32 = 0o170_000;
    pub(crate) const PIPE: u32 = 0o010_000;
    pub(crate) const CHARACTER_DEVICE: u32 = 0o020_000;
    pub(crate) const DIRECTORY: u32 = 0o040_000;
    pub(crate) const BLOCK_DEVICE: u32 = 0o060_000;
    pub(crate) const FILE: u32 = 0o100_000;
    pub(crate) const LINK: u32 = 0o120_000;

    /// Returns whether this is a regular file.
    pub fn is_file(&self) -> bool {
        self.mode & Node::KIND == Node::FILE
    }

    /// Returns whether this is a directory.
    pub fn is_dir(&self) -> bool {
        self.mode & Node::KIND == Node::DIRECTORY
    }

    /// Returns whether this is a symbolic link.
    pub fn is_symlink(&self) -> bool {
        self.mode & Node::KIND == Node::LINK
    }
}

/// One name of a file.
#[derive(Default)]
pub(crate) struct Record {
    /// The place of the name in the text.
    pub(crate) name: Range<u32>,
    /// The records of a directory's entries, or the place in the text of a link's target. For a
    /// regular file that is stored under another of its paths, it is the place of that path.
    pub(crate) detail: Range<u32>,
    pub(crate) node: Node,
}

impl Record {
    fn words(&self) -> [u32; WORDS] {
        let Record { name, detail, node } = self;
        [
            name.start,
            name.end,
            detail.start,
            detail.end,
            node.inode as u32,
            node.mode,
            node.user,
            node.group,
            node.links,
            node.len as u32,
            (node.len >> 32) as u32,
            node.modified as u32,
            (node.modified >> 32) as u32,
        ]
    }

    fn from_words(words: [u32; WORDS]) -> Record {
        let wide = |at: usize| u64::from(words[at]) | u64::from(words[at + 1]) << 32;
        Record {
            name: words[0]..words[1],
            detail: words[2]..words[3],
            node: Node {
                inode: words[4].into(),
                mode: words[5],
                user: words[6],
                group: words[7],
                links: words[8],
                len: wide(9),
                modified: wide(11).cast_signed(),
            },
        }
    }
}

/// An index that is being built.
#[derive(Default)]
pub(crate) struct Draft {
    pub(crate) records: Vec<Record>,
    text: String,
}

impl Draft {
    pub(crate) fn add_text(&mut self, text: &str) -> Range<u32> {
        let start = self.text.len() as u32;
        self.text.push_str(text);
        start..self.text.len() as u32
    }

    pub(crate) fn to_bytes(&self) -> Vec<u8> {
        let header = [self.records.len() as u32, self.text.len() as u32];
        let words = header
            .into_iter()
            .chain(self.records.iter().flat_map(Record::words));
        words
            .flat_map(u32::to_le_bytes)
            .chain(self.text.bytes())
            .collect()
    }
}

/// A stored index. It may come from an exported run, so every access is checked.
pub(crate) struct Index {
    bytes: Mmap,
    text_start: usize,
}

fn words<const N: usize>(bytes: &[u8]) -> Option<[u32; N]> {
    Some(bytes.as_chunks().0.first_chunk()?.map(u32::from_le_bytes))
}

impl Index {
    pub(crate) fn map(file: &File) -> io::Result<Index> {
        // SAFETY: an index is complete before it enters the cache, and is never changed there.
        #[allow(unsafe_code, reason = "all workers share one copy")]
        let bytes = unsafe { Mmap::map(file) }?;
        let [count, text_len] = words(&bytes).unwrap_or_default().map(|it| it as usize);
        let text_start = HEADER_LEN + count * WORDS * 4;
        if count > 0 && bytes.len() == text_start + text_len {
            Ok(Index { bytes, text_start })
        } else {
            Err(io::Error::other("the index has the wrong size"))
        }
    }

    pub(crate) fn record(&self, number: u32) -> Option<Record> {
        let start = HEADER_LEN + number as usize * WORDS * 4;
        words(self.bytes.get(start..self.text_start)?).map(Record::from_words)
    }

    pub(crate) fn text(&self, place: &Range<u32>) -> Option<&str> {
        str::from_utf8(self.bytes[self.text_start..].get(place.start as usize..place.end as usize)?)
            .ok()
    }

    pub(crate) fn find(&self, path: &str) -> Option<Record> {
        let mut names = path.split('/').filter(|it| !it.is_empty());
        names.try_fold(self.record(0)?, |dir, name| self.child(&dir, name))
    }

    fn child(&self, dir: &Record, name: &str) -> Option<Record> {
        let mut rest = dir.node.is_dir().then(|| dir.detail.clone())?;
        while !rest.is_empty() {
            let middle = rest.start.midpoint(rest.end);
            let record = self.record(middle)?;
            match self.text(&record.name)?.cmp(name) {
                Ordering::Less => rest.start = middle + 1,
                Ordering::Equal => return Some(record),
                Ordering::Greater => rest.end = middle,
            }
        }
        None
    }

    /// Returns the number of bytes in the stored files.
    pub(crate) fn stored_len(&self) -> u64 {
        let records = (0..u32::MAX).map_while(|it| self.record(it));
        records
            .filter(|it| it.detail.is_empty())
            .fold(0, |sum, it| sum.saturating_add(it.node.len))
    }
}
