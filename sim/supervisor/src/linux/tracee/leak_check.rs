//! Turns off LeakSanitizer, which needs `ptrace` and so cannot work in a program that is traced.
//!
//! Other programs keep their environment, because its size affects their addresses.

use libc::{Elf64_Ehdr, Elf64_Shdr};
use std::{ffi::CString, fs::File, mem::offset_of, os::unix::fs::FileExt};

const VARIABLE: &[u8] = b"LSAN_OPTIONS=";

/// The most bytes that are read of one part of an executable.
const PART_MAX: u64 = 16 << 20;

/// Returns the environment with which to start `executable`.
pub(super) fn environment(executable: &File, env: &[CString]) -> Vec<CString> {
    let value = |name: &[u8]| env.iter().find_map(|it| it.to_bytes().strip_prefix(name));
    let has_check = value(b"LD_PRELOAD=").is_some_and(names_sanitizer)
        || dynamic_strings(executable).is_some_and(|strings| names_sanitizer(&strings));
    let mut changed = env.to_vec();
    if has_check {
        let options = [
            VARIABLE,
            value(VARIABLE).unwrap_or_default(),
            b":detect_leaks=0",
        ];
        changed.retain(|it| !it.to_bytes().starts_with(VARIABLE));
        changed.extend(CString::new(options.concat()));
    }
    changed
}

fn names_sanitizer(bytes: &[u8]) -> bool {
    let names = [
        "__asan_init",
        "__lsan_init",
        "libasan.",
        "liblsan.",
        "rt.asan",
    ];
    str::from_utf8(bytes).is_ok_and(|text| names.iter().any(|name| text.contains(name)))
}

/// Returns the names of an ELF file's libraries and dynamic symbols.
fn dynamic_strings(file: &File) -> Option<Vec<u8>> {
    const SHT_STRTAB: u64 = 3;
    let read = |offset: u64, len: u64| {
        let mut bytes = vec![0; len.min(PART_MAX) as usize];
        file.read_exact_at(&mut bytes, offset).ok().map(|()| bytes)
    };
    let field = |bytes: &[u8], offset: usize, len: usize| {
        let digits = bytes[offset..offset + len].iter();
        digits.rfold(0, |value, byte| value << 8 | u64::from(*byte))
    };
    let (header, size) = (
        read(0, size_of::<Elf64_Ehdr>() as u64)?,
        size_of::<Elf64_Shdr>(),
    );
    let count = field(&header, offset_of!(Elf64_Ehdr, e_shnum), 2);
    let sections = read(
        field(&header, offset_of!(Elf64_Ehdr, e_shoff), 8),
        count * size as u64,
    )?;
    // No other string table is loaded into memory.
    let table = sections.chunks_exact(size).find(|section| {
        field(section, offset_of!(Elf64_Shdr, sh_type), 4) == SHT_STRTAB
            && field(section, offset_of!(Elf64_Shdr, sh_addr), 8) != 0
    })?;
    read(
        field(table, offset_of!(Elf64_Shdr, sh_offset), 8),
        field(table, offset_of!(Elf64_Shdr, sh_size), 8),
    )
}
