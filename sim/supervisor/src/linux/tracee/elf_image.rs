//! Builds a minimal shared library that fills one page.

use elf::abi::{DT_HASH, DT_SONAME, DT_STRSZ, DT_STRTAB, DT_SYMENT, DT_SYMTAB, PT_LOAD};

// The offset of each part in the image.
const PROGRAM_HEADERS: usize = 0x40;
const HASH: usize = 0x200;
const SYMBOLS: usize = 0x240;
const STRINGS: usize = 0x380;
pub(super) const TEXT: usize = 0x800;
pub(super) const SIZE: usize = 0x1000;

/// The bytes that are reserved for the dynamic section.
pub(super) const DYNAMIC_SIZE: usize = 0x100;

pub(super) struct Segment {
    pub(super) kind: u32,
    pub(super) flags: u32,
    pub(super) offset: usize,
    pub(super) size: usize,
    pub(super) address: usize,
    pub(super) memory_size: usize,
}

impl Segment {
    /// Returns a segment that is the same in memory as in the file.
    pub(super) fn new(kind: u32, flags: u32, offset: usize, size: usize) -> Segment {
        Segment {
            kind,
            flags,
            offset,
            size,
            address: offset,
            memory_size: size,
        }
    }
}

pub(super) struct Image {
    pub(super) bytes: Vec<u8>,
    strings_len: usize,
}

impl Image {
    pub(super) fn new() -> Image {
        Image {
            bytes: vec![0; SIZE],
            strings_len: 1,
        }
    }

    /// Writes consecutive fields at `offset`. Each is a size in bytes and a value.
    pub(super) fn put(&mut self, mut offset: usize, fields: &[(usize, usize)]) {
        for &(size, value) in fields {
            self.bytes[offset..offset + size].copy_from_slice(&value.to_le_bytes()[..size]);
            offset += size;
        }
    }

    /// Adds a string to the string table, and returns its index.
    pub(super) fn add_string(&mut self, text: &str) -> usize {
        let index = self.strings_len;
        self.bytes[STRINGS + index..][..text.len()].copy_from_slice(text.as_bytes());
        self.strings_len += text.len() + 1;
        index
    }

    pub(super) fn put_headers(&mut self, segments: &[Segment]) {
        self.bytes[..7].copy_from_slice(b"\x7fELF\x02\x01\x01");
        let (shared_object, x86_64) = (3, 62);
        self.put(
            16,
            &[
                (2, shared_object),
                (2, x86_64),
                (4, 1),
                (8, 0),
                (8, PROGRAM_HEADERS),
            ],
        );
        self.put(52, &[(2, 64), (2, 56), (2, segments.len()), (2, 64)]);
        for (index, it) in segments.iter().enumerate() {
            let offset = PROGRAM_HEADERS + 56 * index;
            let align = if it.kind == PT_LOAD { SIZE } else { 8 };
            let words = [
                it.offset,
                it.address,
                it.address,
                it.size,
                it.memory_size,
                align,
            ];
            self.put(offset, &[(4, it.kind as usize), (4, it.flags as usize)]);
            self.put(offset + 8, &words.map(|word| (8, word)));
        }
    }

    /// Writes the name, address and size of each function, and a hash table with one bucket.
    pub(super) fn put_symbols(&mut self, functions: &[(&str, usize, usize)]) {
        let (count, global_function, section) = (functions.len() + 1, 0x12, 1);
        self.put(HASH, &[(4, 1), (4, count), (4, 1)]);
        for (index, &(name, address, size)) in (1..).zip(functions) {
            let name = self.add_string(name);
            let symbol = [
                (4, name),
                (2, global_function),
                (2, section),
                (8, address),
                (8, size),
            ];
            self.put(SYMBOLS + 24 * index, &symbol);
            self.put(HASH + 12 + 4 * index, &[(4, (index + 1) % count)]);
        }
    }

    /// Writes the dynamic section of the library `name`, with `more` entries. No string may follow.
    pub(super) fn put_dynamic_section(&mut self, offset: usize, name: &str, more: &[(i64, usize)]) {
        let name = self.add_string(name);
        let entries = [
            (DT_HASH, HASH),
            (DT_STRTAB, STRINGS),
            (DT_SYMTAB, SYMBOLS),
            (DT_STRSZ, self.strings_len),
            (DT_SYMENT, 24),
            (DT_SONAME, name),
        ];
        for (index, &(tag, value)) in entries.iter().chain(more).enumerate() {
            self.put(offset + 16 * index, &[(8, tag as usize), (8, value)]);
        }
    }
}
