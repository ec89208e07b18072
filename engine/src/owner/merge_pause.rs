//! Pauses a shard's merges while a backup or a batch takes a consistent view of all shards.

use super::Shard;

/// Pauses the shard's merges, waits briefly for any step in flight, and returns the number of merge
/// steps applied so far.
///
/// A merge spans shards, so a backup must capture every shard at the same point in its merges. The
/// caller pauses all shards before it snapshots any, and checks afterwards that no count has
/// changed. That check is the guarantee; the pause only makes it likely to pass.
pub async fn pause_merges(shard: &Shard) -> u64 {
    shard.context.merges.pause();
    let in_flight = shard.context.merges.last_step();
    if let Some(applied) = in_flight.and_then(|id| shard.context.pending.watch_outcome(id)) {
        // The channel closes once the step's outcome is known, so the result does not matter.
        let _ = tokio::time::timeout(crate::limits::MAX_MERGE_PAUSE / 4, applied).await;
    }
    shard.context.state.lock().merge_steps
}

/// Resumes merges after the shard's backup position is fixed. Returns the number of merge steps
/// applied, to compare with [`pause_merges`].
pub fn resume_merges(shard: &Shard) -> u64 {
    let steps = shard.context.state.lock().merge_steps;
    shard.context.merges.resume();
    steps
}
