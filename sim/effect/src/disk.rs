//! Disk degradation and damage to stored data.

use crate::{Probability, Span};
use std::fmt;

/// A kind of disk operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DiskAccess {
    /// A read.
    Read,
    /// A write to the page cache.
    Write,
    /// A sync, which makes written data durable.
    Sync,
}

impl DiskAccess {
    /// Every kind of disk operation, paired with the keyword that names it in a scenario file.
    pub const WORDS: &'static [(&'static str, DiskAccess)] = &[
        ("read", DiskAccess::Read),
        ("write", DiskAccess::Write),
        ("sync", DiskAccess::Sync),
    ];

    /// Returns the keyword that names this operation in a scenario file, such as `read`.
    pub fn name(self) -> &'static str {
        DiskAccess::WORDS
            .iter()
            .find(|(_, a)| *a == self)
            .expect("every variant must be in `WORDS`")
            .0
    }
}

/// The error that a failed disk operation returns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Errno {
    /// An input/output error.
    Eio,
    /// No space left on the device.
    Enospc,
    /// The file system has become read-only.
    Erofs,
}

impl Errno {
    /// Every error, paired with the keyword that names it in a scenario file.
    pub const WORDS: &'static [(&'static str, Errno)] = &[
        ("EIO", Errno::Eio),
        ("ENOSPC", Errno::Enospc),
        ("EROFS", Errno::Erofs),
    ];

    /// Returns the error's symbolic name, such as `EIO`.
    pub fn name(self) -> &'static str {
        Errno::WORDS
            .iter()
            .find(|(_, e)| *e == self)
            .expect("every variant must be in `WORDS`")
            .0
    }

    /// Returns the error's number on Linux.
    pub fn number(self) -> i32 {
        match self {
            Errno::Eio => 5,
            Errno::Enospc => 28,
            Errno::Erofs => 30,
        }
    }
}

/// A temporary degradation of a disk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DiskChange {
    /// Every sync takes this much longer.
    Slow(Span),
    /// The disk is full or nearly full. Space that is freed can be reused.
    Full {
        /// The number of bytes that can still be allocated.
        free_space: u64,
    },
    /// Disk operations fail at random. As on Linux, a failed sync marks the cached pages as clean
    /// although they were not written.
    Errors {
        /// The operations that can fail.
        on: Vec<DiskAccess>,
        /// The error that a failed operation returns.
        errno: Errno,
        /// The probability that an operation fails.
        rate: Probability,
    },
    /// Syncs sometimes write their data at the wrong offset, a few sectors from the correct one.
    Misdirect {
        /// The probability that a sync is misdirected.
        rate: Probability,
    },
    /// Like [`Errors`](Self::Errors), but the disk works again after the first failure.
    SingleError {
        /// The operations that can fail.
        on: Vec<DiskAccess>,
        /// The error that the failed operation returns.
        errno: Errno,
        /// The probability that an operation fails, until one has failed.
        rate: Probability,
    },
}

impl DiskChange {
    /// Makes each write error of this change affect two writes: the first stores only a prefix, and
    /// the second fails. The list of operations then has [`DiskAccess::Write`] twice.
    pub fn with_partial_writes(mut self) -> DiskChange {
        if let DiskChange::Errors { on, .. } | DiskChange::SingleError { on, .. } = &mut self
            && let Some(index) = on.iter().position(|access| *access == DiskAccess::Write)
        {
            on.insert(index, DiskAccess::Write);
        }
        self
    }

    /// Returns whether [a short write](Self::with_partial_writes) precedes each failed one.
    pub fn has_partial_writes(&self) -> bool {
        matches!(self, DiskChange::Errors { on, .. } | DiskChange::SingleError { on, .. }
            if on.windows(2).any(|pair| pair == [DiskAccess::Write; 2]))
    }
}

fn names(accesses: &[DiskAccess]) -> Vec<&'static str> {
    accesses
        .chunk_by(PartialEq::eq)
        .map(|same| same[0].name())
        .collect()
}

impl fmt::Display for DiskChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            DiskChange::Slow(by) => write!(f, "each sync takes {} longer", by.to_text()),
            DiskChange::Full { free_space } => match free_space {
                0 => f.write_str("the disk is full"),
                n if n.is_multiple_of(1 << 20) => write!(f, "the disk has {} MiB free", n >> 20),
                n if n.is_multiple_of(1 << 10) => write!(f, "the disk has {} KiB free", n >> 10),
                n => write!(f, "the disk has {n} B free"),
            },
            DiskChange::Errors { on, errno, rate } => {
                write!(
                    f,
                    "{} of {} calls fail with {}",
                    rate.to_text(),
                    names(on).join(", "),
                    errno.name()
                )
            }
            DiskChange::SingleError { on, errno, .. } => {
                write!(
                    f,
                    "one {} fails with {}",
                    names(on).join(" or "),
                    errno.name()
                )
            }
            DiskChange::Misdirect { rate } => {
                write!(f, "{} of syncs write at the wrong offset", rate.to_text())
            }
        }?;
        if self.has_partial_writes() {
            f.write_str(", after a short write")?;
        }
        Ok(())
    }
}

/// Permanent damage to a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Damage {
    /// Flips bits in one file.
    Flip {
        /// The path prefix of the files that may be damaged, or `None` for any file.
        files: Option<String>,
        /// The number of bits to flip.
        bits: u64,
    },
    /// Removes the end of one file.
    Cut {
        /// The path prefix of the files that may be truncated, or `None` for any file.
        files: Option<String>,
        /// The maximum number of bytes to remove.
        bytes: u64,
    },
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_disk_is_described_by_its_free_space() {
        for (free_space, text) in [
            (0, "the disk is full"),
            (100, "the disk has 100 B free"),
            (8 << 10, "the disk has 8 KiB free"),
            (3 << 20, "the disk has 3 MiB free"),
        ] {
            assert_eq!(DiskChange::Full { free_space }.to_string(), text);
        }
    }
}
