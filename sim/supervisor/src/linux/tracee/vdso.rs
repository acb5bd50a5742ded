//! Builds the vDSO that replaces the kernel's. It is a minimal shared library whose clock functions
//! read virtual time without a system call.

use super::elf_image::{DYNAMIC_SIZE, Image, SIZE, Segment, TEXT};
use crate::linux::sys::{
    pages::CODE_ADDRESS,
    vdso_code::{CODE, NAMES},
};
use elf::abi::{DT_VERDEF, DT_VERDEFNUM, DT_VERSYM, PF_R, PF_X, PT_DYNAMIC, PT_LOAD};

// The offsets of further parts in the image.
const DYNAMIC: usize = 0x100;
const SYMBOL_VERSIONS: usize = 0x300;
const VERSIONS: usize = 0x320;

/// The library's name and its symbols' version, each with its ELF hash.
const VERSION_NAMES: [(&str, usize); 2] =
    [("linux-vdso.so.1", 0x0dee_bfa1), ("LINUX_2.6", 0x03ae_75f6)];

fn put_functions(image: &mut Image) {
    let mut symbols = Vec::new();
    for (index, (name, code)) in (1..).zip(NAMES.into_iter().zip(CODE)) {
        let address = TEXT + index * code.len();
        image.bytes[address..][..code.len()].copy_from_slice(&code);
        image.put(SYMBOL_VERSIONS + 2 * index, &[(2, 2)]);
        symbols.push((name, address, code.len()));
    }
    image.put_symbols(&symbols);
}

fn put_versions(image: &mut Image) {
    for (index, (name, hash)) in VERSION_NAMES.into_iter().enumerate() {
        let (name, is_base) = (image.add_string(name), usize::from(index == 0));
        let (offset, next) = (VERSIONS + 28 * index, 28 * is_base);
        image.put(
            offset,
            &[(2, 1), (2, is_base), (2, index + 1), (2, 1), (4, hash)],
        );
        image.put(offset + 12, &[(4, 20), (4, next), (4, name)]);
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
    let mut image = Image::new();
    image.put_headers(&[
        Segment::new(PT_LOAD, PF_R | PF_X, 0, SIZE),
        Segment::new(PT_DYNAMIC, PF_R, DYNAMIC, DYNAMIC_SIZE),
    ]);
    put_functions(&mut image);
    put_versions(&mut image);
    let versions = [
        (DT_VERSYM, SYMBOL_VERSIONS),
        (DT_VERDEF, VERSIONS),
        (DT_VERDEFNUM, VERSION_NAMES.len()),
    ];
    image.put_dynamic_section(DYNAMIC, VERSION_NAMES[0].0, &versions);
    image.bytes
}
