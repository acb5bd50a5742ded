//! Builds the vDSO that replaces the kernel's. It is a minimal shared library whose clock functions
//! read virtual time without a system call.

use crate::linux::sys::{
    pages::CODE_ADDRESS,
    vdso_code::{CODE, NAMES},
};

// The offset of each part in the image.
const PROGRAM_HEADERS: usize = 0x40;
const DYNAMIC: usize = 0x100;
const HASH: usize = 0x200;
const SYMBOLS: usize = 0x240;
const SYMBOL_VERSIONS: usize = 0x300;
const VERSIONS: usize = 0x320;
const STRINGS: usize = 0x380;
const TEXT: usize = 0x800;
const SIZE: usize = 0x1000;

/// The library's name and its symbols' version, each with its ELF hash.
const VERSION_NAMES: [(&str, usize); 2] =
    [("linux-vdso.so.1", 0x0dee_bfa1), ("LINUX_2.6", 0x03ae_75f6)];

struct Image {
    bytes: Vec<u8>,
    strings_len: usize,
}

impl Image {
    /// Writes consecutive fields at `offset`. Each is a size in bytes and a value.
    fn put(&mut self, mut offset: usize, fields: &[(usize, usize)]) {
        for &(size, value) in fields {
            self.bytes[offset..offset + size].copy_from_slice(&value.to_le_bytes()[..size]);
            offset += size;
        }
    }

    /// Adds a string to the string table, and returns its index.
    fn add_string(&mut self, text: &str) -> usize {
        let index = self.strings_len;
        self.bytes[STRINGS + index..][..text.len()].copy_from_slice(text.as_bytes());
        self.strings_len += text.len() + 1;
        index
    }

    fn put_headers(&mut self) {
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
        self.put(52, &[(2, 64), (2, 56), (2, 2), (2, 64)]);
        let (load, dynamic, read, read_execute) = (1, 2, 4, 5);
        let segments = [
            (load, read_execute, 0, SIZE, SIZE),
            (dynamic, read, DYNAMIC, HASH - DYNAMIC, 8),
        ];
        for (index, (kind, flags, start, size, align)) in segments.into_iter().enumerate() {
            let offset = PROGRAM_HEADERS + 56 * index;
            self.put(
                offset,
                &[(4, kind), (4, flags), (8, start), (8, start), (8, start)],
            );
            self.put(offset + 32, &[(8, size), (8, size), (8, align)]);
        }
    }

    /// Writes the functions, their symbols, and a hash table that chains all of them in one bucket.
    fn put_symbols(&mut self) {
        self.put(HASH, &[(4, 1), (4, NAMES.len() + 1), (4, 1)]);
        for (index, (name, code)) in (1..).zip(NAMES.into_iter().zip(CODE)) {
            let (name, address) = (self.add_string(name), TEXT + index * code.len());
            self.bytes[address..][..code.len()].copy_from_slice(&code);
            let (global_function, section) = (0x12, 1);
            let symbol = [
                (4, name),
                (2, global_function),
                (2, section),
                (8, address),
                (8, code.len()),
            ];
            self.put(SYMBOLS + 24 * index, &symbol);
            self.put(SYMBOL_VERSIONS + 2 * index, &[(2, 2)]);
            self.put(
                HASH + 12 + 4 * index,
                &[(4, (index + 1) % (NAMES.len() + 1))],
            );
        }
    }

    fn put_versions(&mut self) {
        for (index, (name, hash)) in VERSION_NAMES.into_iter().enumerate() {
            let (name, is_base) = (self.add_string(name), usize::from(index == 0));
            let (offset, next) = (VERSIONS + 28 * index, 28 * is_base);
            self.put(
                offset,
                &[(2, 1), (2, is_base), (2, index + 1), (2, 1), (4, hash)],
            );
            self.put(offset + 12, &[(4, 20), (4, next), (4, name)]);
        }
    }

    fn put_dynamic_section(&mut self) {
        let library_name = self.add_string(VERSION_NAMES[0].0);
        let entries = [
            (4, HASH),                          // DT_HASH
            (5, STRINGS),                       // DT_STRTAB
            (6, SYMBOLS),                       // DT_SYMTAB
            (10, self.strings_len),             // DT_STRSZ
            (11, 24),                           // DT_SYMENT
            (14, library_name),                 // DT_SONAME
            (0x6fff_fff0, SYMBOL_VERSIONS),     // DT_VERSYM
            (0x6fff_fffc, VERSIONS),            // DT_VERDEF
            (0x6fff_fffd, VERSION_NAMES.len()), // DT_VERDEFNUM
        ];
        for (index, (tag, value)) in entries.into_iter().enumerate() {
            self.put(DYNAMIC + 16 * index, &[(8, tag), (8, value)]);
        }
    }
}

/// Returns the address in every program of the instruction that follows a `syscall`.
pub(super) fn address_after_syscall() -> u64 {
    let syscall_and_return = |code: &[u8]| code == [0x0f, 0x05, 0xc3];
    let offset = image().windows(3).position(syscall_and_return);
    CODE_ADDRESS + offset.expect("the vDSO must contain a system call") as u64 + 2
}

/// Returns the vDSO's ELF image, which fills one page.
pub(super) fn image() -> Vec<u8> {
    let mut image = Image {
        bytes: vec![0; SIZE],
        strings_len: 1,
    };
    image.put_headers();
    image.put_symbols();
    image.put_versions();
    image.put_dynamic_section();
    image.bytes
}
