//! A per-thread cache of recently freed blocks.
//!
//! mimalloc hands out all of a page's other free blocks before one that was just freed, so most allocations start with
//! a cache miss. This cache reuses blocks that are still in the CPU cache. It stores only addresses and never reads or
//! writes a block.

use std::cell::Cell;
use std::ptr::null_mut;

/// Sizes are rounded up to a multiple of this, as mimalloc does.
const STEP: usize = 16;
/// Blocks of up to 1 KiB are kept.
const CLASSES: usize = 64;
/// Blocks of each size: a thread holds 1 MiB at most.
const DEPTH: usize = 31;

struct Stack {
    len: Cell<usize>,
    blocks: [Cell<*mut u8>; DEPTH],
}

thread_local! {
    // Constant and without destructors, so that using them never allocates.
    static STACKS: [Stack; CLASSES] = const {
        [const { Stack { len: Cell::new(0), blocks: [const { Cell::new(null_mut()) }; DEPTH] } }; CLASSES]
    };
    static OPEN: Cell<bool> = const { Cell::new(false) };
}

/// The size to allocate, so that the block can serve every other size of its class.
#[inline]
pub fn rounded(size: usize) -> usize {
    size.next_multiple_of(STEP)
}

#[inline]
fn with_stack<T>(size: usize, then: impl FnOnce(&Stack) -> Option<T>) -> Option<T> {
    STACKS.with(|stacks| then(stacks.get(size.wrapping_sub(1) / STEP)?))
}

/// The block that was kept last with the same [`rounded`] size.
#[inline]
pub fn take(size: usize) -> Option<*mut u8> {
    with_stack(size, |stack| {
        let top = stack.len.get().checked_sub(1)?;
        stack.len.set(top);
        stack.blocks.get(top).map(Cell::get)
    })
}

/// Keeps a block, if the cache is open and has room.
#[inline]
pub fn keep(block: *mut u8, size: usize) -> bool {
    let push = |stack: &Stack| {
        stack.blocks.get(stack.len.get())?.set(block);
        stack.len.set(stack.len.get() + 1);
        Some(())
    };
    OPEN.get() && with_stack(size, push).is_some()
}

/// Lets this thread keep freed blocks. They are lost if it ends before its cache is closed.
pub fn open() {
    OPEN.set(true);
}

/// Closes the cache and passes its blocks to `free`.
pub fn close(mut free: impl FnMut(*mut u8)) {
    OPEN.set(false);
    for class in 1..=CLASSES {
        std::iter::from_fn(|| take(class * STEP)).for_each(&mut free);
    }
}
