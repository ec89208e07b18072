//! The global allocator, and the release of unused memory. A block that one worker thread allocates and another frees
//! stays with the first thread until that thread collects it. Actors start and stop on different threads, so an idle
//! node would otherwise keep its peak memory.

mod thread_cache;

use libmimalloc_sys::{
    mi_collect, mi_free, mi_malloc, mi_malloc_aligned, mi_realloc, mi_realloc_aligned, mi_zalloc,
    mi_zalloc_aligned,
};
use std::alloc::{GlobalAlloc, Layout};
use std::cell::Cell;
use std::time::{Duration, Instant};

#[global_allocator]
static ALLOCATOR: MiMalloc = MiMalloc;

/// mimalloc. The crate of that name always asks for an alignment, which costs twice as much as asking for none, and nearly
/// nothing of ours needs more than any block has.
struct MiMalloc;

/// What mimalloc aligns every block to whose size is a multiple of it (its `MI_MAX_ALIGN_SIZE`).
const ALIGNED_TO: usize = 16;

// SAFETY: the functions are mimalloc's own for each of these, and its blocks may be resized and freed by either kind,
// aligned or not. Every block is allocated with its rounded size, so one from the thread's cache is large enough for each size of
// its class, and aligned to `ALIGNED_TO`.
#[allow(unsafe_code)]
unsafe impl GlobalAlloc for MiMalloc {
    #[inline]
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        let (size, align) = (thread_cache::rounded(layout.size()), layout.align());
        if align <= ALIGNED_TO
            && let Some(block) = thread_cache::take(size)
        {
            return block;
        }
        // SAFETY: any size will do, and a layout's alignment is a power of two.
        let block = unsafe {
            if align <= ALIGNED_TO {
                mi_malloc(size)
            } else {
                mi_malloc_aligned(size, align)
            }
        };
        block.cast()
    }

    #[inline]
    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        let (size, align) = (thread_cache::rounded(layout.size()), layout.align());
        // SAFETY: as for `alloc`.
        let block = unsafe {
            if align <= ALIGNED_TO {
                mi_zalloc(size)
            } else {
                mi_zalloc_aligned(size, align)
            }
        };
        block.cast()
    }

    #[inline]
    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        if thread_cache::keep(block, layout.size()) {
            return;
        }
        // SAFETY: the caller gives back what one of the others gave.
        unsafe { mi_free(block.cast()) }
    }

    #[inline]
    unsafe fn realloc(&self, block: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        let size = thread_cache::rounded(size);
        // SAFETY: as for `alloc`, and `block` is one of ours.
        let block = unsafe {
            if layout.align() <= ALIGNED_TO {
                mi_realloc(block.cast(), size)
            } else {
                mi_realloc_aligned(block.cast(), size, layout.align())
            }
        };
        block.cast()
    }
}

/// A worker looks at most this often.
const EVERY: Duration = Duration::from_secs(5);
/// Collecting stalls a worker for tens of milliseconds, so a busy node does it only this often.
const WHILE_BUSY: Duration = Duration::from_secs(600);
/// A node is busy if its workers together use more than this share of a core.
const BUSY: f64 = 0.1;

#[derive(Clone, Copy)]
struct Look {
    at: Instant,
    /// How long all workers had been busy by then.
    worked: Duration,
    collected: Instant,
}

thread_local! {
    static LAST: Cell<Option<Look>> = const { Cell::new(None) };
}

/// Called by a worker that has nothing to do: gives back what others freed of its memory.
pub fn give_back() {
    let (at, last) = (Instant::now(), LAST.get());
    if last.is_some_and(|last| at - last.at < EVERY) {
        return;
    }
    let metrics = tokio::runtime::Handle::current().metrics();
    let workers = 0..metrics.num_workers();
    let worked: Duration = workers.map(|n| metrics.worker_total_busy_duration(n)).sum();
    let is_busy = |last: &Look| worked.saturating_sub(last.worked) > (at - last.at).mul_f64(BUSY);
    let postponed = last.filter(|last| is_busy(last) && at - last.collected < WHILE_BUSY);
    let collected = postponed.map_or(at, |last| last.collected);
    LAST.set(Some(Look {
        at,
        worked,
        collected,
    }));
    if postponed.is_none() {
        collect();
        // Only workers get here, and they last as long as the process.
        thread_cache::open();
    }
}

#[allow(unsafe_code)]
fn collect() {
    // SAFETY: the cache holds blocks of mimalloc that their owners have freed.
    thread_cache::close(|block| unsafe { mi_free(block.cast()) });
    // SAFETY: `mi_collect` takes no pointer and may be called by any thread at any time; it is `unsafe` only for being
    // foreign. The crate has no safe wrapper for it.
    unsafe { mi_collect(true) }
}
