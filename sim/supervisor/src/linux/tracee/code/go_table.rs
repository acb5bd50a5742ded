//! Reads Go's `pclntab`, which has names, lines and frame sizes even in a stripped program.

use super::functions::CodeFile;
use memchr::memmem;
use std::{ffi::CStr, ops::Range};

// The offsets in a function's record, counted from the end of its address.
const NAME: usize = 0;
const FRAME_SIZES: usize = 12;
const FILES: usize = 16;
const LINES: usize = 20;
const TABLE_COUNT: usize = 24;
const FIRST_FILE: usize = 28;

/// The most calls that are followed through one function's inlined calls.
const INLINED_MAX: usize = 32;

/// Reads a little-endian number of `len` bytes.
pub(super) fn number(bytes: &[u8], at: usize, len: usize) -> Option<usize> {
    let digits = bytes.get(at..)?.get(..len)?.iter();
    Some(digits.rfold(0, |value, byte| value << 8 | usize::from(*byte)))
}

fn string(bytes: &[u8], at: usize) -> Option<String> {
    let text = CStr::from_bytes_until_nul(bytes.get(at..)?).ok()?;
    Some(text.to_string_lossy().into())
}

fn varint(bytes: &mut &[u8]) -> Option<u32> {
    let len = bytes.iter().take(5).position(|byte| *byte < 0x80)? + 1;
    let digits = bytes.split_off(..len)?.iter();
    Some(digits.rfold(0, |value, byte| value << 7 | u32::from(byte & 0x7f)))
}

/// The release of Go that introduced a format.
#[derive(Clone, Copy, PartialEq)]
enum Version {
    Go116,
    Go118,
    Go120,
}

pub(super) struct GoTable<'a> {
    version: Version,
    pub(super) len: usize,
    /// The address to which those of the functions are relative, and the size of each in bytes.
    base: u64,
    width: usize,
    names: &'a [u8],
    units: &'a [u8],
    files: &'a [u8],
    file_count: usize,
    values: &'a [u8],
    entries: &'a [u8],
}

/// A function's name, with a file and a line in it.
pub(super) type GoCall = (Option<String>, Option<String>, Option<u32>);

impl<'a> GoTable<'a> {
    /// Reads the header of the table at `address`.
    pub(super) fn at(file: &CodeFile<'a>, address: u64) -> Option<GoTable<'a>> {
        let table = file.bytes_from(address)?;
        let word = |index: usize| number(table, 8 + 8 * index, 8);
        let version = match table.first()? {
            0xfa => Version::Go116,
            0xf0 => Version::Go118,
            0xf1 => Version::Go120,
            _ => return None,
        };
        let (width, base, first) = match word(2)? {
            _ if version == Version::Go116 => (8, 0, 2),
            0 => (4, file.section(".text")?.0, 3),
            text => (4, text as u64, 3),
        };
        let part = |index: usize| table.get(word(first + index)?..);
        Some(GoTable {
            version,
            len: word(0)?,
            base,
            width,
            names: part(0)?,
            units: part(1)?,
            files: part(2)?,
            file_count: word(1)?,
            values: part(3)?,
            entries: part(4)?,
        })
    }

    fn entry(&self, index: usize) -> Option<usize> {
        number(self.entries, index * self.width, self.width)
    }

    fn record(&self, function: usize) -> Option<&'a [u8]> {
        self.entries
            .get(self.entry(2 * function + 1)?..)?
            .get(self.width..)
    }

    fn field(&self, function: usize, offset: usize) -> Option<usize> {
        number(self.record(function)?, offset, 4)
    }

    pub(super) fn addresses(&self, function: usize) -> Option<Range<u64>> {
        let start = |index: usize| self.base.checked_add(self.entry(2 * index)? as u64);
        Some(start(function)?..start(function + 1)?)
    }

    pub(super) fn name(&self, function: usize) -> Option<String> {
        string(self.names, self.field(function, NAME)?)
    }

