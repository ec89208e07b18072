//! The global allocator of every program that uses this crate. It is a crate of its own so that
//! debug builds can optimise it.

use libmimalloc_sys::{
    mi_collect, mi_free, mi_malloc, mi_malloc_aligned, mi_realloc, mi_realloc_aligned, mi_zalloc,
    mi_zalloc_aligned,
};
use std::alloc::{GlobalAlloc, Layout};

#[global_allocator]
static ALLOCATOR: MiMalloc = MiMalloc;

/// mimalloc. The crate of that name always requests an alignment, which doubles the cost, and few
/// types need more than the default.
struct MiMalloc;

/// mimalloc's `MI_MAX_ALIGN_SIZE`: a block whose size is a multiple of this is also aligned to it.
const MAX_ALIGN_BYTES: usize = 16;

// SAFETY: the functions are mimalloc's own for each of these, and its blocks may be resized and
// freed by either kind, aligned or not. Every size is rounded up to a multiple of
// `MAX_ALIGN_BYTES`, so every block has at least that alignment.
#[allow(unsafe_code)]
unsafe impl GlobalAlloc for MiMalloc {
    #[inline]
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        let size = layout.size().next_multiple_of(MAX_ALIGN_BYTES);
        let align = layout.align();
        // SAFETY: any size will do, and a layout's alignment is a power of two.
        let block = unsafe {
            if align <= MAX_ALIGN_BYTES { mi_malloc(size) } else { mi_malloc_aligned(size, align) }
        };
        block.cast()
    }

    #[inline]
    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        let size = layout.size().next_multiple_of(MAX_ALIGN_BYTES);
        let align = layout.align();
        // SAFETY: as for `alloc`.
        let block = unsafe {
            if align <= MAX_ALIGN_BYTES { mi_zalloc(size) } else { mi_zalloc_aligned(size, align) }
        };
        block.cast()
    }

    #[inline]
    unsafe fn dealloc(&self, block: *mut u8, _layout: Layout) {
        // SAFETY: the caller guarantees that this allocator returned `block`.
        unsafe { mi_free(block.cast()) }
    }

    #[inline]
    unsafe fn realloc(&self, block: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        let size = size.next_multiple_of(MAX_ALIGN_BYTES);
        // SAFETY: as for `alloc`, and `block` is one of ours.
        let block = unsafe {
            if layout.align() <= MAX_ALIGN_BYTES {
                mi_realloc(block.cast(), size)
            } else {
                mi_realloc_aligned(block.cast(), size, layout.align())
            }
        };
        block.cast()
    }
}

/// Returns this thread's unused memory to the system.
#[allow(unsafe_code)]
pub fn release_thread_memory() {
    // SAFETY: `mi_collect` takes no pointer and may be called by any thread at any time; it is
    // `unsafe` only for being foreign. The crate has no safe wrapper for it.
    unsafe { mi_collect(true) }
}
