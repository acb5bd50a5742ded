//! Remembers what was found in each version of a file.

use crate::linux::sys::file_view::map_code_file;
use once_cell::race::OnceBox;
use std::{fs::File, io, os::unix::fs::MetadataExt};

/// A list that only grows. It has no lock, which a fork could copy while another thread holds it.
pub(crate) struct FileCache<T>(OnceBox<Entry<T>>);

struct Entry<T> {
    /// The file's device, inode, size and time of change.
    version: (u64, u64, u64, i64, i64),
    value: T,
    next: FileCache<T>,
}

impl<T: Clone> FileCache<T> {
    pub(crate) const fn new() -> FileCache<T> {
        FileCache(OnceBox::new())
    }

    /// Returns the result of `scan` for the contents of `file`.
    pub(crate) fn get(&self, file: &File, scan: fn(&[u8]) -> T) -> io::Result<T> {
        let scan = || map_code_file(file).map(|bytes| scan(&bytes));
        let it = file.metadata()?;
        if it.nlink() == 0 {
            // Temporary copies would make the list grow with every run.
            return scan();
        }
        let version = (it.dev(), it.ino(), it.len(), it.ctime(), it.ctime_nsec());
        let mut link = self;
        loop {
            let next = FileCache::new();
            let entry = link.0.get_or_try_init(|| {
                scan().map(|value| {
                    Box::new(Entry {
                        version,
                        value,
                        next,
                    })
                })
            })?;
            if entry.version == version {
                return Ok(entry.value.clone());
            }
            link = &entry.next;
        }
    }
}
