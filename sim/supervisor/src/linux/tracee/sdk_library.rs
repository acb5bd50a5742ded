//! Builds the shared library that the Antithesis SDKs load. It needs no C library and no relocation.

use super::elf_image::{DYNAMIC_SIZE, Image, Segment, TEXT};
use crate::{
    layout::SDK_LIBRARY,
    linux::sys::{
        pages::PAGE,
        sdk_code::{CODE, FUNCTIONS, VARIABLES_DISTANCE, VARIABLES_SIZE},
    },
};
use elf::abi::{DF_1_NODELETE, DT_FLAGS_1, PF_R, PF_W, PF_X, PT_DYNAMIC, PT_GNU_STACK, PT_LOAD};

/// The offset of the dynamic section in the image.
const DYNAMIC: usize = 0x600;

/// Returns the library's ELF image, which fills one page.
pub(crate) fn image() -> Vec<u8> {
    let (mut image, page) = (Image::new(), PAGE as usize);
    // The page is mapped twice, because loaders may write to the dynamic section.
    image.put_headers(&[
        Segment::new(PT_LOAD, PF_R | PF_X, 0, page),
        Segment {
            address: page,
            memory_size: TEXT + (VARIABLES_DISTANCE + VARIABLES_SIZE) as usize - page,
            ..Segment::new(PT_LOAD, PF_R | PF_W, 0, page)
        },
        Segment {
            address: page + DYNAMIC,
            ..Segment::new(PT_DYNAMIC, PF_R | PF_W, DYNAMIC, DYNAMIC_SIZE)
        },
        Segment::new(PT_GNU_STACK, PF_R | PF_W, 0, 0),
    ]);
    image.bytes[TEXT..][..CODE.len()].copy_from_slice(&CODE);
    image.put_symbols(&FUNCTIONS.map(|(name, offset)| (name, TEXT + offset, 0)));
    // The supervisor writes to the slots, so they must never be unmapped.
    image.put_dynamic_section(
        DYNAMIC,
        SDK_LIBRARY,
        &[(DT_FLAGS_1, DF_1_NODELETE as usize)],
    );
    image.bytes
}
