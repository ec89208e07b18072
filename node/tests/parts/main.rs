//! Tests of the server's parts that cannot sit beside their code. The allocator's cache is tested with fake addresses, so it
//! needs a copy that the real allocator does not use.

mod identity_worlds;
mod thread_cache;
