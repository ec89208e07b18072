//! A per-thread cache of recently freed blocks.
//!
//! mimalloc hands out all of a page's other free blocks before one that was just freed, so most
//! allocations start with a cache miss. This cache reuses blocks that are still in the CPU cache.
//! It stores only addresses and never reads or writes a block.

use std::cell::Cell;
use std::ptr::null_mut;

// Sizes are rounded up to a multiple of the step, or of the large step if they exceed `SMALL`.
// mimalloc rounds them at least as much, so this wastes nothing.
const STEP: usize = 16;
const LARGE_STEP: usize = 256;
const SMALL: usize = 1 << 10;
/// Larger blocks are not kept.
const LARGEST: usize = 8 << 10;
const CLASSES: usize = class(LARGEST) + 1;
/// The capacity of each class. Applying one log entry can free a thousand small blocks. A thread
/// holds 3 MiB at most.
const CLASS_BYTES: usize = 32 << 10;

#[derive(Default)]
struct Stack {
    len: Cell<usize>,
    blocks: Vec<Cell<*mut u8>>,
}

type Stacks = &'static [Stack; CLASSES];

thread_local! {
    // Constant and without destructors, so that using them never allocates.
    static OPEN: Cell<Option<Stacks>> = const { Cell::new(None) };
    static CLOSED: Cell<Option<Stacks>> = const { Cell::new(None) };
}

/// The size to allocate, so that the block can serve every other size of its class.
#[inline]
pub fn rounded(size: usize) -> usize {
    if size <= SMALL { size.next_multiple_of(STEP) } else { size.next_multiple_of(LARGE_STEP) }
}

#[inline]
const fn class(size: usize) -> usize {
    if size <= SMALL {
        size.wrapping_sub(1) / STEP
    } else {
        SMALL / STEP + (size - SMALL - 1) / LARGE_STEP
    }
}

/// The block that was kept last with the same [`rounded`] size.
#[inline]
pub fn take(size: usize) -> Option<*mut u8> {
    let stack = OPEN.get()?.get(class(size))?;
    let top = stack.len.get().checked_sub(1)?;
    stack.len.set(top);
    stack.blocks.get(top).map(Cell::get)
}

/// Keeps a block, if the cache is open and has room.
#[inline]
pub fn keep(block: *mut u8, size: usize) -> bool {
    if let Some(stacks) = OPEN.get()
        && let Some(stack) = stacks.get(class(size))
        && let Some(slot) = stack.blocks.get(stack.len.get())
    {
        slot.set(block);
        stack.len.set(stack.len.get() + 1);
        return true;
    }
    false
}

/// Lets this thread keep freed blocks. The cache is never freed, so the thread should last as long
/// as the process.
pub fn open() {
    OPEN.set(Some(OPEN.get().or(CLOSED.take()).unwrap_or_else(create)));
}

fn create() -> Stacks {
    let mut stacks = std::array::from_fn(|_| Stack::default());
    for size in (1..=LARGEST).filter(|size| rounded(*size) == *size) {
        stacks[class(size)].blocks = vec![Cell::new(null_mut()); CLASS_BYTES / size];
    }
    Box::leak(Box::new(stacks))
}

/// Closes the cache and passes its blocks to `free`.
pub fn close(mut free: impl FnMut(*mut u8)) {
    let Some(stacks) = OPEN.take() else { return };
    for stack in stacks {
        for block in &stack.blocks[..stack.len.take()] {
            free(block.get());
        }
    }
    CLOSED.set(Some(stacks));
}