    /// Reads the function's table that `field` points to, which has a value for each range of offsets.
    fn rows(&self, function: usize, field: usize) -> impl Iterator<Item = (Range<u64>, i32)> {
        let start = self.field(function, field).filter(|it| *it != 0);
        let mut bytes = start
            .and_then(|it| self.values.get(it..))
            .unwrap_or_default();
        let (mut value, mut end) = (-1i32, 0);
        std::iter::from_fn(move || {
            let (start, zigzag) = (end, varint(&mut bytes).filter(|it| *it != 0 || end == 0)?);
            value = value.wrapping_add((zigzag >> 1) as i32 ^ -((zigzag & 1) as i32));
            end += u64::from(varint(&mut bytes)?);
            Some((start..end, value))
        })
    }

    /// Looks up the instruction at `offset` in the function's table that `field` points to.
    fn value(&self, function: usize, field: usize, offset: u64) -> Option<usize> {
        let (_, value) = self.rows(function, field).find(|it| offset < it.0.end)?;
        value.try_into().ok()
    }

    /// Returns the paths of all source files that have code in the program.
    pub(super) fn file_names(&self) -> impl Iterator<Item = &'a [u8]> + use<'a> {
        self.files.split(|byte| *byte == 0).take(self.file_count)
    }

    /// Returns the files of the function's code, including inlined code.
    pub(super) fn files_of(&self, function: usize) -> impl Iterator<Item = String> {
        let indexes = self.rows(function, FILES).map(|(_, index)| index);
        indexes.filter_map(move |it| self.file_name(function, it.try_into().ok()?))
    }

    /// Returns the offsets at which the function's file or line changes.
    pub(super) fn line_starts(&self, function: usize) -> Vec<u64> {
        let rows = self.rows(function, FILES).chain(self.rows(function, LINES));
        rows.map(|(offsets, _)| offsets.start).collect()
    }

    /// Returns the bytes of stack that the function uses at `offset`, without its return address.
    pub(super) fn frame_size(&self, function: usize, offset: u64) -> Option<u64> {
        Some(self.value(function, FRAME_SIZES, offset)? as u64)
    }

    fn file(&self, function: usize, offset: u64) -> Option<String> {
        self.file_name(function, self.value(function, FILES, offset)?)
    }

    fn file_name(&self, function: usize, index: usize) -> Option<String> {
        let index = self.field(function, FIRST_FILE)? + index;
        string(self.files, number(self.units, 4 * index, 4)?)
    }

    /// Returns the address of the functions' further data. The runtime's `moduledata` has it, and
    /// starts with `address`, which is that of this table.
    pub(super) fn find_data(&self, file: &CodeFile<'_>, address: u64) -> Option<u64> {
        let index = match self.version {
            Version::Go116 => return None,
            Version::Go118 => 38,
            Version::Go120 => 40,
        };
        let (_, bytes) = file.section(".go.module").or(file.section(".noptrdata"))?;
        let start = memmem::find(bytes, &address.to_le_bytes())?;
        Some(number(bytes, start + 8 * index, 8)? as u64)
    }

    /// Returns the name of the function that is inlined at `offset`, and the offset of its call.
    fn inlined(&self, function: usize, offset: u64, data: &[u8]) -> Option<(String, u64)> {
        const INDEX_TABLE: usize = 2;
        const TREE: usize = 3;
        let (tables, node_size, name) = match self.version {
            Version::Go116 => return None,
            Version::Go118 => (36, 20, 12),
            Version::Go120 => (40, 16, 4),
        };
        let count = self
            .field(function, TABLE_COUNT)
            .filter(|it| *it > INDEX_TABLE)?;
        let index = self.value(function, tables + 4 * INDEX_TABLE, offset)?;
        let node = self.field(function, tables + 4 * (count + TREE))? + index * node_size;
        let call = number(data, node + name + 4, 4)? as u64;
        Some((string(self.names, number(data, node + name, 4)?)?, call))
    }

    /// Returns the calls at `offset`, innermost first. `data` starts at [`GoTable::find_data`].
    pub(super) fn calls(&self, function: usize, mut offset: u64, data: &[u8]) -> Vec<GoCall> {
        let call = |name, offset| {
            let line = self.value(function, LINES, offset).map(|it| it as u32);
            (name, self.file(function, offset), line)
        };
        let mut calls = Vec::new();
        while calls.len() < INLINED_MAX
            && let Some((name, outer)) = self.inlined(function, offset, data)
        {
            calls.push(call(Some(name), offset));
            offset = outer;
        }
        calls.push(call(self.name(function), offset));
        calls
    }
}
