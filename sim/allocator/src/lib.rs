//! Makes mimalloc the global allocator of a binary that has `use squall_allocator as _;`.

#![expect(unsafe_code, reason = "an allocator cannot be implemented without it")]

use libmimalloc_sys as mi;
use std::alloc::{GlobalAlloc, Layout};

/// Unlike the `mimalloc` crate, this uses mimalloc's slower aligned functions only where they are
/// needed, which saves 1% of a run's instructions.
struct Allocator;

#[global_allocator]
static ALLOCATOR: Allocator = Allocator;

/// Returns whether `layout` needs more than the alignment of a word, which every block has.
fn is_overaligned(layout: Layout) -> bool {
    layout.align() > size_of::<usize>()
}

// SAFETY: each function returns null or a block with the requested size and alignment, and callers
// pass only such blocks back.
unsafe impl GlobalAlloc for Allocator {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        if is_overaligned(layout) {
            unsafe { mi::mi_malloc_aligned(layout.size(), layout.align()).cast() }
        } else {
            unsafe { mi::mi_malloc(layout.size()).cast() }
        }
    }

    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        unsafe { mi::mi_zalloc_aligned(layout.size(), layout.align()).cast() }
    }

    unsafe fn dealloc(&self, block: *mut u8, _layout: Layout) {
        unsafe { mi::mi_free(block.cast()) }
    }

    unsafe fn realloc(&self, block: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        unsafe { mi::mi_realloc_aligned(block.cast(), size, layout.align()).cast() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn blocks_of_every_size_have_the_requested_alignment() {
        for align in (0..8).map(|power| 1 << power) {
            for size in 1..200 {
                let layout = Layout::from_size_align(size, align).unwrap();
                // SAFETY: the size is not zero, and each block is freed once.
                for block in [(); 4].map(|()| unsafe { ALLOCATOR.alloc(layout) }) {
                    assert!(!block.is_null() && block.addr() % align == 0, "{layout:?}");
                    unsafe { ALLOCATOR.dealloc(block, layout) };
                }
            }
        }
    }
}
