//! The allocator of our binaries: `use squall_allocator as _;`.
//!
//! It is mimalloc: with glibc's, a run takes more instructions (`squall bench world`). The crate that names an allocator has the code around each
//! call of it. Here that code is optimised; in a binary's own crate it need not be.

use libmimalloc_sys::{
    MI_SMALL_SIZE_MAX, mi_free, mi_malloc, mi_malloc_aligned, mi_malloc_small, mi_realloc_aligned,
    mi_zalloc_aligned,
};
use std::alloc::{GlobalAlloc, Layout};

/// Unlike the crate `mimalloc`, it asks for no alignment of a block that has it anyway: to ask doubles what an allocation costs.
struct Mimalloc;

/// As with C's `malloc`, a block that is at least so long is aligned so.
const NATURAL: usize = 16;

#[global_allocator]
static ALLOCATOR: Mimalloc = Mimalloc;

#[allow(
    unsafe_code,
    reason = "each call is passed on as it is, and a block of mimalloc has its natural alignment"
)]
unsafe impl GlobalAlloc for Mimalloc {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        let (size, align) = (layout.size(), layout.align());
        let block = match align <= NATURAL && align <= size {
            true if size <= MI_SMALL_SIZE_MAX => unsafe { mi_malloc_small(size) },
            true => unsafe { mi_malloc(size) },
            false => unsafe { mi_malloc_aligned(size, align) },
        };
        block.cast()
    }

    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        unsafe { mi_zalloc_aligned(layout.size(), layout.align()) }.cast()
    }

    unsafe fn realloc(&self, block: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        unsafe { mi_realloc_aligned(block.cast(), size, layout.align()) }.cast()
    }

    unsafe fn dealloc(&self, block: *mut u8, _: Layout) {
        unsafe { mi_free(block.cast()) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[allow(
        unsafe_code,
        reason = "no layout is empty, and each block is freed once"
    )]
    fn every_block_is_aligned() {
        for (size, align) in (1..1100)
            .chain((1100..300_000).step_by(4099))
            .flat_map(|size| (0..13).map(move |bits| (size, 1 << bits)))
        {
            let layout = Layout::from_size_align(size, align).unwrap();
            for block in [(); 8].map(|()| unsafe { ALLOCATOR.alloc(layout) }) {
                assert!(
                    !block.is_null() && block.addr().is_multiple_of(align),
                    "{layout:?} at {block:?}"
                );
                unsafe { ALLOCATOR.dealloc(block, layout) };
            }
        }
    }
}
