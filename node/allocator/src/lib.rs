//! The global allocator of every program that uses this crate. It is a crate of its own so that
//! debug builds can optimise it.

mod thread_cache;

pub use thread_cache::open as open_thread_cache;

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
// freed by either kind, aligned or not. Every block is allocated with its rounded size, so one from
// the thread's cache is large enough for each size of its class, and aligned to `MAX_ALIGN_BYTES`.
#[allow(unsafe_code)]
unsafe impl GlobalAlloc for MiMalloc {
    #[inline]
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        let size = thread_cache::rounded_size(layout.size());
        let align = layout.align();
        if align <= MAX_ALIGN_BYTES
            && let Some(block) = thread_cache::take_block(size)
        {
            return block;
        }
        // SAFETY: any size will do, and a layout's alignment is a power of two.
        let block = unsafe {
            if align <= MAX_ALIGN_BYTES { mi_malloc(size) } else { mi_malloc_aligned(size, align) }
        };
        block.cast()
    }

    #[inline]
    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        let size = thread_cache::rounded_size(layout.size());
        let align = layout.align();
        // SAFETY: as for `alloc`.
        let block = unsafe {
            if align <= MAX_ALIGN_BYTES { mi_zalloc(size) } else { mi_zalloc_aligned(size, align) }
        };
        block.cast()
    }

    #[inline]
    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        if thread_cache::try_keep_block(block, layout.size()) {
            return;
        }
        // SAFETY: the caller guarantees that this allocator returned `block`.
        unsafe { mi_free(block.cast()) }
    }

    #[inline]
    unsafe fn realloc(&self, block: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        let size = thread_cache::rounded_size(size);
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

/// Closes this thread's cache, and returns its unused memory to the system.
#[allow(unsafe_code)]
pub fn release_thread_memory() {
    // SAFETY: the cache holds blocks of mimalloc that their owners have freed.
    thread_cache::close(|block| unsafe { mi_free(block.cast()) });
    // SAFETY: `mi_collect` takes no pointer and may be called by any thread at any time; it is
    // `unsafe` only for being foreign. The crate has no safe wrapper for it.
    unsafe { mi_collect(true) }
}
