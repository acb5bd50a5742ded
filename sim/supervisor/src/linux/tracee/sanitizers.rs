//! Adjusts the options of sanitizers. Their reports go to standard error, where Squall reads them.
//! LeakSanitizer is turned off, because it needs `ptrace` and so cannot work in a traced program.
//!
//! Other programs keep their environment, because its size affects their addresses.

use libc::{Elf64_Ehdr, Elf64_Shdr};
use std::{ffi::CString, fs::File, mem::offset_of, os::unix::fs::FileExt};

const VARIABLE: &[u8] = b"LSAN_OPTIONS=";

/// The variables that can send a sanitizer's reports to a file.
const OPTIONS: [&str; 6] = [
    "ASAN_OPTIONS",
    "GORACE",
    "LSAN_OPTIONS",
    "MSAN_OPTIONS",
    "TSAN_OPTIONS",
    "UBSAN_OPTIONS",
];

/// The most bytes that are read of one part of an executable.
const PART_MAX: u64 = 16 << 20;

/// Returns the environment with which to start `executable`.
pub(super) fn environment(executable: &File, env: &[CString]) -> Vec<CString> {
    let value = |name: &[u8]| env.iter().find_map(|it| it.to_bytes().strip_prefix(name));
    let is_preloaded = value(b"LD_PRELOAD=").is_some_and(names_sanitizer);
    let mut changed = env.to_vec();
    if is_preloaded || has_leak_sanitizer(executable) {
        let options = [
            VARIABLE,
            value(VARIABLE).unwrap_or_default(),
            b":detect_leaks=0",
        ];
        changed.retain(|it| !it.to_bytes().starts_with(VARIABLE));
        changed.extend(CString::new(options.concat()));
    }
    changed.into_iter().map(with_visible_reports).collect()
}

/// Returns whether `executable` was built with LeakSanitizer, which AddressSanitizer includes.
pub fn has_leak_sanitizer(executable: &File) -> bool {
    dynamic_strings(executable).is_some_and(|strings| names_sanitizer(&strings))
}

/// Overrides any `log_path` in a variable with a sanitizer's options. The last one applies.
fn with_visible_reports(variable: CString) -> CString {
    let Some((name, options)) = variable.to_str().ok().and_then(|text| text.split_once('=')) else {
        return variable;
    };
    let last_path = options.rsplit_once("log_path=").map(|(_, path)| path);
    if !OPTIONS.contains(&name) || last_path.is_none_or(|path| path == "stderr") {
        return variable;
    }
    CString::new(format!("{name}={options} log_path=stderr")).expect("a variable has no NUL")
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
